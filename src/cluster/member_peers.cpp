// Member: promises between nodes, which carry ownership while the coordinator does not answer.
#include <algorithm>

#include "src/cluster/member.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::size_t kAskedKept = 16;

}  // namespace

// Who serves nothing asks for nothing, but tells what map and what epochs it knows, and how far its
// leases reach: its record may have been put back. After a restart it knows the newest map from its
// disk alone.
void Member::ask_peers(const ClockReading& now) {
  ask_due_ns_ = now.tai.middle() + options_.renew_ns;
  Asked asked{.sequence = ++sequence_};
  if (!lapsed_ && !yielding_) {
    asked.lease_end_ns = saturating_add(now.tai.latest, options_.ownership_ns);
    asked.horizon_ns = horizon_wanted_ns_;
    asked_.push_back(asked);
    if (asked_.size() > kAskedKept) asked_.pop_front();
  }
  for (const auto& [id, peer] : peers_) {
    PeerMessage message;
    message.op = phase_ == MemberPhase::kJoining ? PeerOp::kEnquire : PeerOp::kAsk;
    message.from = self_.id;
    message.to = id;
    message.incarnation = self_.incarnation;
    message.sequence = asked.sequence;
    message.map_version = newest_version();
    message.highest_epoch = highest_epoch_;
    message.lease_end_tai_ns = asked.lease_end_ns;
    message.horizon_tai_ns = std::max(asked.horizon_ns, horizon_ns_);
    messages_.push_back(message);
  }
}

void Member::heard_of_map(std::uint64_t version) {
  if (version > map_.version) read_records();
}

void Member::read_records() {
  if (phase_ != MemberPhase::kMember || open_.waits_for(Purpose::kRead)) return;
  const ClockReading now = clock_();
  begin_read(now);
  due_ns_ = std::min(due_ns_, now.tai.middle() + options_.renew_ns);
}

std::optional<PeerMessage> Member::news_for(const PeerMessage& message) const {
  const bool knows = phase_ == MemberPhase::kMember || phase_ == MemberPhase::kLeaving ||
                     phase_ == MemberPhase::kPutBack;
  if (message.op != PeerOp::kEnquire || !knows) return std::nullopt;
  return PeerMessage{.op = PeerOp::kNews,
                     .from = self_.id,
                     .to = message.from,
                     .map_version = newest_version(),
                     .highest_epoch = highest_epoch_};
}

void Member::received(const PeerMessage& message) {
  if (message.op == PeerOp::kEnquire) return;
  const ClockReading now = clock_();
  check_lapse(now);
  heard_of_map(message.map_version);
  version_before_ = std::max(version_before_, message.map_version);
  if (message.highest_epoch < kEpochEnd) {
    highest_epoch_ = std::max(highest_epoch_, message.highest_epoch);
  }
  const auto found = peers_.find(message.from);
  if (found == peers_.end()) return;
  PeerState& peer = found->second;
  peer.heard = true;
  if (message.op == PeerOp::kNews) {
    peer.promised_horizon_ns = std::max(peer.promised_horizon_ns, message.horizon_tai_ns);
    return;
  }
  if (message.op == PeerOp::kAsk) return promise(message, now);
  if (message.op == PeerOp::kYield) {
    yield_hint_ = true;
    return;
  }
  if (lapsed_ || message.incarnation != self_.incarnation) return;
  const auto asked = std::find_if(asked_.begin(), asked_.end(), [&message](const Asked& each) {
    return each.sequence == message.sequence;
  });
  if (asked == asked_.end()) return;
  peer.got_end_ns = std::max(peer.got_end_ns, asked->lease_end_ns);
  peer.got_horizon_ns = std::max(peer.got_horizon_ns, asked->horizon_ns);
  raise_horizon();
}

void Member::promise(const PeerMessage& message, const ClockReading& now) {
  PeerState& peer = peers_[message.from];
  if (message.incarnation != peer.record.incarnation || now.state == ClockState::kLost) return;
  if (open_.may_take_from(message.from)) return;
  // A clock that runs far ahead shall not keep a dead node's slots for long.
  const Nanoseconds reasonable =
      saturating_add(now.tai.latest, std::max(2 * options_.ownership_ns, options_.grace_ns));
  if (message.lease_end_tai_ns > reasonable) return;
  peer.promised_end_ns = std::max(peer.promised_end_ns, message.lease_end_tai_ns);
  peer.promised_horizon_ns = std::max(peer.promised_horizon_ns, message.horizon_tai_ns);
  ++counters_.promises;
  PeerMessage answer = message;
  answer.op = PeerOp::kPromise;
  answer.from = self_.id;
  answer.to = message.from;
  answer.map_version = map_.version;
  answer.highest_epoch = highest_epoch_;
  messages_.push_back(answer);
}

void Member::report_unreachable(NodeId node) {
  if (peers_.find(node) == peers_.end()) return;
  PeerMessage message;
  message.op = PeerOp::kYield;
  message.from = self_.id;
  message.to = node;
  message.incarnation = self_.incarnation;
  message.sequence = ++sequence_;
  message.map_version = map_.version;
  messages_.push_back(message);
}

}  // namespace driftlock::cluster
