#include "src/cluster/member/promises.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/cluster/member/watchers.hpp"

namespace driftlock::cluster {

bool Promises::next(PeerMessage& message) {
  if (messages_.empty()) return false;
  message = messages_.front();
  messages_.pop_front();
  return true;
}

// True if slots stand still until the coordinator answers this node, the answer is overdue, and a
// peer has reached the coordinator since. Promises would keep that peer from taking the slots over
// until the clients' leases had ended.
bool Promises::is_stuck(const ClockReading& now) const {
  const bool needs_answer = giver_.moving() != nullptr || view_.newest_version() != map_.version;
  const Nanoseconds patience_ns = options_.quiet_ns() + requests_.round_trip();
  const auto does_better = [this](const auto& each) {
    return each.second.renewed_at_ns > requests_.unanswered_since();
  };
  return needs_answer &&
         now.tai.latest > saturating_add(requests_.unanswered_since(), patience_ns) &&
         std::ranges::any_of(peers_, does_better);
}

// An owner that is not asked may serve under epochs that a restore of the coordinator loses. Only a
// lapse makes this node allow for those (absence.hpp), or a take-over from a peer that has retired.
bool Promises::may_be_vouched_for() const {
  if (!context_.is_member() || !lease_.is_among_majority() || quorum_.has_too_old_voter())
    return false;
  std::uint32_t slots = map_.count_of(self_.id);
  for (const auto& [id, peer] : peers_)
    slots += peer.lapsed && !peer.has_retired() ? 0 : map_.count_of(id);
  return slots == kSlotCount;
}

// If anything is amiss, the node asks all peers in every round. It then knows who is alive, and any
// peer can take over from it soon.
bool Promises::is_calm(const Question& question, const ClockReading& now) const {
  return question.lead_ns != 0 && context_.phase == MemberPhase::kMember &&
         lease_.is_in_force(now) && !lease_.misses_coordinator(now) &&
         context_.time.spread() == 0 && !misses_a_question(peers_, map_, now);
}

// A node that asks for no promise still reports its map, epochs and horizon: the coordinator may
// have forgotten them.
void Promises::ask_peers(const ClockReading& now) {
  if (now.tai.middle() < context_.due.question_ns) return;
  context_.due.question_ns = now.tai.middle() + options_.renew_ns;
  const bool may_count = lease_.is_in_force(now) || view_.newest_version() == map_.version;
  const Question round = lease_.ask(tenure_.may_serve() && may_count && !is_stuck(now), now);
  const bool needs_vouching =
      round.lease_end_ns != kLongAgo && lease_.misses_coordinator(now) && may_be_vouched_for();
  const bool asks_few = is_calm(round, now);
  const auto watchers = asks_few ? watchers_of(self_.id, peers_) : std::array<NodeId, 2>{};
  for (const auto& [id, peer] : peers_) {
    const bool has_lead = asks_few && !peer.lapsed && std::ranges::count(watchers, id) == 0;
    const bool has_promised =
        peer.got_end_ns >= round.lease_end_ns && peer.got_horizon_ns >= round.horizon_ns;
    if (has_lead && has_promised) continue;
    DRIFTLOCK_MARK("promise-with-a-lead", has_lead);
    const Question question = has_lead ? round.with_lead() : round;
    messages_.push_back(
        {.op = context_.phase == MemberPhase::kJoining ? PeerOp::kEnquire : PeerOp::kAsk,
         .from = self_.id,
         .to = id,
         .incarnation = self_.incarnation,
         .sequence = question.sequence,
         .map_version = view_.newest_version(),
         .highest_epoch = past_.highest_epoch,
         .lease_end_tai_ns = question.lease_end_ns,
         .horizon_tai_ns = std::max(question.horizon_ns, lease_.horizon()),
         .vouches = needs_vouching && !peer.lapsed,
         .vouched = vouching_.statement(now),
         .renewed_at_ns = tenure_.confirmed_at()});
  }
}

// A node that asks for promises without a record here may serve by another coordinator. The news
// show it that this node does not use that coordinator.
std::optional<PeerMessage> Promises::news_for(const PeerMessage& message) const {
  const bool knows = context_.is_member() || context_.phase == MemberPhase::kPutBack;
  const bool asks = message.op == PeerOp::kAsk || message.was_question;
  const bool is_stranger = asks && !peers_.contains(message.from);
  if (!knows || (message.op != PeerOp::kEnquire && !is_stranger)) return std::nullopt;
  return news_to(message.from);
}

PeerMessage Promises::news_to(NodeId node) const {
  return {.op = PeerOp::kNews,
          .from = self_.id,
          .to = node,
          .map_version = view_.newest_version(),
          .highest_epoch = past_.highest_epoch,
          .horizon_tai_ns = std::max(lease_.horizon(), self_.horizon_tai_ns),
          .vouched = vouching_.statement(context_.now()),
          .renewed_at_ns = tenure_.confirmed_at(),
          .confirmed_revision = context_.is_member() ? lease_.written().revision : 0};
}

// The news carry the proposal, and the answer to the enquiry confirms it.
void Promises::ask_voters(const ClockReading& now) {
  for (const auto& [id, address] : quorum_.voters()) messages_.push_back(news_to(id));
  enquire(now);
}

void Promises::enquire(const ClockReading& now) {
  context_.due.vote_ns = now.tai.middle() + options_.renew_ns / 4;
  for (const auto& [id, address] : quorum_.voters())
    messages_.push_back({.op = PeerOp::kEnquire, .from = self_.id, .to = id});
}

std::optional<Endpoint> Promises::address_of(NodeId node) const {
  const auto peer = peers_.find(node);
  const auto announced =
      view_.joining().announced(node, peer == peers_.end() ? 0 : peer->second.mod_revision);
  if (announced && context_.phase == MemberPhase::kJoining) return announced;
  if (peer != peers_.end() && peer->second.record.id != 0)
    return peer->second.record.peer_endpoint();
  const auto voter = quorum_.voters().find(node);
  return voter == quorum_.voters().end() ? std::nullopt : std::optional(voter->second);
}

void Promises::received(const PeerMessage& message) {
  if (message.op == PeerOp::kEnquire) return;
  const ClockReading now = context_.now();
  tenure_.check_lease(now);
  requests_.heard_of_map(message.map_version);
  past_.map_version = std::max(past_.map_version, message.map_version);
  if (message.highest_epoch < kEpochEnd) {
    past_.highest_epoch = std::max(past_.highest_epoch, message.highest_epoch);
  }
  quorum_.heard(message.from, message.highest_epoch);
  vouching_.heard(message, now);
  if (context_.is_member()) {
    view_.told_renewals().heard_as_member(message);
    // The answer shows whether this coordinator is the peer's.
    if (view_.told_renewals().has_unrecorded_renewal(peers_)) tenure_.renew_soon();
  } else {
    view_.told_renewals().heard(message);
  }
  const auto found = peers_.find(message.from);
  if (found == peers_.end()) {
    past_.unrecorded_horizon_ns = std::max(past_.unrecorded_horizon_ns, message.horizon_tai_ns);
    return;
  }
  PeerState& peer = found->second;
  peer.heard = true;
  if (message.op == PeerOp::kNews) {
    DRIFTLOCK_MARK("horizon-beyond-the-record",
                   message.horizon_tai_ns > peer.record.horizon_tai_ns);
    peer.promised_horizon_ns = std::max(peer.promised_horizon_ns, message.horizon_tai_ns);
    return;
  }
  if (now.state != ClockState::kLost) peer.heard_at_ns = now.tai.latest;
  if (message.op == PeerOp::kAsk) {
    peer.renewed_at_ns = message.renewed_at_ns;
    expect_next_question(peer, message, now);
    return promise(message, now);
  }
  if (message.op == PeerOp::kYield) reporters_.push_back(message.sequence);
  if (message.op != PeerOp::kPromise || message.incarnation != self_.incarnation) return;
  const bool knows_its_map = message.map_version <= map_.version;
  lease_.promised(peer, message.sequence, knows_its_map, now);
  if (message.retires && knows_its_map) {
    peer.retired_start = peer.record.start;
    peer.lapsed = true;
  }
  if (message.vouches && knows_its_map && now.state != ClockState::kLost && may_be_vouched_for())
    lease_.vouched(peer, message.sequence,
                   saturating_add(message.vouched.horizon_ns, -message.spread_ns));
  if (tenure_.may_serve()) lease_.raise_horizon();
  tenure_.check_lease(now);
}

void Promises::expect_next_question(PeerState& peer, const PeerMessage& question,
                                    const ClockReading& now) const {
  if (now.state == ClockState::kLost) return;
  const bool has_lead = (question.sequence & Question::kWithLead) != 0;
  const Nanoseconds lead_ns = has_lead ? promise_lead(peers_, options_) : 0;
  peer.asks_by_ns = std::max(peer.asks_by_ns, now.tai.latest + lead_ns + options_.renew_ns * 5 / 4);
}

void Promises::promise(const PeerMessage& message, const ClockReading& now) {
  PeerState& peer = peers_[message.from];
  if (message.incarnation != peer.record.incarnation || now.state == ClockState::kLost) return;
  if (requests_.pending().may_take_from(message.from)) return;
  // A clock that runs far ahead must not keep a dead node's slots for long.
  const Nanoseconds reasonable_ns =
      saturating_add(now.tai.latest, std::max(2 * options_.ownership_ns, options_.grace_ns));
  if (message.lease_end_tai_ns > reasonable_ns) return;
  peer.promised_end_ns = std::max(peer.promised_end_ns, message.lease_end_tai_ns);
  peer.promised_horizon_ns = std::max(peer.promised_horizon_ns, message.horizon_tai_ns);
  ++context_.counters.promises;
  PeerMessage answer = message;
  answer.op = PeerOp::kPromise;
  answer.from = self_.id;
  answer.to = message.from;
  answer.map_version = view_.newest_version();
  answer.highest_epoch = past_.highest_epoch;
  answer.vouches = message.vouches && context_.is_member() && !lease_.lapsed() &&
                   vouching_.vouch(message.horizon_tai_ns, now);
  answer.vouched = vouching_.statement(now);
  if (answer.vouches) answer.vouched.horizon_ns = vouching_.horizon_for_others();
  answer.retires = context_.retires;
  answer.renewed_at_ns = tenure_.confirmed_at();
  messages_.push_back(answer);
}

void Promises::report_unreachable(NodeId node, std::uint64_t reporter) {
  if (!peers_.contains(node)) return;
  messages_.push_back({.op = PeerOp::kYield,
                       .from = self_.id,
                       .to = node,
                       .incarnation = self_.incarnation,
                       .sequence = reporter,
                       .map_version = map_.version,
                       .vouched = vouching_.statement(context_.now())});
}

}  // namespace driftlock::cluster
