// A node that cannot store anything accepts a value all the same. The client then sends the value
// again until it is stored or its hold has ended, so that a restart or a new owner does not lose
// it.
#pragma once

#include "src/client/routing/routes.hpp"

namespace driftlock::client {

inline constexpr Nanoseconds kValueRepeatNs = 250 * kMillisecond;

// Nobody waits for a repeat, so it stands by.
[[nodiscard]] inline Operation repeat_of(Operation set_value) {
  set_value.stands_by = true;
  set_value.patience_ns = kNever;
  return set_value;
}

// Calls visit(route) for each repeat of a value of the hold that `operation` names.
template <typename Visit>
void for_each_repeat(Routes& routes, const Operation& operation, const Visit& visit) {
  for (Routed& each : routes) {
    const Operation& its = each.operation();
    if (its.op == wire::Op::kSetValue && its.stands_by && its.token == operation.token &&
        its.name == operation.name)
      visit(each);
  }
}

// Call with the final answer to a value. Ends the repeats of earlier values, and returns whether
// this one needs a repeat.
[[nodiscard]] inline bool settle_value(Routes& routes, const Routed& set,
                                       const Completion& answer) {
  if (answer.verdict != Verdict::kAnswered) return false;
  const wire::Status status = answer.reply.status;
  if (status == wire::Status::kFull || status == wire::Status::kQuota)
    return set.operation().stands_by && !set.is_cancelled;
  if (status != wire::Status::kOk) return false;
  if (!set.operation().stands_by) {
    for_each_repeat(routes, set.operation(), [&set](Routed& repeat) {
      if (repeat.operation().serial <= set.operation().serial) repeat.is_cancelled = true;
    });
  }
  const wire::Obstacle obstacle = wire::as<wire::StoreReply>(answer.reply).obstacle;
  return !set.is_cancelled && obstacle != wire::Obstacle::kNone;
}

// A program may release its lock as soon as that is kept, so the value must not come later.
inline void hurry_value(Routes& routes, const Operation& keep, Nanoseconds now_ns) {
  for_each_repeat(routes, keep, [&](Routed& repeat) {
    if (repeat.link == nullptr) routes.retry_at(repeat, now_ns);
  });
}

}  // namespace driftlock::client
