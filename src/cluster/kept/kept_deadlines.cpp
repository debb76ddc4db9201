#include "src/cluster/kept/kept_deadlines.hpp"

#include <algorithm>

namespace driftlock::cluster {

void KeptDeadlines::written(const std::string& key, const StoredHold& hold) {
  if (hold.until_ns == 0) return deleted(key);
  Seen& seen = seen_[key];
  if (seen.until_ns == hold.until_ns) return;  // only its value has changed
  seen = {hold.until_ns, hold.length_ns};
  undated_.push_back(key);
}

void KeptDeadlines::turn(const ClockReading& now) {
  constexpr Nanoseconds kSweptEachNs = 3600 * kSecond;  // the watch may miss a deletion
  if (now.state == ClockState::kLost) {
    if (undated_.size() <= 2 * seen_.size()) return;
    undated_.clear();  // most are deleted or listed twice
    for (const auto& [key, seen] : seen_) undated_.push_back(key);
    return;
  }
  const Nanoseconds before_ns =
      std::exchange(jumped_ns_, now.jumped_ahead_ns).value_or(now.jumped_ahead_ns);
  if (const Nanoseconds by_ns = now.jumped_ahead_ns - before_ns; shifts_kept_in_cluster(by_ns)) {
    set_ns_ += by_ns;
    was_set_ = true;
  }
  const Nanoseconds steady_ns = now.tai.latest - set_ns_;
  for (const std::string& key : std::exchange(undated_, {})) {
    if (const auto seen = seen_.find(key); seen != seen_.end())
      seen->second.steady_ns = std::min(seen->second.steady_ns, steady_ns);
  }
  if (steady_ns < saturating_add(swept_at_ns_, kSweptEachNs)) return;
  std::erase_if(seen_, [this](const auto& each) {
    return saturating_add(each.second.steady_ns, each.second.left_ns) < swept_at_ns_;
  });
  swept_at_ns_ = steady_ns;
}

Nanoseconds KeptDeadlines::end_of(const std::string& key, const StoredHold& hold,
                                  Nanoseconds ahead_ns) const {
  if (hold.until_ns == 0) return 0;
  const auto found = seen_.find(key);
  const Nanoseconds stated_ns = saturating_add(hold.until_ns, ahead_ns);
  if (found == seen_.end() || found->second.until_ns != hold.until_ns) return stated_ns;
  const Seen& seen = found->second;
  const Nanoseconds end_ns = saturating_add(saturating_add(seen.steady_ns, seen.left_ns), set_ns_);
  // The time of day is more exact, because the watch may have been late.
  return was_set_ ? end_ns : std::min(end_ns, stated_ns);
}

}  // namespace driftlock::cluster
