#include "src/gossip/clock_margin.hpp"

#include <algorithm>
#include <cmath>
#include <optional>

namespace driftlock {

void apply_margin(const ClockMargin& margin, ClockSnapshot& snapshot) {
  if (!margin.known || snapshot.state == ClockState::kLost) return;
  const double age_ns = margin.age_ns(snapshot.anchor_ticks, snapshot.tai_ns_per_tick);
  const ClockSnapshot own = snapshot;
  std::optional<Interval> common;
  if (std::fabs(age_ns) < static_cast<double>(ClockMargin::kAgeMax)) {
    const auto ticks =
        static_cast<double>(static_cast<std::int64_t>(snapshot.anchor_ticks - margin.ticks));
    const double slow = ticks >= 0.0 ? margin.min_rate : margin.max_rate;
    const double fast = ticks >= 0.0 ? margin.max_rate : margin.min_rate;
    common = {
        saturating_add(margin.tai.earliest, static_cast<Nanoseconds>(std::floor(ticks * slow))),
        saturating_add(margin.tai.latest, static_cast<Nanoseconds>(std::ceil(ticks * fast)))};
    snapshot.hard_earliest_ns = std::min(snapshot.hard_earliest_ns, common->earliest);
    snapshot.hard_latest_ns = std::max(snapshot.hard_latest_ns, common->latest);
    snapshot.min_tai_ns_per_tick = std::min(snapshot.min_tai_ns_per_tick, margin.min_rate);
    snapshot.max_tai_ns_per_tick = std::max(snapshot.max_tai_ns_per_tick, margin.max_rate);
    if (margin.estimate_good) {
      snapshot.anchor_tai_ns = margin.estimate_ns + std::llround(age_ns);
    }
  }
  snapshot.hard_earliest_ns = saturating_add(snapshot.hard_earliest_ns, -margin.guard_ns);
  snapshot.hard_latest_ns = saturating_add(snapshot.hard_latest_ns, margin.guard_ns);
  if (margin.suspected) snapshot.state = ClockState::kSuspect;
  // Too wide to serve by, and the others agree among themselves: it hands over by their time.
  const Interval widened{snapshot.hard_earliest_ns, snapshot.hard_latest_ns};
  if (common && margin.suspected && margin.estimate_good &&
      widened.half_width() > snapshot.lost_ns) {
    snapshot.hard_earliest_ns = common->earliest;
    snapshot.hard_latest_ns = common->latest;
  }
  // A clock that may be right must not be stopped by one that may be wrong. The room is for the
  // bound's growth until the next sample.
  if (margin.is_undecided && widened.half_width() > snapshot.lost_ns - snapshot.lost_ns / 16) {
    snapshot = own;
    snapshot.state = ClockState::kSuspect;
  }
  // A margin that was found while this clock was lost has no ends, and read_clock() would overflow.
  if (snapshot.hard_earliest_ns == kLongAgo || snapshot.hard_latest_ns == kNever)
    snapshot.state = ClockState::kLost;
}

}  // namespace driftlock
