#include "src/client/routing/hold_limits.hpp"

#include <algorithm>

namespace driftlock::client {

void HoldLimits::take_grants(const Operation& operation, const Completion& answer,
                             Nanoseconds namespace_max_ns, Nanoseconds now_ns) {
  if (operation.op == wire::Op::kConvert) {
    const auto hold = std::ranges::find(holds_, answer.lock, &LimitedHold::view);
    if (hold != holds_.end()) hold->token = answer.reply.token;
    return;
  }
  const Nanoseconds max_ns = std::min(operation.hold_max_ns > 0 ? operation.hold_max_ns : kNever,
                                      namespace_max_ns > 0 ? namespace_max_ns : kNever);
  add(answer.lock, granted_name(operation, answer), answer.reply.token, max_ns, now_ns);
  for (std::size_t i = 0; i < answer.group.size(); ++i)
    add(answer.group[i].lock, operation.group[i].name, answer.group[i].token, max_ns, now_ns);
}

void HoldLimits::add(const std::shared_ptr<LockView>& view, const LockName& name,
                     std::uint64_t token, Nanoseconds max_ns, Nanoseconds now_ns) {
  // A late answer to an acquire that had re-entered the hold: that level ends too.
  if (view != nullptr && has_ending()) {
    const auto hold = std::ranges::find(holds_, view, &LimitedHold::view);
    if (hold != holds_.end()) hold->reentered_as = token;
    if (is_ending(token)) return view->lose();
  }
  if (max_ns == kNever || view == nullptr || view->limit().at_ns() != kNever) return;
  view->set_limit(max_ns, now_ns);
  holds_.push_back({view, name, token});
  due_ns_ = std::min(due_ns_, holds_.size() > sweep_at_ ? now_ns : view->limit().at_ns());
}

void HoldLimits::shorten(const std::shared_ptr<LockView>& view, const LockName& name,
                         std::uint64_t token, Nanoseconds left_ns, Nanoseconds now_ns) {
  if (view->limit().at_ns() == kNever) holds_.push_back({view, name, token});
  view->end_by(now_ns + left_ns);
  due_ns_ = std::min(due_ns_, now_ns + left_ns);
}

bool HoldLimits::is_ending(std::uint64_t token) const {
  return std::ranges::any_of(holds_, [token](const LimitedHold& hold) {
    return hold.is_over && (hold.token == token || (token != 0 && hold.reentered_as == token));
  });
}

std::vector<Operation> HoldLimits::expire(Nanoseconds now_ns, Nanoseconds lock_delay_ns,
                                          const std::function<void(std::uint64_t)>& lost,
                                          const LeftOf& left_of) {
  constexpr Nanoseconds kAgainNs = 10 * kMillisecond;
  std::vector<Operation> releases;
  due_ns_ = kNever;
  ending_ = 0;
  for (LimitedHold& hold : std::exchange(holds_, {})) {
    if (!hold.is_over && hold.view->standing(now_ns) == Standing::kLost) {
      if (!hold.view->limit().was_seen_passed()) continue;  // it has ended in another way
      hold.release_ns = now_ns + lock_delay_ns;
      hold.is_over = true;
      lost(hold.token);
    }
    const Left left = hold.is_over ? left_of(hold.name, hold.token) : Left::kHeld;
    if (left == Left::kNothing) continue;
    if (hold.is_over) ++ending_;
    if (now_ns >= hold.release_ns && left == Left::kHeld) {
      Operation& release = releases.emplace_back();
      release.op = wire::Op::kRelease;
      release.name = hold.name;
      release.token = hold.token;
    }
    if (now_ns >= hold.release_ns) hold.release_ns = now_ns + kAgainNs;
    due_ns_ = std::min(due_ns_, hold.is_over ? hold.release_ns : hold.view->limit().at_ns());
    holds_.push_back(std::move(hold));
  }
  // Both keep the scans rare if there are many holds.
  sweep_at_ = 2 * holds_.size() + 64;
  due_ns_ = std::max(due_ns_, now_ns + static_cast<Nanoseconds>(holds_.size()) * kMicrosecond);
  return releases;
}

}  // namespace driftlock::client
