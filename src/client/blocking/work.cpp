#include "src/client/blocking/work.hpp"

#include <unordered_set>

#include "src/client/session/session_lease.hpp"

namespace driftlock::client {

Work::Work(std::shared_ptr<LockView> view, const WorkTerms& terms, Nanoseconds term_ns)
    : view_(std::move(view)),
      terms_(terms),
      renewal_gap_ns_(terms.grace_ns == 0 ? kNever
                                          : std::max({term_ns / 3 - terms.grace_ns, term_ns / 20,
                                                      least_renewal_gap(term_ns)})) {
  const Nanoseconds limit_ns = view_->limit().at_ns();
  if (limit_ns == kNever || terms.grace_ns == 0 || view_->lost()) return;
  const Nanoseconds hold_max_ns = view_->lift_limit();
  view_->set_limit(saturating_add(hold_max_ns, terms.grace_ns), limit_ns - hold_max_ns);
}

Nanoseconds Work::left_ns(Nanoseconds now_ns) {
  if (view_->standing(now_ns) == Standing::kLost || is_told_) return 0;
  const Nanoseconds limit_ns = view_->limit().at_ns();
  const Nanoseconds hold_end_ns =
      limit_ns == kNever ? kNever : saturating_add(limit_ns, -terms_.grace_ns);
  const Nanoseconds end_ns =
      std::min({hold_end_ns, saturating_add(view_->granted_until_ns(), -terms_.grace_ns),
                terms_.grace_ns == 0 ? view_->steps_until_ns() : kNever});
  if (now_ns >= hold_end_ns) view_->mark_overlong();
  if (now_ns >= end_ns || view_->state(now_ns) == HolderState::kLost) is_suspended_ = true;
  if (now_ns >= hold_end_ns || (is_suspended_ && !view_->may_resume()) ||
      (terms_.steps_down && view_->should_step_down()))
    tell_to_stop();
  return is_told_ || is_suspended_ ? 0 : std::max<Nanoseconds>(end_ns - now_ns, 0);
}

Standing Work::standing(Nanoseconds now_ns) {
  if (left_ns(now_ns) != 0) return Standing::kHeld;
  return is_told_ || view_->lost() ? Standing::kLost : Standing::kSuspended;
}

Standing Work::resume(Nanoseconds now_ns) {
  is_suspended_ = false;
  return standing(now_ns);
}

bool RunningWork::runs_on(std::thread::id thread) const {
  return std::ranges::any_of(
      all_, [thread](const auto& each) { return each.second->terms().thread == thread; });
}

void RunningWork::begin_close(std::vector<std::shared_ptr<LockView>> locks, Nanoseconds patience_ns,
                              Nanoseconds now_ns) {
  is_closing_.store(true, std::memory_order_release);
  std::unordered_set<const LockView*> with_work;
  for (const auto& each : all_) {
    each.second->tell_to_stop();
    patience_ns = std::max(patience_ns, each.second->terms().grace_ns);
    with_work.insert(&each.second->view());
  }
  std::erase_if(locks, [&](const auto& view) { return with_work.contains(view.get()); });
  locks_ = std::move(locks);
  awaited_until_ns_ = saturating_add(now_ns, std::min(patience_ns, kNever / 2));
}

bool RunningWork::take_renewal(Nanoseconds now_ns) {
  if (now_ns < renew_at()) return false;
  renewed_at_ns_ = now_ns;
  return true;
}

bool RunningWork::take_close(Nanoseconds now_ns) {
  if (!is_closing() || has_closed_) return false;
  if (now_ns >= awaited_until_ns_) awaited_until_ns_ = kNever;
  while (!locks_.empty() && locks_.back()->standing(now_ns) == Standing::kLost) locks_.pop_back();
  has_closed_ = all_.empty() && locks_.empty();
  return has_closed_;
}

Nanoseconds RunningWork::renew_at() const {
  return all_.empty() ? kNever : saturating_add(renewed_at_ns_, all_.begin()->first);
}

Nanoseconds RunningWork::close_at() const {
  if (!is_closing() || has_closed_) return kNever;
  return all_.empty() && locks_.empty() ? 0 : awaited_until_ns_;
}

}  // namespace driftlock::client
