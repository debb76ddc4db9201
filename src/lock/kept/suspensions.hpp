// Suspensions: holds that their clients may resume after the lease has run out. Owned by one lcore.
//
// Such a hold gets a record in the store of kept locks. If its session expires, or a new owner
// loads the record, the keeper has the hold: it is suspended. A reclaim then takes it back. If
// another client wants the lock, the hold yields: its record is deleted, and after that the lock is
// free.
//
// Invariant: while the store may have the record, and the client may still resume, no conflicting
// grant is made. So the record proves to any later owner that none was. See resuming.pml.
#pragma once

#include <array>

#include "src/lock/kept/kept_locks.hpp"

namespace driftlock {

class Suspensions {
 public:
  Suspensions(Ledger& ledger, Outputs& out, Authority& authority, KeptLocks& kept)
      : ledger_(ledger), out_(out), authority_(authority), kept_(kept) {}

  // A request of the session has arrived.
  void hear(std::uint32_t session, const ClockReading& now);
  // Gives new holds their records.
  void turn(const ClockReading& now);
  // Takes the next step for a suspended hold that is due.
  void check(KeptHold& hold, const ClockReading& now);

 private:
  // A time in which this lcore heard no client. Steady times.
  struct Silence {
    Nanoseconds ended_ns = kLongAgo;
    Nanoseconds length_ns = 0;
  };

  [[nodiscard]] bool record(UnrecordedHold& fresh, const ClockReading& now);
  [[nodiscard]] Nanoseconds return_by(const Silence& silence, Nanoseconds term_ns) const;
  [[nodiscard]] bool has_living_waiter(KeptHold& hold, const ClockReading& now);
  [[nodiscard]] bool is_needed(std::uint32_t lock) const;
  void end(KeptHold& hold, const ClockReading& now);
  [[nodiscard]] Nanoseconds steady(Nanoseconds tai_ns) const {
    return authority_.leases.steady(tai_ns);
  }

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  KeptLocks& kept_;
  // A session's last request; see wrapped_us(). Sessions beyond this number share entries. That is
  // safe: at worst a silent holder yields to a waiter that has also fallen silent.
  std::array<std::uint32_t, 4096> heard_us_{};
  Nanoseconds heard_ns_ = kNever;  // the last request of any session; steady time
  Nanoseconds hearing_ns_ = 0;     // the total time in which requests have arrived
  Silence silence_;                // the one that gives holders the most time
};

}  // namespace driftlock
