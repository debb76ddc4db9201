#include "src/cluster/member/admission.hpp"

#include <algorithm>

#include "src/base/mark.hpp"

namespace driftlock::cluster {
namespace {

std::string why_unsuited(const NodeRecord& peer) {
  const std::string node = "node " + std::to_string(peer.id);
  if (peer.is_too_old()) {
    return node + " is too old: " + peer.name +
           " runs a release before 0.2.0, and this node does not join beside it. Upgrade that "
           "node, or stop it";
  }
  return "the key in cluster.key_file is not that of " + node +
         ": this node does not join. Copy the file from there, and restart. If that node's state "
         "directory has the file cluster-keys, copy that too";
}

}  // namespace

void Admission::consider_join(const ClockReading& now) {
  if (requests_.pending().waits_for(Purpose::kJoin) ||
      requests_.pending().waits_for(Purpose::kRead))
    return;
  date_past(now);
  const bool due = now.tai.middle() >= context_.due.request_ns;
  if (const NodeRecord* other = find_unsuited(peers_, self_, now)) {
    context_.notes.kept_out(why_unsuited(*other), true);
    if (now.tai.middle() >= saturating_add(context_.due.request_ns, kSecond))
      requests_.begin_read(now);
    return;
  }
  if (why_kept_out_) {
    if (why_kept_out_->trouble) context_.notes.kept_out(why_kept_out_->text, true);
    if (now.tai.middle() >= saturating_add(context_.due.request_ns, kSecond))
      requests_.begin_read(now);
    return;
  }
  if (past_.is_ahead_of(map_.version) || misses_a_renewal()) {
    DRIFTLOCK_MARK("joiner-hears-of-a-lost-state", past_.is_ahead_of(map_.version));
    if (context_.notes.is_answered() || due) requests_.begin_read(now);
    return;
  }
  if (listens(now)) {
    promises_.ask_peers(now);
    // If the clock was lost when the records arrived, the time of listening has not begun.
    if (due && joining_.read_at() == kNever) requests_.begin_read(now);
    return;
  }
  const Nanoseconds from_ns =
      joining_.joins_after(view_.revisions().map != 0 ? &map_ : nullptr, past_);
  if (now.tai.earliest > from_ns) {
    if (due && awaits_take_over(now)) {
      requests_.begin_read(now);
    } else if (due) {
      begin_join(now);
    }
    return;
  }
  const std::string why =
      view_.revisions().map == 0 && !joining_.predecessor()
          ? "etcd and the state directory are both empty: this node waits for nodes that may know "
            "the past (node.new_service says that there are none)"
          : "another machine may serve as node " + std::to_string(self_.id) +
                " yet: this node waits until that cannot be";
  context_.notes.kept_out(why, false);
  context_.wake(saturating_add(from_ns, now.tai.half_width() + kMicrosecond));
  if (due) requests_.begin_read(now);  // to see whether the record is renewed
}

void Admission::date_past(const ClockReading& now) {
  view_.date_anew();
  const Nanoseconds horizon_ns = joining_.disk_horizon();
  if (horizon_ns <= self_.horizon_tai_ns) return;
  self_.horizon_tai_ns = horizon_ns;
  if (horizon_ns > now.tai.earliest) tenure_.vouching().inherit(horizon_ns, now);
}

// The next read shows that renewal, or else that the coordinator was restored.
bool Admission::misses_a_renewal() const {
  return !past_.restore_is_waited_out && std::ranges::any_of(peers_, [this](const auto& each) {
    const std::int64_t revision = each.second.mod_revision;
    return revision != 0 && revision < view_.told_renewals().revision_of(each.first);
  });
}

bool Admission::doubts_clock() const {
  return joining_.follows_another_home() && !context_.time.was_compared();
}

// A peer that does not renew its record may live in a state that the coordinator has forgotten. Its
// news tell which map, epochs and renewal it knows. Or its record only looks old, because this
// clock is ahead: then its news or its next renewal show by how much.
bool Admission::listens(const ClockReading& now) const {
  // A node without a past makes all slots wait if it hears nobody, so it listens for longer too.
  const bool is_patient = doubts_clock() || joining_.unknown_leases_end(now) != kLongAgo;
  const Nanoseconds span_ns = options_.ownership_ns + (is_patient ? options_.quiet_ns() : 0);
  if (past_.restore_is_waited_out || now.tai.earliest > saturating_add(joining_.read_at(), span_ns))
    return false;
  return doubts_clock() || std::ranges::any_of(peers_, [&](const auto& each) {
           return !view_.told_renewals().has_told(each.first) &&
                  each.second.record.earliest_lease_end() < now.tai.earliest;
         });
}

// After a crash, the standbys know who may hold locks in this node's slots, and this node does not.
// It would have to wait for all leases, so it leaves the slots to a failover if one is due soon.
// A new record would void the copies of the roster, so it also waits if the slots have just gone.
bool Admission::awaits_take_over(const ClockReading& now) const {
  const std::optional<NodeRecord>& before = joining_.predecessor();
  // Promises carry a lease past the written one, until the next renewal.
  const auto runs_until = [this](const NodeRecord& record) {
    return saturating_add(record.lease_end_tai_ns, options_.quiet_ns());
  };
  const auto may_run = [&](const auto& each) {
    return each.second.mod_revision != 0 && now.tai.earliest <= runs_until(each.second.record);
  };
  if (!options_.has_standbys || !before || past_.restore_is_waited_out ||
      std::ranges::none_of(peers_, may_run))
    return false;
  const Nanoseconds crashed_by_ns = std::min(joining_.read_at(), runs_until(*before));
  const Nanoseconds failover_ns = 2 * options_.ownership_ns + 3 * requests_.round_trip();
  return now.tai.earliest <= saturating_add(crashed_by_ns, failover_ns);
}

bool Admission::has_peer_elsewhere() {
  if (!past_.skips_epochs) return false;
  const std::optional<NodeId> other =
      view_.told_renewals().find_elsewhere(quorum_.voters(), peers_, past_.restored_by_ns);
  if (!other) return false;
  const std::string id = std::to_string(*other);
  context_.notes.kept_out(
      "this node does not join: node " + id +
          " serves by another etcd, and both would grant the same locks. Give all nodes the same "
          "cluster.etcd_endpoints, or restart driftlock-etcd here if the cluster has its own etcd. "
          "If node " +
          id + " is stopped for good, run `driftlock cluster remove " + id +
          "` here, which gives up the kept locks that it has",
      true);
  return true;
}

// A living owner has either run all along, or has allowed for lost tokens when it joined. Promises
// carry its lease past the written one, so it also lives if it has told of the renewal on record,
// or has renewed while this node listened.
bool Admission::finds_service_running(const ClockReading& now) const {
  return std::ranges::any_of(peers_, [&](const auto& each) {
    const auto& [id, peer] = each;
    const bool renews = view_.told_renewals().is_on_record(id, peer) ||
                        peer.record.earliest_lease_end() > joining_.read_at();
    const bool is_carried =
        renews && !past_.restore_is_waited_out &&
        now.estimate_ns < saturating_add(peer.record.lease_end_tai_ns, peer.record.grace_ns);
    return (seems_alive(peer, now) || is_carried) && map_.count_of(id) != 0;
  });
}

// Clients ignore a map whose version is below the one that they know, so versions follow the time
// of day too. Clients read 32 bits of a version.
void Admission::pass_lost_versions(const ClockReading& now) {
  constexpr std::uint64_t kVersionEach = kSecond / 4;
  constexpr std::uint64_t kVersionMax = std::uint64_t{15} << 28;
  const std::uint64_t version = context_.token_of_day(now) / kVersionEach;
  if (options_.stores_map && version < kVersionMax) past_.least_version = version;
}

void Admission::pass_lost_state(const ClockReading& now) {
  past_.highest_epoch = std::max(past_.highest_epoch, context_.epoch_of_day(now));
  pass_lost_versions(now);
}

void Admission::begin_join(const ClockReading& now) {
  DRIFTLOCK_ASSERT(context_.phase == MemberPhase::kJoining && tenure_.serve_until() == kLongAgo);
  const bool has_map = view_.revisions().map != 0;
  self_.incarnation = std::max(self_.incarnation, joining_.incarnation());
  tenure_.want_horizon(now);
  Unheard given{0, joining_.inherited_leases_end(has_map, now)};
  if (joining_.may_be_outdated(has_map) && !finds_service_running(now)) {
    pass_lost_state(now);
    // The coordinator may be as old as this disk. Nodes that join later find the service running,
    // so all slots wait.
    past_.leases_until_ns = std::max(past_.leases_until_ns, joining_.unknown_leases_end(now));
  }
  // While it was alone, this node may have lost the versions of a former cluster.
  if (!has_map && past_.highest_epoch != 0) pass_lost_versions(now);
  const std::optional<NodeRecord>& before = joining_.predecessor();
  resumption_.absent_since(before ? before->earliest_lease_end() : kLongAgo);
  const auto unheard = past_.restore_is_waited_out ? std::nullopt : find_unheard(now);
  const bool is_agreed = !(unheard || past_.skips_epochs) || agree_on_gap(unheard, now);
  std::optional<Nanoseconds> vouched_ns = is_agreed ? outlast_vouching(now) : std::nullopt;
  if (vouched_ns && has_peer_elsewhere()) vouched_ns.reset();
  if (!vouched_ns) {
    if (now.tai.earliest > saturating_add(requests_.answered_at(), options_.renew_ns))
      look_for_peers(now);
    return;
  }
  // No peer has confirmed the time of day, so the next step counts all deadlines from their
  // arrival.
  if (doubts_clock() && !quorum_.voters().empty() && !context_.time.is_distrusted()) {
    context_.time.distrust();
    return context_.wake(now.tai.middle());
  }
  if (unheard && map_.count_of(self_.id) != 0) given.raise(resumption_.unheard());
  given.raise({0, *vouched_ns});
  if (past_.restore_is_waited_out) {
    past_.leases_until_ns = std::max(
        {past_.leases_until_ns, past_.unrecorded_horizon_ns, *vouched_ns,
         view_.told_renewals().horizon_elsewhere(now.tai.latest + options_.widest_bound_ns)});
  }
  if (before) context_.tokens.outlast(*before, {now.tai.latest});
  const std::optional<SlotMap> map =
      map_for_join(map_, has_map, self_, given.leases_until_ns, past_);
  CoordinatorRequest& request = tenure_.write_record(Purpose::kJoin, now);
  request.puts.push_back({context_.keys.identity(self_.id), encode(context_.identity), 0});
  context_.service.add_to_join(request);
  if (joining_.announced(self_.id, 0))
    request.deletes.push_back(context_.keys.announcement(self_.id));
  if (map) requests_.put_map(*map, request, now);
}

// The peers that this node waits for may be waiting too, and may all have new addresses.
void Admission::look_for_peers(const ClockReading& now) {
  CoordinatorRequest& request = requests_.begin_read(now);
  request.then.push_back(context_.keys.announcements());
  if (!joining_.must_announce(view_.revisions().self)) return;
  request.puts.push_back({context_.keys.announcement(self_.id),
                          encode(Announcement{self_.id, self_.peer_endpoint()}), 0});
}

// Nodes may still serve without the coordinator: by a state that it has lost, or together with a
// predecessor on another machine. Once they cannot, returns the end of the leases that they gave.
std::optional<Nanoseconds> Admission::outlast_vouching(const ClockReading& now) {
  const bool replaces = joining_.replaces_another_machine();
  if (!replaces && !past_.skips_epochs) return kLongAgo;
  past_.restored_by_ns = std::min(past_.restored_by_ns, now.tai.latest);
  Doubt doubt{Doubt::Asker::kRestored, past_.restored_by_ns,
              longest_grace(peers_, options_.grace_ns)};
  if (!past_.skips_epochs) {
    const NodeRecord& before = *joining_.predecessor();
    doubt = {Doubt::Asker::kReplacement, before.lease_end_tai_ns, before.grace_ns, before.majority};
  }
  const DoubtVerdict verdict = tenure_.vouching().judge(doubt, quorum_.voters(), now);
  const auto owns = [this](NodeId node) { return map_.count_of(node) != 0; };
  if (verdict.have_lapsed || (!past_.skips_epochs && std::ranges::none_of(verdict.unclear, owns))) {
    if (replaces) tenure_.vouching().inherit(verdict.horizon_ns, now);
    return verdict.horizon_ns;
  }
  if (now.tai.middle() >= context_.due.vote_ns) promises_.ask_voters(now);
  if (now.tai.earliest > saturating_add(doubt.since_ns, 2 * doubt.grace_ns))
    context_.notes.kept_out(
        "this node does not join: " + describe_awaited(verdict.unclear, self_.id), true);
  return std::nullopt;
}

// After a lapse, others may have had this node's slots in a state that the coordinator has lost.
void Admission::consider_resuming(const ClockReading& now) {
  const bool is_renewed =
      now.tai.earliest <= saturating_add(tenure_.confirmed_at(), options_.absence_ns());
  if (!is_renewed || past_.is_ahead_of(map_.version)) return;
  if (resumption_.listens(peers_, now)) return;
  const Absence& absence = resumption_.absence();
  const bool had_no_rival = absence.is_last_of_two && past_.highest_epoch == absence.epoch;
  const std::optional<Unheard> unheard = had_no_rival ? std::nullopt : find_unheard(now);
  if (unheard && !resumption_.must_renumber()) {
    if (!agree_on_gap(unheard, now)) return;
    resumption_.renumber();
  }
  if (resumption_.must_renumber()) {
    Unheard given = resumption_.unheard();
    given.raise({0, lease_.horizon()});
    if (const auto map = renumbered(map_, self_.id, given, past_.highest_epoch)) {
      if (!requests_.pending().waits_for_a_map() && context_.notes.is_answered())
        requests_.begin_map_change(Purpose::kKeep, *map, now);
      return;
    }
  }
  if (now.tai.latest >= lease_.end()) return;  // the next renewal has a longer term
  context_.notes.joined();
  lease_.resume();
  tenure_.check_lease(now);
}

std::optional<Unheard> Admission::find_unheard(const ClockReading& now) const {
  Absence absence = resumption_.absence();
  absence.misses_unrecorded = quorum_.misses_unrecorded(peers_);
  // An epoch that is not in the map may have been used in a lost state.
  if (past_.highest_epoch > map_.highest_epoch()) absence.epoch = past_.highest_epoch;
  absence.epoch = std::max(absence.epoch, context_.epoch_of_day(now));
  std::optional<Unheard> unheard =
      unheard_during(absence, self_, lease_.horizon_wanted() - now.tai.latest, peers_, map_, now);
  if (unheard)
    unheard->leases_until_ns = saturating_add(unheard->leases_until_ns, options_.widest_bound_ns);
  return unheard;
}

// Others may have given epochs that no majority has heard of. True once this node may go on above
// them.
bool Admission::agree_on_gap(const std::optional<Unheard>& unheard, const ClockReading& now) {
  if (requests_.was_away(now)) return false;
  if (now.tai.middle() >= context_.due.vote_ns) promises_.ask_voters(now);
  if (quorum_.listens(options_.ownership_ns, now)) return false;
  if (quorum_.may_propose()) {
    if (past_.skips_epochs && past_.highest_epoch < kEpochEnd / 2)
      past_.highest_epoch =
          std::max(past_.highest_epoch, context_.epoch_of_day(now)) + kEpochsLeftOut;
    if (unheard) resumption_.allow_for(*unheard);
    if (unheard && map_.count_of(self_.id) != 0) {
      context_.notes.add(
          "a node that may have had this one's slots is not heard: they get new epochs, and grant "
          "nothing fresh for one lease term");
    }
    past_.highest_epoch = std::max(past_.highest_epoch, resumption_.unheard().epoch);
    quorum_.proposed();
    promises_.ask_voters(now);
  }
  if (quorum_.accepts(past_.highest_epoch)) return true;
  DRIFTLOCK_MARK("no-majority-for-a-gap", context_.counters.put_backs > 1 && !quorum_.accepts(0));
  if (const std::string ids = quorum_.silent(); !ids.empty() && !quorum_.accepts(0)) {
    context_.notes.kept_out(
        "etcd may have been restored meanwhile, so this node waits for a majority of its cluster. "
        "Silent nodes: " +
            ids +
            ". Start enough of them. If one is gone for good, run `driftlock cluster remove ID` "
            "here",
        true);
  }
  return false;
}

// A step of the clock never prolongs the wait: it may have been wrong when the restore was found.
void Admission::wait_for_old_leases(const ClockReading& now) {
  past_.restored_by_ns = std::min(past_.restored_by_ns, now.tai.latest);
  const Nanoseconds rejoin_ns = saturating_add(
      past_.restored_by_ns, longest_grace(peers_, options_.grace_ns) + options_.ownership_ns);
  tenure_.want_horizon(now);
  if (tenure_.may_serve()) lease_.raise_horizon();
  promises_.ask_peers(now);
  // A peer may serve by another coordinator, and stop before this wait is over.
  const bool has_restarted = context_.counters.renewals == 0;
  if (has_restarted && now.tai.middle() >= context_.due.vote_ns) promises_.enquire(now);
  // The answers show that the coordinator was not away for a second restore meanwhile.
  if (!requests_.pending().waits_for(Purpose::kRead) &&
      now.tai.middle() >= context_.due.request_ns) {
    requests_.begin_read(now);
  }
  if (now.tai.earliest > rejoin_ns) begin_anew();
  context_.wake(saturating_add(rejoin_ns, now.tai.half_width() + kMicrosecond));
}

void Admission::begin_anew() {
  DRIFTLOCK_ASSERT(context_.phase == MemberPhase::kPutBack);
  past_.skips_epochs = true;
  quorum_.begin_round();
  past_.map_version = view_.newest_version();
  past_.restore_is_waited_out = true;
  past_.leases_until_ns = std::max({past_.leases_until_ns, lease_.horizon(), self_.horizon_tai_ns});
  for (const auto& [id, peer] : peers_) {
    past_.leases_until_ns =
        std::max({past_.leases_until_ns, peer.promised_horizon_ns,
                  saturating_add(peer.record.horizon_tai_ns, peer.record.grace_ns)});
  }
  requests_.clear();
  view_.forget_revisions();
  self_.confirmed_revision = 0;
  lease_.forget();
  moves_.abandon();
  context_.yielding = Yielding::kNo;
  context_.phase = MemberPhase::kReading;
  context_.due.request_ns = kLongAgo;
}

}  // namespace driftlock::cluster
