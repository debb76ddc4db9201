#include "src/lock/failover/horizon_plan.hpp"

namespace driftlock {

void HorizonPlan::follow_clock(Nanoseconds jumped_ns, std::uint64_t surveys) {
  if (jumped_ns < jumped_ns_) {
    for (LeaseHorizon* each : {&disk_, &promised_, &inherited_})
      *each = each->later_by(jumped_ns - jumped_ns_);
  }
  // After a step ahead, an older survey would make long leases look shorter.
  if (jumped_ns != jumped_ns_ && jumped_ns_ != kLongAgo) followed_by_ = surveys + 2;
  jumped_ns_ = jumped_ns;
}

std::optional<LeaseHorizon> HorizonPlan::look(const LeaseHorizon& needed, std::uint64_t surveys) {
  if (awaits_survey(surveys)) return std::nullopt;
  const LeaseHorizon least = needed.later_by(steps_.least_ns);
  LeaseHorizon due = needed.later_by(steps_.ahead_ns);
  // Leases of earlier incarnations do not grow. A margin on them would add up with every restart.
  const bool is_inherited = falls_ && inherited_.covers(needed);
  if (!disk_.covers(least) && !is_inherited) {
    lowered_by_.reset();
    promised_ = disk_;
    due.raise(disk_);
    return due;
  }
  return falls_ ? lower(due, least, surveys) : std::nullopt;
}

// Lowers the horizon, so that a long lease that has ended or holds nothing causes no wait after a
// crash. The engines get the lower horizon first. The disk follows once their next surveys have
// covered all earlier promises.
std::optional<LeaseHorizon> HorizonPlan::lower(const LeaseHorizon& due, const LeaseHorizon& least,
                                               std::uint64_t surveys) {
  if (!lowered_by_) {
    if (due.later_by(steps_.worth_ns).covers(disk_)) return std::nullopt;
    promised_ = disk_.capped_by(due);
    lowered_by_ = surveys + 2;
    return std::nullopt;
  }
  if (surveys < *lowered_by_) return std::nullopt;
  lowered_by_.reset();
  if (promised_.covers(least)) return promised_;
  promised_ = disk_;  // a session still needs it
  return std::nullopt;
}

}  // namespace driftlock
