// ClusterCore: holds that have passed their longest hold.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {

bool ClusterCore::is_overlong_conversion(const Routed& routed) const {
  return routed.operation().op == wire::Op::kConvert && limits_.has_ending() &&
         limits_.is_ending(routed.operation().token);
}

void ClusterCore::end_overlong_holds(const LocalTime& now) {
  const auto lost = [this](std::uint64_t token) {
    has_lost_locks_ = true;
    events_.push_back(
        {.kind = EventKind::kRevoked, .status = wire::Status::kRevoked, .token = token});
  };
  const Nanoseconds delay_ns =
      std::min(options_.lock_delay_ms, wire::kLockDelayMsMax) * kMillisecond;
  IdIndex<bool> changing;
  for (const Routed& each : routed_) changing.set(each.operation().token, true);
  const auto left_of = [&](const LockName& name, std::uint64_t token) {
    using enum HoldLimits::Left;
    if (changing.find(token) != nullptr) return kChanging;
    for (const auto& link : links_) {
      if (link->core().holds(token)) return link->core().is_releasing(token) ? kChanging : kHeld;
    }
    if (homeless_.contains(token)) return kHeld;
    // An unanswered acquire may have a level of this hold at the node.
    const auto asks = [&name](const auto& link) { return link->core().is_asking_for(name); };
    return std::ranges::any_of(links_, asks) ? kChanging : kNothing;
  };
  for (const Operation& release : limits_.expire(now.local_ns, delay_ns, lost, left_of)) {
    dispatch_deferred(now);
    dispatch(routed_.add(++last_id_, release, now.local_ns), now);
  }
  // An upgrade may wait for ever, and the release waits for its answer.
  std::vector<OperationId> conversions;
  for (const Routed& each : routed_) {
    if (is_overlong_conversion(each)) conversions.push_back(each.id);
  }
  for (const OperationId id : conversions) cancel(id, now);
}

}  // namespace driftlock::client
