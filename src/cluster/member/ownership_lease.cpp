#include "src/cluster/member/ownership_lease.hpp"

#include <algorithm>

#include "src/cluster/member/watchers.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::size_t kQuestionsKept = 16;
// A written lease must last until the answer to the next renewal, which may be refused once.
constexpr Nanoseconds kRoundTripsPerTerm = 3;
constexpr Nanoseconds kUnsteadyMaxNs = kSecond;  // two timeouts of a request, by default

}  // namespace

Nanoseconds OwnershipLease::grace_ends() const {
  return saturating_add(std::max(written_.asked_at_ns, vouched_at_ns_), options_.grace_ns);
}

Nanoseconds OwnershipLease::carried_until() const {
  return std::min(promised_by_all(peers_, &PeerState::got_end_ns), grace_ends());
}

OwnershipLease::Change OwnershipLease::check(const ClockReading& now) {
  const bool in_force = is_in_force(now);
  if (in_force == (steady_from_ns_ != kNever)) return Change::kNone;
  if (!in_force) {
    steady_from_ns_ = kNever;
    gap_since_ns_ = now.tai.latest;
    return Change::kEnded;
  }
  const Nanoseconds gap_ns = saturating_add(now.tai.latest, -gap_since_ns_);
  steady_from_ns_ = now.tai.latest + std::clamp<Nanoseconds>(gap_ns, 0, kUnsteadyMaxNs);
  return Change::kRestored;
}

// A lost clock cannot tell how long the coordinator has been silent. The next reading can.
bool OwnershipLease::check_lapse(const ClockReading& now) {
  const Nanoseconds lapses_ns = std::max(written_.lease_end_ns, grace_ends());
  if (lapsed_ || now.state == ClockState::kLost || now.tai.latest < lapses_ns) return false;
  forget_promises();
  return true;
}

void OwnershipLease::forget_promises() {
  lapsed_ = true;
  asked_.clear();
  vouched_at_ns_ = kLongAgo;
  for (auto& [id, peer] : peers_)
    peer.got_end_ns = peer.got_horizon_ns = peer.vouched_at_ns = kLongAgo;
}

void OwnershipLease::forget() {
  forget_promises();
  for (auto& [id, peer] : peers_) peer.lapsed = true;
  written_ = {};
  standing_since_ns_ = kNever;
  standing_revision_ = 0;
  uncap_horizon();
}

void OwnershipLease::follow_step(Nanoseconds jumped_ns, Nanoseconds error_ns) {
  jumped_ns_ = jumped_ns;
  void_through_ns_ = last_asked_.lease_end_tai_ns;
  for (Nanoseconds* const time_ns :
       {&written_.asked_at_ns, &written_.stands_until_ns, &vouched_at_ns_}) {
    *time_ns = saturating_add(*time_ns, -error_ns);
  }
  asked_.clear();
  for (auto& [id, peer] : peers_) peer.got_end_ns = peer.vouched_at_ns = kLongAgo;
}

bool OwnershipLease::has_news(const NodeRecord& self) const {
  return lapsed_ || self.lease_end_tai_ns != written_.lease_end_ns ||
         horizon_wanted_ns_ > saturating_add(written_.horizon_ns, options_.grace_ns / 2);
}

// By `middle`: the next round of promises is overdue, and a renewal can still fill the gap.
Nanoseconds OwnershipLease::promises_late_at(const ClockReading& now) const {
  const Nanoseconds patience_ns =
      options_.renew_ns + (options_.ownership_ns - options_.renew_ns) / 6;
  return saturating_add(carried_until(),
                        patience_ns - options_.ownership_ns - now.tai.half_width());
}

// A routine renewal follows a promise at once. Later in the round, the node may be cut off from its
// peers without knowing it, and the renewal would make the standbys' copies of its roster invalid.
Nanoseconds OwnershipLease::renewal_due(const ClockReading& now) const {
  const Nanoseconds routine_ns =
      saturating_add(written_.asked_at_ns, options_.quiet_ns() + now.tai.half_width());
  const Nanoseconds round_ns = std::min(options_.renew_ns * 5 / 4, options_.quiet_ns() / 2);
  const bool is_last_round = promised_at_ns_ >= saturating_add(routine_ns, -round_ns);
  return std::min({promises_late_at(now), routine_ns, is_last_round ? promised_at_ns_ : kNever});
}

// While promises carry the lease the written term stays short, so that a failover is quick.
void OwnershipLease::extend(NodeRecord& self, Nanoseconds round_trip_ns, const ClockReading& now) {
  const bool is_carried = now.tai.middle() < promises_late_at(now);
  // Nodes wait `grace` and one term after a restore of the coordinator: no lease may outlast that.
  const Nanoseconds extra_max_ns =
      std::max<Nanoseconds>(0, options_.grace_ns - options_.ownership_ns);
  const Nanoseconds extra_ns =
      is_carried ? 0 : std::min(kRoundTripsPerTerm * round_trip_ns, extra_max_ns);
  const Nanoseconds short_end_ns = saturating_add(now.tai.latest, options_.ownership_ns);
  const Nanoseconds stands_until_ns =
      std::max(self.stands_until(), saturating_add(short_end_ns, options_.grace_ns));
  // Every renewal has a later end: a standby's copy is matched to the record by it.
  self.lease_end_tai_ns =
      std::max(saturating_add(self.lease_end_tai_ns, 1), saturating_add(short_end_ns, extra_ns));
  self.standing_ns = std::max<Nanoseconds>(0, stands_until_ns - self.lease_end_tai_ns);
  self.horizon_tai_ns = std::max(self.horizon_tai_ns, saturating_add(horizon_wanted_ns_, extra_ns));
  majority_ = std::max(majority_, self.majority);
  last_asked_ = self;
}

void OwnershipLease::confirm(const Renewal& renewal, const ClockReading& now) {
  if (now.tai.latest >= written_.stands_until_ns || standing_since_ns_ == kNever) {
    standing_since_ns_ = now.state == ClockState::kLost ? kNever : now.tai.latest;
    standing_revision_ = std::max(standing_revision_, renewal.revision);
  }
  written_ = {std::max(written_.asked_at_ns, renewal.asked_at_ns),
              std::max(written_.lease_end_ns, renewal.lease_end_ns),
              std::max(written_.stands_until_ns, renewal.stands_until_ns),
              std::max(written_.horizon_ns, renewal.horizon_ns),
              std::max(written_.revision, renewal.revision)};
  if (renewal.lease_end_ns == last_asked_.lease_end_tai_ns) majority_ = last_asked_.majority;
  // A peer that goes on without the coordinator is still asked: this node may lose it again.
  for (auto& [id, peer] : peers_) {
    peer.lapsed = renewal.asked_at_ns > std::max(peer.record.stands_until(), peer.promised_end_ns);
    peer.lapsed = peer.lapsed || peer.has_retired();
  }
}

bool OwnershipLease::hears_all(const ClockReading& now) const {
  return std::ranges::all_of(peers_, [&](const auto& each) {
    const PeerState& peer = each.second;
    return peer.lapsed || now.tai.latest < saturating_add(peer.heard_at_ns, options_.ownership_ns);
  });
}

// In a gap, promises of only some peers would restore nothing, and delay a take-over.
OwnershipLease::Question OwnershipLease::ask(bool wants, const ClockReading& now) {
  Question question{.sequence = ++sequence_};
  if (!wants || lapsed_ || !(is_in_force(now) || hears_all(now))) return question;
  question.lease_end_ns = saturating_add(now.tai.latest, options_.ownership_ns);
  question.horizon_ns = horizon_wanted_ns_;
  question.asked_at_ns = now.tai.earliest;
  question.lead_ns = promise_lead(peers_, options_);
  asked_.push_back(question);
  if (asked_.size() > kQuestionsKept) asked_.pop_front();
  return question;
}

// While the lease is in force nobody can have taken over. In a gap the peer may have: then it knows
// a newer map, or its swap is still open and it promises nothing.
void OwnershipLease::promised(PeerState& peer, std::uint64_t sequence, bool knows_its_map,
                              const ClockReading& now) {
  const auto round =
      std::ranges::find(asked_, sequence & ~Question::kWithLead, &Question::sequence);
  if (round == asked_.end() || !(is_in_force(now) || knows_its_map)) return;
  const Question asked = sequence == round->sequence ? *round : round->with_lead();
  if (asked.lease_end_ns > peer.got_end_ns) {
    if (now.state != ClockState::kLost) promised_at_ns_ = now.tai.middle();
    peer.got_end_ns = asked.lease_end_ns;
    peer.got_lead_ns = asked.lease_end_ns - round->lease_end_ns;
  }
  peer.got_horizon_ns = std::max(peer.got_horizon_ns, asked.horizon_ns);
}

bool OwnershipLease::misses_coordinator(const ClockReading& now) const {
  const Nanoseconds overdue_ns = std::max(options_.grace_ns / 2, options_.ownership_ns);
  return !lapsed_ && now.tai.earliest > saturating_add(written_.asked_at_ns, overdue_ns);
}

bool OwnershipLease::is_among_majority() const {
  const auto asked =
      std::ranges::count_if(peers_, [](const auto& each) { return !each.second.lapsed; });
  return asked != 0 && asked + 1 >= majority_;
}

void OwnershipLease::vouched(PeerState& peer, std::uint64_t sequence, Nanoseconds horizon_ns) {
  const auto asked = std::ranges::find(asked_, sequence, &Question::sequence);
  if (asked == asked_.end() || !is_among_majority()) return;
  peer.vouched_at_ns = std::max(peer.vouched_at_ns, asked->asked_at_ns);
  peer.vouched_horizon_ns = std::max(peer.vouched_horizon_ns, horizon_ns);
  vouched_at_ns_ = std::max(vouched_at_ns_, promised_by_all(peers_, &PeerState::vouched_at_ns));
  vouched_horizon_ns_ = promised_by_all(peers_, &PeerState::vouched_horizon_ns);
}

// Two renewals ahead: until the next one is confirmed, clients get no more than is published now.
void OwnershipLease::want_horizon(Nanoseconds lease_end_wanted_ns, const ClockReading& now) {
  const Nanoseconds default_end_ns = saturating_add(now.tai.latest, options_.term_default_ns);
  const Nanoseconds wanted_ns =
      saturating_add(std::max(lease_end_wanted_ns, default_end_ns), 2 * options_.renew_ns);
  horizon_wanted_ns_ = std::max(horizon_wanted_ns_, std::min(horizon_cap_ns_, wanted_ns));
}

// A peer that promised a horizon keeps to it. A peer that was not asked adds `grace` to the written
// one, or to the one that was vouched for.
void OwnershipLease::raise_horizon() {
  if (written_.horizon_ns == kLongAgo || lapsed_) return;
  const Nanoseconds promised_ns = std::min(
      {promised_by_all(peers_, &PeerState::got_horizon_ns), horizon_wanted_ns_,
       saturating_add(std::max(written_.horizon_ns, vouched_horizon_ns_), options_.grace_ns)});
  horizon_ns_ =
      std::max(horizon_ns_, std::min(horizon_cap_ns_, std::max(written_.horizon_ns, promised_ns)));
}

}  // namespace driftlock::cluster
