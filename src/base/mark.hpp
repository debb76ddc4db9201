// DRIFTLOCK_MARK names a rare situation, so that a regression scenario of the simulator can assert
// that it was reached (tests/sim/scenarios.txt). Without an observer the condition is not
// evaluated.
#pragma once

namespace driftlock {

inline void (*mark_observer)(const char* name) = nullptr;  // writer: main, before any thread starts

}  // namespace driftlock

#define DRIFTLOCK_MARK(name, condition) \
  (::driftlock::mark_observer != nullptr && (condition) ? ::driftlock::mark_observer(name) : void())
