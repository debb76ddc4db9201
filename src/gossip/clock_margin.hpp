// ClockMargin: what the cluster's clocks say together, for one node to widen its own bound by. A
// plain value on the node's tick counter; made by ClockEnsemble, applied by the clock thread.
#pragma once

#include "src/clock/snapshot.hpp"

namespace driftlock {

struct ClockMargin {
  bool known = false;
  std::uint64_t ticks = 0;  // when it was found
  Interval tai;             // then; holds TAI as long as no more clocks lie than may
  Nanoseconds estimate_ns = 0;
  bool estimate_good = false;  // more precise than a clock that is suspected
  double min_rate = 1.0;       // TAI per tick
  double max_rate = 1.0;
  Nanoseconds guard_ns = 0;
  bool suspected = false;  // this node's clock

  // What the cluster said so long ago binds no more: a node that is cut off is on its own.
  static constexpr Nanoseconds kAgeMax = 2 * kSecond;
  // How old it is at those ticks, negative before it was found.
  [[nodiscard]] double age_ns(std::uint64_t at_ticks, double tai_ns_per_tick) const {
    return static_cast<double>(static_cast<std::int64_t>(at_ticks - ticks)) * tai_ns_per_tick;
  }
};

// Widens the bound so that it holds what the cluster says as well, for as long as that is young,
// and by the guard. Where that would make the clock LOST, the cluster's bound takes its place.
// Pure.
void apply_margin(const ClockMargin& margin, ClockSnapshot& snapshot);

}  // namespace driftlock
