// What a client leaves with its host's agent, and what the agent tells nodes about that client.
// docs/protocol.md, "Agents".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "src/wire/endpoint.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/usage.hpp"

namespace driftlock {

// What the kernel says of a process and its control groups, since the report before.
struct HostSigns {
  static constexpr std::uint16_t kWhole = 10'000;  // the unit of all shares
  enum State : std::uint16_t { kUnknown, kRuns, kStopped, kFrozen };

  State state = kUnknown;
  std::uint16_t memory = 0;           // share of the limit, without caches; 0: no limit
  std::uint16_t throttled = 0;        // share of the time
  std::uint16_t processor_limit = 0;  // share of one processor, kWhole at most; 0: no limit
  std::uint16_t memory_stall = 0;     // shares of the time in which all tasks were stalled
  std::uint16_t io_stall = 0;
  std::uint16_t processor_stall = 0;
  std::uint16_t run_queue_ms = 0;  // the longest wait of a thread for a processor
};

// What the agent's probe has seen of a session, since the report before.
struct PathSigns {
  std::uint32_t requests = 0;
  std::uint32_t replies = 0;
  std::uint32_t p99_us = 0;
};

namespace wire {

// The usage in a report that check_request() has passed; all 0 if it has none.
[[nodiscard]] Usage usage_in_report(const std::uint8_t* datagram);

}  // namespace wire

// Signs reports about one running client, and nothing else.
[[nodiscard]] SecretKey derive_witness_key(const SecretKey& client_key, std::uint64_t client_life);

// The means to end one running client's sessions.
struct Will {
  static constexpr std::size_t kNodesMax = wire::kWillNodesMax;
  static constexpr std::size_t kBytesMax =
      sizeof(wire::WillHead) + sizeof(wire::WillNode) * kNodesMax;

  SecretKey key;  // derive_witness_key()
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;
  std::uint32_t lock_delay_ms = 0;
  std::vector<Endpoint> nodes;  // none: the will is withdrawn

  // A signed report about this client, for the node of that index.
  [[nodiscard]] std::vector<std::uint8_t> report_to(std::size_t node, wire::WitnessRecord record,
                                                    const Usage& usage = {}) const;
  [[nodiscard]] std::vector<std::uint8_t> encode() const;
  [[nodiscard]] static std::optional<Will> decode(std::span<const std::uint8_t> bytes);
};

// An IPv4 address is mapped: ::ffff:192.0.2.7.
[[nodiscard]] Ipv6Address as_ipv6(const Endpoint& endpoint);

}  // namespace driftlock
