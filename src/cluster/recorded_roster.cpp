#include "src/cluster/recorded_roster.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::cluster {

// Promises come once in `renew_ns` at any distance, or later by their lead. They stop if the link
// fails in either direction.
bool RecordedRoster::is_wanted(bool misses_receipt, const ClockReading& now) {
  if (now.state == ClockState::kLost) return version_.has_value();
  const MemberOptions& options = member_.options();
  const auto has_fallen_silent = [&](Nanoseconds heard_ns) {
    return now.tai.latest > saturating_add(heard_ns, options.renew_ns * 5 / 4) &&
           now.tai.latest < saturating_add(heard_ns, options.grace_ns);
  };
  bool has_successor = false;
  bool misses_one = misses_receipt;
  Nanoseconds any_heard_ns = kLongAgo;
  for (const auto& [id, peer] : member_.peers()) {
    Promise& last = promises_[id];
    if (peer.got_end_ns > last.end_ns) last = {peer.got_end_ns, now.tai.latest};
    any_heard_ns = std::max(any_heard_ns, last.came_at_ns);
    if (!seems_alive(peer, now)) continue;
    has_successor = true;
    misses_one = misses_one || has_fallen_silent(saturating_add(last.came_at_ns, peer.got_lead_ns));
  }
  // The survivor of two must not wait for the next renewal before it confirms anything.
  if (!has_successor && version_) member_.tenure().renew_now();
  if (!has_successor || member_.requests().is_late(now)) return false;
  // While the record has the roster, the first grant of a name waits for a write. If that is slow,
  // the standbys that still answer have to suffice.
  const bool writes_fast = member_.requests().slowness(now) < options.renew_ns;
  return has_fallen_silent(any_heard_ns) || (misses_one && writes_fast);
}

void RecordedRoster::set(std::uint64_t version, std::string roster) {
  clear();
  version_ = version;
  member_.tenure().record_roster(std::move(roster));
}

void RecordedRoster::clear() {
  const NodeRecord& self = member_.self();
  const bool is_covered =
      !replaced_.empty() && replaced_.back().lease_end_ns == self.lease_end_tai_ns;
  if (!self.roster.empty() && !is_covered) replaced_.push_back({*version_, self.lease_end_tai_ns});
  version_.reset();
  member_.tenure().record_roster({});
}

std::optional<std::uint64_t> RecordedRoster::oldest() {
  const Nanoseconds written_ns = member_.tenure().lease().written().lease_end_ns;
  while (!replaced_.empty() && replaced_.front().lease_end_ns < written_ns) replaced_.pop_front();
  if (!replaced_.empty()) return replaced_.front().version;
  return member_.self().roster.empty() ? std::nullopt : version_;
}

}  // namespace driftlock::cluster
