// Queues: who is served next. Waiters are served in the order that Ranks keeps; a waiter of a
// suspect session lets others go first. Owned by one lcore.
#pragma once

#include <cstdint>

#include "src/lock/claims.hpp"
#include "src/lock/groups.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/tables/suspect_set.hpp"
#include "src/lock/waits.hpp"

namespace driftlock {

class Queues {
 public:
  Queues(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        claims_(claims),
        sweep_cursor_(ledger.locks.locks_max()) {}

  // Serves all locks in which something has become free, and forgets those that nobody wants any
  // more. To be called before anything else is decided.
  void serve(const ClockReading& now) {
    while (!ledger_.vacancies.empty()) settle(ledger_.vacancies.take(), now);
  }

  [[nodiscard]] bool has_turn(std::uint32_t waiter) const;
  // Ends a wait with `status`. Ending a group member's wait ends the whole group.
  void end(std::uint32_t claim, wire::Status status, bool push);
  // Ends all waits for the lock, and those of incomplete groups that hold it.
  void end_all(std::uint32_t lock, wire::Status status);
  // Gives a semaphore another size, and ends the waits for more permits than that.
  void resize(std::uint32_t lock, std::uint16_t size, const ClockReading& now);
  // Ends all waits of a session.
  void end_all_of(std::uint32_t session, wire::Status status);
  // Answers a try-lock that waited for an early grant: the lock is in use.
  void end_try(std::uint32_t lock);
  // If the holder waits for an upgrade, refuses that upgrade.
  void end_upgrade(std::uint32_t holder);

  // Serves the postponed locks. If their list overflowed, it scans a slice of all locks.
  void resume(const ClockReading& now);

 private:
  void settle(const Vacancy& vacancy, const ClockReading& now);
  [[nodiscard]] bool end_hopeless(std::uint32_t head);
  [[nodiscard]] bool lets_others_go_first(std::uint32_t head);
  // The hold that a wait is to upgrade; kNil if it has ended.
  [[nodiscard]] std::uint32_t upgraded(std::uint32_t head) const;
  [[nodiscard]] bool fits(std::uint32_t lock, std::uint32_t head) const;
  void grant(const Vacancy& vacancy, std::uint32_t head, const ClockReading& now);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Claims& claims_;
  std::uint32_t sweep_cursor_;  // below locks_max: a scan for postponed grants is under way
  Nanoseconds resumed_ns_ = kLongAgo;
};

}  // namespace driftlock
