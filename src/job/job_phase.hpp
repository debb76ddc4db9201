// The phases of a job under a lock, and the one table of their transitions.
//
// Invariant: a job never goes back to an earlier phase. So a job that was told to stop is stopped,
// even if its lease recovers.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace driftlock::job {

enum class Phase : std::uint8_t {
  kRunning,     // the command runs
  kLingering,   // the command has ended, and the lock stays held for its children
  kStopping,    // all processes have got SIGTERM, and the grace runs
  kKilling,     // SIGKILL is sent again and again
  kUnkillable,  // the same, but the user knows that it does not help
  kOver,        // the lock may go to another client
};

enum class Event : std::uint8_t {
  kLeavesChildren,  // the command has ended by itself, and its children may go on
  kMustStop,
  kMustDie,  // the grace or the lease is over
  kSurvivesKill,
  kIsGone,
  kLeaseIsGone,  // no wait can keep the lock taken any more
};

struct Transition {
  Phase from;
  Event event;
  Phase to;
};

inline constexpr std::array kTransitions{
    Transition{Phase::kRunning, Event::kLeavesChildren, Phase::kLingering},
    Transition{Phase::kRunning, Event::kMustStop, Phase::kStopping},
    Transition{Phase::kRunning, Event::kMustDie, Phase::kKilling},
    Transition{Phase::kRunning, Event::kIsGone, Phase::kOver},
    Transition{Phase::kLingering, Event::kMustStop, Phase::kStopping},
    Transition{Phase::kLingering, Event::kMustDie, Phase::kKilling},
    Transition{Phase::kLingering, Event::kIsGone, Phase::kOver},
    Transition{Phase::kStopping, Event::kMustDie, Phase::kKilling},
    Transition{Phase::kStopping, Event::kIsGone, Phase::kOver},
    Transition{Phase::kKilling, Event::kSurvivesKill, Phase::kUnkillable},
    Transition{Phase::kKilling, Event::kIsGone, Phase::kOver},
    Transition{Phase::kUnkillable, Event::kIsGone, Phase::kOver},
    Transition{Phase::kUnkillable, Event::kLeaseIsGone, Phase::kOver},
};
static_assert(std::ranges::all_of(kTransitions, [](Transition row) { return row.from < row.to; }));

// An event without a row leaves the phase as it is.
[[nodiscard]] constexpr Phase after(Phase phase, Event event) {
  for (const Transition& row : kTransitions) {
    if (row.from == phase && row.event == event) return row.to;
  }
  return phase;
}

}  // namespace driftlock::job
