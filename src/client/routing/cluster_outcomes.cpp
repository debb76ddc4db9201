// ClusterCore: collects its sessions' answers and events, and filters them for the program.
#include <algorithm>
#include <utility>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {

void ClusterCore::collect(const LocalTime& now) {
  for (std::size_t i = 0; i < links_.size(); ++i) {
    if (!links_[i]->settled()) collect(*links_[i], now);
  }
}

void ClusterCore::collect_locks(Link& link, const LocalTime& now) {
  MovingLock back;
  while (link.drain().next_returned(back)) {
    if (closing_) {
      back.view->lose();
      continue;
    }
    homeless_.add(std::move(back), now.local_ns + kMovingNs);
    fetch_.want_by(now.local_ns);
  }
  MovingLock released;
  while (link.drain().next_forsaken(released)) forsake(released, now);
}

void ClusterCore::collect(Link& link, const LocalTime& now) {
  link.drain().pass_completions(
      completions_, [&](Completion& completion) { return settle(link, completion, now); });
  if (link.core().has_locks_to_pass_on()) collect_locks(link, now);
  Event event;
  while (link.drain().next_event(event)) {
    if (event.kind == EventKind::kRevoked || event.locks != 0) has_lost_locks_ = true;
    if (event.kind == EventKind::kReclaimed && (moved_ || locks_moving() != 0)) {
      moved_ = true;  // told once, when the reclaims that were postponed are over, too
      continue;
    }
    const bool alone = links_.size() == 1;
    if (event.kind == EventKind::kOpened && std::exchange(told_open_, true) && !alone) continue;
    // A session that held nothing any more is no loss to the client.
    if (event.kind == EventKind::kLost && !alone && event.locks == 0) continue;
    const bool bare = link.core().locks_held() == 0 && !alone;
    if (bare && (event.kind == EventKind::kSafe || event.kind == EventKind::kJeopardy)) continue;
    if (event.kind == EventKind::kClosed &&
        (!closing_ || !is_closed() || std::exchange(told_closed_, true))) {
      continue;
    }
    events_.push_back(event);
  }
}

bool ClusterCore::next_completion(Completion& completion) {
  if (completions_.empty()) return false;
  completion = std::move(completions_.front());
  completions_.pop_front();
  return true;
}

bool ClusterCore::next_event(Event& event) {
  if (events_.empty()) return false;
  event = events_.front();
  events_.pop_front();
  return true;
}

}  // namespace driftlock::client
