// ClockMargin: the cluster's fused bound, by which a node widens its own. A plain value on the
// node's tick counter; made by ClockEnsemble, applied by the clock thread.
#pragma once

#include "src/clock/snapshot.hpp"

namespace driftlock {

struct ClockMargin {
  bool known = false;
  std::uint64_t ticks = 0;  // when it was found
  Interval tai;             // at `ticks`; contains TAI unless too many clocks are faulty
  Nanoseconds estimate_ns = 0;
  bool estimate_good = false;  // more precise than a clock that is suspected
  double min_rate = 1.0;       // TAI per tick
  double max_rate = 1.0;
  Nanoseconds guard_ns = 0;
  bool suspected = false;     // this node's clock is suspect
  bool is_undecided = false;  // the clocks contradict each other, and none is outvoted

  // An older margin is ignored, so an isolated node uses its own clock alone.
  static constexpr Nanoseconds kAgeMax = 2 * kSecond;
  // How old it is at those ticks, negative before it was found.
  [[nodiscard]] double age_ns(std::uint64_t at_ticks, double tai_ns_per_tick) const {
    return static_cast<double>(static_cast<std::int64_t>(at_ticks - ticks)) * tai_ns_per_tick;
  }
};

// Widens the bound to cover the cluster's bound, if that is recent, and adds the guard. If the
// result would be LOST, the cluster's bound replaces it; or, if nobody can tell who is wrong, the
// node keeps its own. Pure.
void apply_margin(const ClockMargin& margin, ClockSnapshot& snapshot);

}  // namespace driftlock
