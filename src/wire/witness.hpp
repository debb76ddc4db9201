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

enum class Fate : std::uint8_t {
  kAlive = 0,
  kDied = 1,  // its waits end; its locks stay taken
  kGone = 2,  // it has died, and its lock delay is over: its locks are free
};

// The first record of its datagram, in both directions. The header has the client's id.
struct [[gnu::packed]] WitnessRecord {
  Op op = Op::kWitness;
  Fate fate = Fate::kAlive;
  std::uint8_t slot = kNoSlot;
  std::uint8_t has_failed = 0;  // 1: the command of `run` or `lead` has ended with an error
  std::uint32_t time_ms = 0;    // of the agent's host, wrapping; older signs are ignored
  std::uint64_t client_life = 0;
  std::uint64_t session_id = 0;  // reply: the client's newest session here; 0: it has none
  std::array<std::uint8_t, sizeof(HostSigns)> host{};
  std::array<std::uint8_t, sizeof(PathSigns)> path{};
  std::array<std::uint8_t, 44> reserved_end{};
};
static_assert(sizeof(WitnessRecord) == kRecordBytes);

// The second record has a ProcessUsage, and the third an OwnUsage. Earlier nodes ignore both.
struct UsageRecord {
  std::array<std::uint8_t, 4> head{static_cast<std::uint8_t>(Op::kWitness), 0, kNoSlot, 0};
  std::array<std::uint8_t, sizeof(ProcessUsage)> bytes{};
};
static_assert(sizeof(UsageRecord) == kRecordBytes && sizeof(OwnUsage) == sizeof(ProcessUsage));

// The usage in a report that check_request() has passed; all 0 if it has none.
[[nodiscard]] Usage usage_in_report(const std::uint8_t* datagram);

}  // namespace wire

// Signs reports about one running client, and nothing else.
[[nodiscard]] SecretKey derive_witness_key(const SecretKey& client_key, std::uint64_t client_life);

// The means to end one running client's sessions.
struct Will {
  static constexpr std::size_t kNodesMax = 1024;
  static constexpr std::size_t kBytesMax = 56 + 18 * kNodesMax;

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
