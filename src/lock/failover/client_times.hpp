// ClientTimes: when each client last did something at this node. It is a cache, in which a client
// may displace another. writer: the lcore; readers: any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "src/base/time.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock {

// A client that reports a node unreachable, in the one word that nodes pass to each other: a digest
// of its address, and below it a digest of its incarnation.
struct Reporter {
  static constexpr int kClientBits = 24;
  static constexpr std::uint64_t kClientMask = (std::uint64_t{1} << kClientBits) - 1;

  std::uint64_t word = 0;

  [[nodiscard]] static std::uint64_t client_of(std::uint64_t client_life) {
    return spread(client_life) >> (64 - kClientBits);
  }
  [[nodiscard]] static Reporter at(const Endpoint& address, std::uint64_t client_life) {
    std::uint64_t digest = address.ipv4;
    for (const std::uint8_t byte : address.ipv6) digest = spread(digest + byte);
    return {(digest & ~kClientMask) | client_of(client_life)};
  }
  [[nodiscard]] std::uint64_t host() const { return word >> kClientBits; }
  [[nodiscard]] std::uint64_t client() const { return word & kClientMask; }

 private:
  // Fibonacci hashing: the high bits of the result depend on all bits of the value.
  static std::uint64_t spread(std::uint64_t value) { return value * 0x9E37'79B9'7F4A'7C15; }
};

class ClientTimes {
 public:
  void note(std::uint64_t client_life, Nanoseconds now_ns) {
    const std::uint64_t client = Reporter::client_of(client_life);
    const std::uint64_t time = static_cast<std::uint64_t>(now_ns) & ~Reporter::kClientMask;
    entries_[client % kEntries].store(time | client, std::memory_order_relaxed);
  }
  // Up to 17 ms too early. kLongAgo if the client is unknown.
  [[nodiscard]] Nanoseconds last_of(Reporter reporter) const {
    const std::uint64_t client = reporter.client();
    const std::uint64_t entry = entries_[client % kEntries].load(std::memory_order_relaxed);
    if (client == 0 || (entry & Reporter::kClientMask) != client) return kLongAgo;
    return static_cast<Nanoseconds>(entry - client);
  }

 private:
  static constexpr std::size_t kEntries = 1024;
  // Each is a time whose low bits are replaced by the client's digest.
  std::array<std::atomic<std::uint64_t>, kEntries> entries_{};
};

}  // namespace driftlock
