// Waits: requests that wait in a lock's queue, with their deadlines, and the answers that end them.
// Who is served next is decided by Queues. Owned by one lcore.
//
// A parked wait has a place in the queue, and neither request slot nor deadline. At its turn it is
// called, and its client asks again. So every grant goes through a request slot.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/early_grants.hpp"
#include "src/lock/leases.hpp"
#include "src/lock/pools.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/lock/tables/push_queue.hpp"
#include "src/lock/tables/timer_wheel.hpp"

namespace driftlock {

// How long a wait has lasted in earlier sessions, by what its client says. 0 if that is
// implausible.
[[nodiscard]] inline std::uint32_t waited_before_us(Nanoseconds since_ns, const ClockReading& now) {
  const Nanoseconds waited_ns =
      saturating_add(now.tai.middle(), -std::max<Nanoseconds>(since_ns, 0));
  return waited_ns > 0 && waited_ns < 1800 * kSecond ? wrapped_us(waited_ns) : 0;
}

class Waits {
 public:
  Waits(Ledger& ledger, Outputs& out, Authority& authority, EarlyGrants& early, Ranks& ranks,
        Pools& pools, std::pmr::memory_resource* memory)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        early_(early),
        ranks_(ranks),
        pools_(pools),
        timers_(ledger.options.locks.claims_max, memory),
        deadlines_(ledger.options.locks.claims_max, memory),
        recounted_ms_(ledger.options.locks.claims_max, memory),
        evictions_(std::min(ledger.sessions.capacity(), ledger.locks.claims_max() + 1), memory) {}

  struct Wanted {
    std::uint16_t permits = 0;
    WaitKind kind = WaitKind::kPlain;
    std::uint8_t request_slot = 0;
    Nanoseconds wait_ns = 0;
    std::uint32_t predicted_release_us = 0;
    Nanoseconds since_ns = kNever;  // in the past if the wait began at the previous incarnation
    std::uint8_t priority = 0;
    bool is_candidate = false;
    bool is_try = false;
  };
  // Joins the lock's queue; kNil if the pool of claims is used up.
  [[nodiscard]] std::uint32_t add(std::uint32_t lock, std::uint32_t session, const Wanted& wanted,
                                  const ClockReading& now);
  void remove(std::uint32_t claim) {
    timers_.cancel(timer_of(claim));
    pools_.end_wait(claim);
    ledger_.remove_waiter(claim);
  }
  // Ends a wait outside a group with `status`, which is pushed unless the waiter cancelled it. Does
  // not serve the waiters behind it.
  void end(std::uint32_t claim, wire::Status status, bool push);
  // Tells the history and the histogram of a wait that is about to end with `status`.
  void note_failure(std::uint32_t claim, wire::Status status);
  // Marks one running client's waits for the lock. `running_client`: its id plus its incarnation.
  void note_deadlock(const LockKey& name, std::uint64_t running_client);

  // The session's parked wait at `place`, or kNil.
  [[nodiscard]] std::uint32_t parked_at(std::uint32_t session, std::uint64_t place) const;
  void answer_parked(std::uint32_t claim, RequestSlot& slot);
  // Tells the client of a parked wait that its turn has come; repeats that for one term.
  void call(std::uint32_t claim, const ClockReading& now);
  // Turns a parked wait into a plain one, at the same place.
  void unpark(std::uint32_t claim, std::uint8_t request_slot, Nanoseconds wait_ns,
              const ClockReading& now);
  // The early grant that a try-lock has waited for is gone, but the lock cannot be granted yet. The
  // try-lock then waits as briefly as one that has found the lock free. Ignores other waits.
  void limit_try(std::uint32_t claim, const ClockReading& now);
  // For the answer to a renewal. If it changes, the node has ended parked waits of the session.
  [[nodiscard]] std::uint32_t tell_evictions(std::uint32_t session) {
    evictions_of(session).is_told = true;
    return evictions_of(session).count;
  }

  void clock_was_set(const ClockReading& now);

  // Calls passed(claim) for each wait whose deadline is over.
  template <typename Passed>
  void turn(const ClockReading& now, std::uint32_t budget, Passed&& passed) {
    if (began_ns_ == kNever && now.state != ClockState::kLost) began_ns_ = now.tai.latest;
    if (now.state != ClockState::kLost) turn_ = now.tai;
    const Nanoseconds earliest_ns = authority_.leases.steady(now.tai.earliest);
    timers_.advance(earliest_ns, budget, [&](std::uint32_t timer) {
      const std::uint32_t claim = timer + ledger_.locks.locks_max();
      if (deadlines_[timer] < earliest_ns) {
        passed(claim);
      } else if (ledger_.locks.claim(claim).wait_kind == WaitKind::kParked) {
        push_call(claim, now);
      } else {
        recount(timer, now);
      }
    });
  }

 private:
  // Waiters are pooled claims, whose indices follow those of the locks.
  [[nodiscard]] std::uint32_t timer_of(std::uint32_t claim) const {
    return claim - ledger_.locks.locks_max();
  }

  [[nodiscard]] std::uint64_t place_of(std::uint32_t claim) const {
    return std::uint64_t{claim} << 32U | ledger_.locks.claim(claim).parked_as;
  }
  void set_deadline(std::uint32_t claim, Nanoseconds wait_ns, const ClockReading& now);
  void recount(std::uint32_t timer, const ClockReading& now);
  void push_call(std::uint32_t claim, const ClockReading& now);
  void put_before_later(std::uint32_t claim);

  struct Evictions {
    std::uint32_t count = 0;
    bool is_told = true;
  };
  // Sessions share entries if there are more of them than claims. They then ask again in vain.
  [[nodiscard]] Evictions& evictions_of(std::uint32_t session) {
    return evictions_[session % evictions_.size()];
  }

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  EarlyGrants& early_;
  Ranks& ranks_;
  Pools& pools_;
  TimerWheel timers_;
  std::pmr::vector<Nanoseconds> deadlines_;       // steady: see LeaseClock
  std::pmr::vector<std::uint32_t> recounted_ms_;  // the length of a wait; 0: its deadline is final
  std::pmr::vector<Evictions> evictions_;         // by session
  std::uint32_t parked_ = 0;                      // a running number
  Interval turn_{0, 0};                           // the time of the last turn with a clock
  Nanoseconds began_ns_ = kNever;                 // start of this incarnation
};

}  // namespace driftlock
