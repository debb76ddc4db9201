// What the user has asked of a job under a lock, and the deadlines that follow from it. Plain
// values.
#pragma once

#include <algorithm>
#include <cstdint>

#include "src/base/instants.hpp"

namespace driftlock::job {

// Other clients may have the lock when the lease is over. By then nothing may run any more.
inline constexpr Duration kKillAhead{100 * kMillisecond};
// How long a job may survive SIGKILL before it counts as out of reach.
inline constexpr Duration kKillPatience{5 * kSecond};

// For the processes that outlive the command.
enum class Children : std::uint8_t { kWait, kStop, kLeave };
// For a node's request to step down.
enum class StepDown : std::uint8_t { kIgnore, kSignal, kStop };
// The kernel freezes a thread only when it leaves its system call, which a large write delays.
enum class Freeze : std::uint8_t {
  kConfirmed,
  kPending,  // the other threads do nothing: they wait for a processor, or for the disk
  kWorksOn,
};

struct Terms {
  Children children = Children::kWait;
  StepDown step_down = StepDown::kIgnore;
  Duration term;                  // of the lease, without what is added for the grace
  Duration grace;                 // between SIGTERM and SIGKILL
  bool lease_fits_grace = false;  // the node has lengthened the lease, if that was needed
  Duration resume_within;         // 0: the job is never frozen
  Duration lock_delay;
  Duration hold_max{kNever};  // with hold_grace
  Duration hold_grace;        // the part of the longest hold that follows SIGTERM

  [[nodiscard]] bool resumes() const { return resume_within != Duration::zero(); }
  // Between SIGKILL and the end of the lease.
  [[nodiscard]] Duration kill_ahead() const { return std::min(kKillAhead, term / 3); }
  // Between SIGTERM and the end of the lease.
  [[nodiscard]] Duration notice() const {
    if (resumes()) return {};
    const Duration wanted(saturating_add(grace.count(), kill_ahead().count()));
    return lease_fits_grace ? wanted : std::min(wanted, term / 3);
  }
  // A job that works on may use this part of the lock delay to freeze.
  [[nodiscard]] Duration freeze_overtime() const { return lock_delay / 2; }

  // The process in front of the keeper acts if the keeper has missed its deadline by `overdue`.
  [[nodiscard]] bool front_freezes(Duration overdue) const { return overdue < resume_within; }
  [[nodiscard]] bool front_gives_up(Freeze freeze, Duration overdue) const {
    return freeze == Freeze::kWorksOn && overdue >= freeze_overtime();
  }
};

// They hold even if the keeper is stopped or hangs.
struct Deadlines {
  UpInstant keeper_wakes;
  UpInstant front_acts;
  UpInstant lease_ends;
  UpInstant front_freezes = UpInstant::never();  // before it acts, if the job may be frozen
};

}  // namespace driftlock::job
