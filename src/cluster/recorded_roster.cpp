#include "src/cluster/recorded_roster.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::cluster {

// Promises come once in `renew_ns` at any distance, and stop if the link fails in either direction.
bool RecordedRoster::is_wanted(const ClockReading& now) {
  if (now.state == ClockState::kLost) return version_.has_value();
  bool has_successor = false;
  for (const auto& [id, peer] : member_.peers()) {
    if (peer.record.start == 0) return false;  // its release would show the roster as a name
    if (peer.got_end_ns > promised_ns_) {
      promised_ns_ = peer.got_end_ns;
      promised_at_ns_ = now.tai.latest;
    }
    has_successor = has_successor || seems_alive(peer, now);
  }
  const MemberOptions& options = member_.options();
  const Nanoseconds silent_ns =
      promised_at_ns_ == kLongAgo ? kNever : now.tai.latest - promised_at_ns_;
  // The survivor of two must not wait for the next renewal before it confirms anything.
  if (!has_successor && version_) member_.tenure().renew_now();
  return has_successor && silent_ns > options.renew_ns * 5 / 4 && silent_ns < options.grace_ns &&
         !member_.requests().is_late(now);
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
