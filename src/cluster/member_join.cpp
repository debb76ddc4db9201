// Member: from what is written at the coordinator to a record of its own there; anew, where the
// coordinator was emptied or put back; and its end, where another machine has its id.
#include <algorithm>

#include "src/cluster/member.hpp"

namespace driftlock::cluster {

// Until when somebody may serve under this node's id.
Nanoseconds Member::joins_after() const {
  if (before_identity_ == identity_) return kLongAgo;  // its own join, whose answer was lost
  // An empty coordinator may have been emptied. A node that remembers nothing lets those who do go
  // first, unless it was told that the service is new and has found it so at once.
  if (map_revision_ == 0 && highest_epoch_ == 0 && (unknown_leases_ns_ != 0 || was_unanswered_)) {
    return saturating_add(read_at_ns_,
                          options_.grace_ns + self_.standing_ns + 2 * options_.ownership_ns);
  }
  if (!before_) {  // somebody has removed the record of a node that owns slots
    return map_.count_of(self_.id) == 0 ? kLongAgo : saturating_add(read_at_ns_, options_.grace_ns);
  }
  // Earlier versions tell no identity; what they wrote is taken for this state directory's.
  if (!before_identity_.known()) return before_->lease_end_tai_ns;
  // Here the incarnation before has certainly ended, whatever lease it had. Elsewhere it may live
  // on, by what other nodes have promised it.
  const bool has_ended = before_identity_.home == identity_.home;
  return has_ended ? kLongAgo : saturating_add(before_->lease_end_tai_ns, before_->grace_ns);
}

// After a lapse it listens to its peers first: its slots may have been taken over in a state that
// is lost.
bool Member::may_resume(const ClockReading& now) {
  const bool was_away_again =
      now.tai.earliest >
      saturating_add(confirmed_at_ns_, std::max(options_.grace_ns, 2 * options_.ownership_ns));
  if (was_away_again) listens_until_ns_ = kNever;
  if (listens_until_ns_ == kNever) {
    resumption_ = Resumption::kListens;
    for (auto& [id, peer] : peers_) peer.heard = false;
  }
  listens_until_ns_ =
      std::min(listens_until_ns_, saturating_add(now.tai.latest, options_.ownership_ns));
  if (version_before_ > map_.version && !has_waited_) return false;  // the next answer tells why
  if (now.state == ClockState::kLost) return false;
  if (resumption_ == Resumption::kListens) {
    if (now.tai.earliest <= listens_until_ns_ && misses_a_peer(peers_, now)) return false;
    if (!allow_for_unheard(now)) return true;
    resumption_ = Resumption::kRenumbers;
  }
  const std::optional<SlotMap> map =
      renumbered(map_, self_.id, {unheard_.epoch, std::max(unheard_.leases_until_ns, horizon_ns_)},
                 highest_epoch_);
  if (map && !open_.waits_for_a_map()) begin_map_change(Purpose::kKeep, *map, now);
  return !map;
}

bool Member::allow_for_unheard(const ClockReading& now) {
  want_horizon(now);
  const Nanoseconds term_ns = horizon_wanted_ns_ - now.tai.latest;
  const std::optional<Unheard> found = unheard_during(absence_, self_, term_ns, peers_, map_, now);
  if (!found) return false;
  if (map_.count_of(self_.id) != 0 && found->epoch > unheard_.epoch) {
    notes_.add(
        "a node that may have had this one's slots is not heard: they get new epochs, and grant "
        "nothing fresh for one lease term");
  }
  unheard_ = {std::max(unheard_.epoch, found->epoch),
              std::max(unheard_.leases_until_ns, found->leases_until_ns)};
  return true;
}

void Member::consider_join(const ClockReading& now) {
  if (open_.waits_for(Purpose::kJoin) || open_.waits_for(Purpose::kRead)) return;
  if (const auto other = peer_with_another_key(peers_, self_, now)) {
    notes_.kept_out("the key in cluster.key_file is not that of node " + std::to_string(*other) +
                        ": this node does not join. Copy the file from there, and restart",
                    true);
    if (now.tai.middle() >= saturating_add(due_ns_, options_.quiet_ns)) begin_read(now);
    return;
  }
  if (!has_waited_ && version_before_ > map_.version) {
    if (trouble_.empty() || now.tai.middle() >= due_ns_) begin_read(now);
    return;
  }
  // Nodes that live tell each other at every renewal what map and what epochs they know. Where one
  // of those on record does not renew it, that may be because the coordinator was put back.
  const bool listens =
      !has_waited_ && now.tai.earliest <= saturating_add(read_at_ns_, options_.ownership_ns);
  if (listens && misses_a_peer(peers_, now)) {
    if (now.tai.middle() >= ask_due_ns_) ask_peers(now);
    return;
  }
  const bool due = now.tai.middle() >= due_ns_;
  const Nanoseconds from = joins_after();
  if (now.tai.earliest > from) {
    if (due) begin_join(now);
    return;
  }
  const std::string why =
      map_revision_ == 0 && !before_
          ? "etcd and the state directory are both empty: this node waits for nodes that may know "
            "the past (node.new_service says that there are none)"
          : "another machine may serve as node " + std::to_string(self_.id) +
                " yet: this node waits until that cannot be";
  notes_.kept_out(why, false);
  wake(saturating_add(from, now.tai.half_width() + kMicrosecond));
  if (due) begin_read(now);  // whether it is renewed
}

void Member::begin_join(const ClockReading& now) {
  Nanoseconds leases_until = own_leases_ns_;
  if (before_ && before_identity_ != identity_) {
    self_.incarnation = std::max(self_.incarnation, before_->incarnation + 1);
    const bool on_disk = !before_identity_.known() || before_identity_.home == identity_.home;
    leases_until = std::max(
        leases_until, saturating_add(before_->horizon_tai_ns, on_disk ? 0 : before_->grace_ns));
  }
  const bool first = map_revision_ == 0;  // there is no map
  if (first && unknown_leases_ns_ != 0) {
    highest_epoch_ = std::max(highest_epoch_, unknown_epoch_);
    leases_until = std::max(
        leases_until, saturating_add(std::min(read_at_ns_, now.tai.latest), unknown_leases_ns_));
  }
  absence_.since_ns = before_ ? before_->lease_end_tai_ns : kLongAgo;
  if (!has_waited_ && allow_for_unheard(now) && map_.count_of(self_.id) != 0) {
    highest_epoch_ = std::max(highest_epoch_, unheard_.epoch);
    leases_until = std::max(leases_until, unheard_.leases_until_ns);
  }
  SlotMap map = map_;
  // A node that was alone told its clients of maps as well, with its epochs for versions.
  map.version =
      std::max({map_.version, version_before_, first ? highest_epoch_ : std::uint64_t{0}}) + 1;
  NewEpochs epochs(map_, highest_epoch_);
  // Dealt out anew, in a row to each lcore: this incarnation may have others than the one before.
  const std::uint32_t owned = first ? kSlotCount : map_.count_of(self_.id);
  std::uint32_t own = 0;
  bool lifts = false;
  for (SlotEntry& slot : map.slots) {
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, leases_before_ns_);
    if (!first && slot.owner.node != self_.id) {
      // Its owner may not know that others had it in the state that was lost.
      if (slot.epoch > epoch_before_) continue;
      lifts = true;
      slot.epoch = epochs.of(slot.owner);
      slot.handed_over = false;
      continue;
    }
    slot.owner = {self_.id, static_cast<std::uint16_t>(own++ * self_.shards / owned)};
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, leases_until);
    slot.handed_over = false;
  }
  want_horizon(now);
  self_.lease_end_tai_ns = saturating_add(now.tai.latest, options_.ownership_ns);
  self_.horizon_tai_ns = std::max(self_.horizon_tai_ns, horizon_wanted_ns_);
  written_state_ = self_.state;
  CoordinatorRequest& request = ask(Purpose::kJoin, now);
  request.expected.push_back({keys_.node(self_.id), self_revision_});
  request.puts = {{keys_.node(self_.id), encode(self_), 0},
                  {keys_.identity(self_.id), encode(identity_), 0}};
  PendingRequest& open = open_.begin(request.id);
  open.lease_end_ns = self_.lease_end_tai_ns;
  open.horizon_ns = self_.horizon_tai_ns;
  due_ns_ = now.tai.middle() + options_.renew_ns;
  // Who knew a newer map than there is would take none for new before it counts on from that.
  if (owned == 0 && !lifts && !(has_waited_ && map_.version <= version_before_)) return;
  request.puts.push_back({keys_.map(), encode(map), 0});
  open.map = map;
}

// Others may serve what they own by the state that was lost, and so may this node, until the leases
// that were written or promised then are over; nobody can renew one.
void Member::was_put_back() {
  if (phase_ == MemberPhase::kLeft || phase_ == MemberPhase::kOusted) return;
  put_back_until_ns_ = kNever;
  epoch_before_ = highest_epoch_;
  ++counters_.put_backs;
  phase_ = MemberPhase::kPutBack;
  notes_.kept_out(
      "the cluster's keys in etcd were deleted, or put back to an earlier state: this node joins "
      "anew when "
      "every earlier lease is over",
      true);
}

// Counted from when its clock is known, and never for longer than that: the clock may have been
// wrong when it found out.
void Member::wait_for_old_leases(const ClockReading& now) {
  Nanoseconds grace = options_.grace_ns;
  for (const auto& [id, peer] : peers_) grace = std::max(grace, peer.record.grace_ns);
  put_back_until_ns_ =
      std::min(put_back_until_ns_, saturating_add(now.tai.latest, grace + options_.ownership_ns));
  want_horizon(now);
  raise_horizon();
  if (now.tai.middle() >= ask_due_ns_) ask_peers(now);
  if (now.tai.earliest > put_back_until_ns_) begin_anew();
  wake(saturating_add(put_back_until_ns_, now.tai.half_width() + kMicrosecond));
}

// What is remembered is what must not be repeated: epochs, versions of the map, and leases that
// anybody may have promised.
void Member::begin_anew() {
  // Others may have given some that nobody could tell this node of. There is room for thousands of
  // such accidents.
  if (highest_epoch_ < kEpochEnd / 2) highest_epoch_ += kEpochsLeftOut;
  version_before_ = std::max(version_before_, map_.version);
  leases_before_ns_ = std::max({leases_before_ns_, horizon_ns_, self_.horizon_tai_ns});
  for (auto& [id, peer] : peers_) {
    leases_before_ns_ =
        std::max({leases_before_ns_, peer.promised_horizon_ns,
                  saturating_add(peer.record.horizon_tai_ns, peer.record.grace_ns)});
    peer.mod_revision = 0;
    peer.lapsed = true;
    peer.got_end_ns = peer.got_horizon_ns = kLongAgo;
  }
  open_.clear();
  requests_.clear();
  revision_ = map_revision_ = self_revision_ = identity_revision_ = nodes_revision_ = 0;
  joined_revision_ = self_.confirmed_revision = 0;
  before_.reset();
  before_identity_ = {};
  before_renewals_ = 0;
  read_at_ns_ = kNever;
  has_waited_ = true;
  lapsed_ = true;
  written_end_ns_ = written_horizon_ns_ = confirmed_at_ns_ = kLongAgo;
  continuous_since_ns_ = kNever;
  horizon_cap_ns_ = kNever;
  asked_.clear();
  stage_ = MoveStage::kNone;
  placement_ = {};
  yielding_ = false;
  phase_ = MemberPhase::kReading;
  due_ns_ = kLongAgo;
}

// Two machines cannot both be one node: whoever comes second, or wakes up to find itself replaced,
// gives way for good.
void Member::end_service(const NodeRecord& other, const std::string& why) {
  if (phase_ == MemberPhase::kOusted) return;
  other_ = other;
  phase_ = MemberPhase::kOusted;
  notes_.kept_out("node id " + std::to_string(self_.id) + " is another machine's, too: " + why +
                      ". This node ends its service; give one of the two another cluster.node_id",
                  true);
}

}  // namespace driftlock::cluster
