// Waits: requests that wait in a lock's queue, with their deadlines, and the answers that end them.
// Who is served next is decided by Queues. Owned by one lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/early_grants.hpp"
#include "src/lock/leases.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/lock/tables/push_queue.hpp"
#include "src/lock/tables/timer_wheel.hpp"

namespace driftlock {

class Waits {
 public:
  Waits(Ledger& ledger, Outputs& out, Authority& authority, EarlyGrants& early,
        std::pmr::memory_resource* memory)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        early_(early),
        timers_(ledger.options.locks.claims_max, memory),
        deadlines_(ledger.options.locks.claims_max, memory) {}

  struct Wanted {
    std::uint16_t permits = 0;
    WaitKind kind = WaitKind::kPlain;
    std::uint8_t request_slot = 0;
    Nanoseconds wait_ns = 0;
    std::uint32_t predicted_release_us = 0;
    Nanoseconds since_ns = kNever;  // in the past if the wait began at the previous incarnation
  };
  // Joins the lock's queue; kNil if the pool of claims is used up.
  [[nodiscard]] std::uint32_t add(std::uint32_t lock, std::uint32_t session, const Wanted& wanted,
                                  const ClockReading& now);
  void remove(std::uint32_t claim) {
    timers_.cancel(timer_of(claim));
    ledger_.remove_waiter(claim);
  }
  // Ends a wait outside a group with `status`, which is pushed unless the waiter cancelled it. Does
  // not serve the waiters behind it.
  void end(std::uint32_t claim, wire::Status status, bool push);
  // Marks one running client's waits for the lock. `running_client`: its id plus its incarnation.
  void note_deadlock(const LockKey& name, std::uint64_t running_client);

  // Calls passed(claim) for each wait whose deadline is over.
  template <typename Passed>
  void turn(const ClockReading& now, std::uint32_t budget, Passed&& passed) {
    if (began_ns_ == kNever && now.state != ClockState::kLost) began_ns_ = now.tai.latest;
    const Nanoseconds earliest_ns = authority_.leases.steady(now.tai.earliest);
    timers_.advance(earliest_ns, budget, [&](std::uint32_t timer) {
      if (deadlines_[timer] < earliest_ns) {
        passed(timer + ledger_.locks.locks_max());
      } else {
        timers_.schedule(timer, deadlines_[timer]);
      }
    });
  }

 private:
  // Waiters are pooled claims, whose indices follow those of the locks.
  [[nodiscard]] std::uint32_t timer_of(std::uint32_t claim) const {
    return claim - ledger_.locks.locks_max();
  }

  void put_before_later(std::uint32_t claim);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  EarlyGrants& early_;
  TimerWheel timers_;
  std::pmr::vector<Nanoseconds> deadlines_;  // steady: see LeaseClock
  Nanoseconds began_ns_ = kNever;            // start of this incarnation
};

}  // namespace driftlock
