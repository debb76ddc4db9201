// Yields: a waiter asks holders of a lower priority to step down. They are only told: a hold ends
// as always, by its release or with its lease. Owned by one lcore.
//
// A holder is asked only for a waiter that would get the lock next, is not suspect, and has just
// renewed its lease. A candidate in an election must also have waited for a while, and twice as
// long after each recent yield to its host. So a candidate that flaps leaves the leader alone.
#pragma once

#include <array>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <vector>

#include "src/base/instants.hpp"
#include "src/lock/outputs.hpp"
#include "src/lock/pools.hpp"

namespace driftlock {

class Yields {
 public:
  static constexpr Duration kSettle{3 * kSecond};

  Yields(Ledger& ledger, Outputs& out, const Authority& authority, const Ranks& ranks,
         const Pools& pools, std::pmr::memory_resource* memory);

  void begin(std::uint32_t waiter, const ClockNow& now);
  [[nodiscard]] bool any() const { return !askers_.empty(); }
  void turn(const ClockNow& now);

 private:
  struct Asker {
    std::uint32_t waiter = 0;
    std::uint32_t arrival = 0;
    std::uint32_t doublings = 0;
    SteadyInstant due;
    Nanoseconds lease_end_ns = kNever;  // when it was asked to renew; kNever: it was not
  };
  struct RecentYields {
    std::uint64_t hash = 0;  // of the lock and the candidate's address
    std::uint32_t count = 0;
    SteadyInstant until;
  };

  [[nodiscard]] bool has_left(const Asker& asker) const;
  void follow(Asker& asker, const ClockNow& now);
  [[nodiscard]] bool is_next(std::uint32_t waiter) const;
  // The fewest holders that make room, lowest and newest first. None if they would not suffice.
  [[nodiscard]] std::span<const std::uint32_t> holders_in_way(std::uint32_t waiter);
  [[nodiscard]] RecentYields& recent_of(std::uint32_t waiter, const ClockNow& now);

  Ledger& ledger_;
  Outputs& out_;
  const Authority& authority_;
  const Ranks& ranks_;
  const Pools& pools_;
  std::pmr::vector<Asker> askers_;
  std::size_t cursor_ = 0;
  std::array<RecentYields, 256> recent_{};  // locks may share an entry, and then forget sooner
  std::array<std::uint32_t, Ledger::kHoldersCounted> holders_{};
};

}  // namespace driftlock
