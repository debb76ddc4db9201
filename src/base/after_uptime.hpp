// The time of day, as the machine's uptime carries an earlier reading forward.
#pragma once

#include "src/base/time.hpp"

namespace driftlock {

// Advances the reading `then` by `passed_ns` of uptime, and widens it for drift.
[[nodiscard]] inline Interval after_uptime(const Interval& then, Nanoseconds passed_ns) {
  const Nanoseconds drift_ns = passed_ns / 1000;
  return {saturating_add(then.earliest, passed_ns - drift_ns),
          saturating_add(then.latest, passed_ns + drift_ns)};
}

}  // namespace driftlock
