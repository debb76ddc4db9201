// LeaseClock: detects steps of the node's clock in either direction. All lease ends must then be
// shifted, because holders keep counting on their own clocks. Owned by one lcore.
#pragma once

#include <algorithm>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock {

// Whether `every_ns` has passed since `last_ns`. A backward step of the clock causes no delay.
[[nodiscard]] inline bool is_due(Nanoseconds last_ns, Nanoseconds every_ns,
                                 const ClockReading& now) {
  return now.tai.latest < last_ns || now.tai.latest >= saturating_add(last_ns, every_ns);
}

// Shifts a lease end by a clock step of `by_ns` (negative: back).
[[nodiscard]] inline Nanoseconds after_setting(Nanoseconds end_ns, Nanoseconds by_ns) {
  return end_ns == kNever || end_ns == kLongAgo ? end_ns : saturating_add(end_ns, by_ns);
}

class LeaseClock {
 public:
  // The forward step since the last call, as the clock thread counts it. A negative result is the
  // least backward step that explains why a time that was certainly past is ahead again.
  [[nodiscard]] Nanoseconds was_set(const ClockReading& now) {
    if (now.state == ClockState::kLost) return 0;
    if (!std::exchange(begun_, true)) jumped_ns_ = now.jumped_ahead_ns;  // no lease exists yet
    Nanoseconds by_ns = now.jumped_ahead_ns - std::exchange(jumped_ns_, now.jumped_ahead_ns);
    certain_ns_ = after_setting(certain_ns_, by_ns);
    const Nanoseconds back_ns = saturating_add(certain_ns_, -now.tai.latest);
    if (back_ns > 0) {
      by_ns -= back_ns;
      certain_ns_ = now.tai.earliest;
    }
    certain_ns_ = std::max(certain_ns_, now.tai.earliest);
    set_ns_ += by_ns;
    return by_ns;
  }
  // A time for timers that clock steps do not affect.
  [[nodiscard]] Nanoseconds steady(Nanoseconds tai_ns) const {
    return saturating_add(tai_ns, -set_ns_);
  }

 private:
  bool begun_ = false;
  Nanoseconds certain_ns_ = kLongAgo;
  Nanoseconds jumped_ns_ = 0;
  Nanoseconds set_ns_ = 0;  // the sum of all steps
};

}  // namespace driftlock
