// The phases of a job under a lock, and the one table of their transitions.
//
// Invariant: a job never goes back to an earlier phase. So a job that was told to stop is stopped,
// even if its lease recovers.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace driftlock::job {

enum class JobPhase : std::uint8_t {
  kRunning,     // the command runs
  kLingering,   // the command has ended, and the lock stays held for its children
  kStopping,    // all processes have got SIGTERM, and the grace runs
  kKilling,     // SIGKILL is sent again and again
  kUnkillable,  // the same, but the user knows that it does not help
  kOver,        // the lock may go to another client
};

enum class JobEvent : std::uint8_t {
  kLeavesChildren,  // the command has ended by itself, and its children may go on
  kMustStop,
  kMustDie,  // the grace or the lease is over
  kSurvivesKill,
  kIsGone,
  kLeaseIsGone,  // no wait can keep the lock taken any more
};

struct Transition {
  JobPhase from;
  JobEvent event;
  JobPhase to;
};

inline constexpr std::array kTransitions{
    Transition{JobPhase::kRunning, JobEvent::kLeavesChildren, JobPhase::kLingering},
    Transition{JobPhase::kRunning, JobEvent::kMustStop, JobPhase::kStopping},
    Transition{JobPhase::kRunning, JobEvent::kMustDie, JobPhase::kKilling},
    Transition{JobPhase::kRunning, JobEvent::kIsGone, JobPhase::kOver},
    Transition{JobPhase::kLingering, JobEvent::kMustStop, JobPhase::kStopping},
    Transition{JobPhase::kLingering, JobEvent::kMustDie, JobPhase::kKilling},
    Transition{JobPhase::kLingering, JobEvent::kIsGone, JobPhase::kOver},
    Transition{JobPhase::kStopping, JobEvent::kMustDie, JobPhase::kKilling},
    Transition{JobPhase::kStopping, JobEvent::kIsGone, JobPhase::kOver},
    Transition{JobPhase::kKilling, JobEvent::kSurvivesKill, JobPhase::kUnkillable},
    Transition{JobPhase::kKilling, JobEvent::kIsGone, JobPhase::kOver},
    Transition{JobPhase::kUnkillable, JobEvent::kIsGone, JobPhase::kOver},
    Transition{JobPhase::kUnkillable, JobEvent::kLeaseIsGone, JobPhase::kOver},
};
static_assert(std::ranges::all_of(kTransitions, [](Transition row) { return row.from < row.to; }));

// An event without a row leaves the phase as it is.
[[nodiscard]] constexpr JobPhase after(JobPhase phase, JobEvent event) {
  for (const Transition& row : kTransitions) {
    if (row.from == phase && row.event == event) return row.to;
  }
  return phase;
}

}  // namespace driftlock::job
