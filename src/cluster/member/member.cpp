// Member: its requests to the coordinator, and their answers.
#include "src/cluster/member/member.hpp"

#include <algorithm>
#include "src/base/mark.hpp"
#include "src/cluster/deadlines.hpp"

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kIdleNs = kSecond;  // between two steps, at most

template <typename T>
bool take(std::deque<T>& from, T& to) {
  if (from.empty()) return false;
  to = std::move(from.front());
  from.pop_front();
  return true;
}

}  // namespace

Member::Member(const MemberOptions& options, const Incarnation& self, Clock clock,
               std::function<Nanoseconds()> uptime)
    : options_(options),
      keys_{options.prefix},
      time_(self.steps),
      clock_([this, clock = std::move(clock), uptime = std::move(uptime)] {
        const Nanoseconds uptime_ns = uptime();
        return time_.read(clock(), uptime_ns);
      }),
      identity_(self.identity),
      self_(self.record),
      past_{.highest_epoch = self.epoch_seen, .map_version = self.map_version},
      joining_(options_, self),
      lease_(options_, peers_),
      resumption_({.epoch = self.epoch_seen}),
      quorum_(self.record.id, self.voters),
      vouching_(options_, self),
      moves_(options_, notes_) {
  DRIFTLOCK_ASSERT(self_.id != 0 && self_.shards != 0 && identity_.known());
  DRIFTLOCK_ASSERT(options.renew_ns > 0 && options.renew_ns < options.ownership_ns);
  self_.grace_ns = options.grace_ns;
  self_.start = identity_.start;
  self_.keeps_locks = true;
}

void Member::step(Nanoseconds lease_end_wanted_tai_ns) {
  const ClockReading now = clock_();
  const Nanoseconds middle = now.tai.middle();
  lease_end_wanted_ns_ = lease_end_wanted_tai_ns;
  check_lease(now);
  due_.step_ns = saturating_add(middle, kIdleNs);
  if (now.state == ClockState::kLost) return;  // without a clock, the present lease runs out
  switch (phase_) {
    case MemberPhase::kReading:
      if (!open_.waits_for(Purpose::kRead) && middle >= due_.request_ns) begin_read(now);
      break;
    case MemberPhase::kJoining:
      consider_join(now);
      break;
    case MemberPhase::kMember:
    case MemberPhase::kLeaving:
      act_as_member(now);
      break;
    case MemberPhase::kPutBack:
      wait_for_old_leases(now);
      break;
    case MemberPhase::kLeft:
    case MemberPhase::kOusted:
      return;
  }
  // An overdue request waits for an answer, which wakes the member.
  for (const Nanoseconds due_ns : {due_.request_ns, due_.question_ns, due_.vote_ns}) {
    if (due_ns > middle) wake(due_ns);
  }
}

void Member::act_as_member(const ClockReading& now) {
  lease_.want_horizon(lease_end_wanted_ns_, now);
  if (lease_.lapsed()) consider_resuming(now);
  if (may_serve()) lease_.raise_horizon();
  const bool is_urgent = due_.renewal || !may_serve() || lease_.has_news(self_) ||
                         majority_to_record(now) != self_.majority;
  const Nanoseconds due_ns =
      is_urgent ? due_.request_ns : std::max(due_.request_ns, lease_.renewal_due(now));
  if (now.tai.middle() < due_ns) {
    wake(due_ns);
  } else if (!open_.waits_for_a_renewal(revisions_.map)) {
    write_record(Purpose::kRenew, now);
  }
  if (now.tai.middle() >= due_.question_ns) ask_peers(now);
  if (yielding_ != Yielding::kNo) begin_yield(now);
  consider_take_over(now);
  consider_move(now);
  consider_removal(now);
}

Nanoseconds Member::serve_until() const {
  const bool may = (is_member() || phase_ == MemberPhase::kPutBack) && may_serve();
  return may ? lease_.end() : kLongAgo;
}

// Called before and after everything that may change the lease.
void Member::check_lease(const ClockReading& now) {
  const bool has_stalled = now.tai.middle() > saturating_add(due_.step_ns, options_.renew_ns);
  if (has_stalled || now.tai.latest < running_since_ns_) running_since_ns_ = now.tai.latest;
  if (const Nanoseconds error_ns = time_.take_error(); error_ns != 0) {
    lease_.follow_step(time_.jumped(), error_ns);
    open_.follow_step(error_ns);
    due_ = {.renewal = true};
  }
  if (lease_.check_lapse(now)) {
    ++counters_.absences;
    quorum_.begin_round();
    resumption_.begin_absence({.since_ns = confirmed_at(),
                               .epoch = past_.highest_epoch,
                               .is_last_of_two = lease_.majority() == kLastOfTwo});
  }
  vouching_.turn(lease_.misses_coordinator(now), now);
  const OwnershipLease::Change change = lease_.check(now);
  if (change == OwnershipLease::Change::kEnded) ++counters_.lapses;
  if (counters_.lapses == 0 || change == OwnershipLease::Change::kNone) return;
  if (change == OwnershipLease::Change::kRestored) {
    notes_.add("the ownership lease is renewed again");
  } else if (map_.count_of(self_.id) != 0) {
    notes_.add("the ownership lease has ended and is not renewed: nothing is served until it is",
               true);
  }
}

// Every write is bound to the map as it is known, and to this node's identity. So the late request
// of a node that was replaced fails.
CoordinatorRequest& Member::ask(Purpose purpose, const ClockReading& now) {
  CoordinatorRequest& request = requests_.emplace_back();
  request.id = ++last_id_;
  PendingRequest& open = open_.begin(request.id);
  open.purpose = purpose;
  open.begun_earliest_ns = now.tai.earliest;
  open.begun_latest_ns = now.tai.latest;
  open.revision = revisions_.newest;
  unanswered_since_ns_ = std::min(unanswered_since_ns_, now.tai.latest);
  const std::string identity = keys_.identity(self_.id);
  open.known = {{keys_.map(), revisions_.map},
                {keys_.node(self_.id), revisions_.self},
                {identity, revisions_.identity}};
  for (const auto& [id, peer] : peers_) open.known.push_back({keys_.node(id), peer.mod_revision});
  open.map_version = past_.map_version;
  open.outdated = past_.is_ahead_of(map_.version);
  request.then = request.otherwise = {keys_.map(), keys_.map_written(), keys_.nodes(), identity};
  if (purpose == Purpose::kRead) return request;
  DRIFTLOCK_ASSERT(is_member() || phase_ == MemberPhase::kJoining);
  request.then = {keys_.nodes(), identity};  // the map is the old one, or this request's
  request.expected = {{keys_.map(), revisions_.map}, {identity, revisions_.identity}};
  return request;
}

CoordinatorRequest& Member::begin_read(const ClockReading& now) {
  due_.request_ns = now.tai.middle() + options_.renew_ns;
  return ask(Purpose::kRead, now);
}

void Member::renew_soon() {
  if (!std::exchange(due_.renewal, true)) wake(due_.request_ns);
}

// A peer that was stopped in order has no record. It may come back to a node that has died.
std::uint16_t Member::majority_to_record(const ClockReading& now) const {
  const auto has_died = [&](const auto& each) {
    const PeerState& peer = each.second;
    return voters().contains(each.first) && peer.record.majority != 0 &&
           now.tai.earliest > std::max(peer.record.stands_until(), peer.promised_end_ns);
  };
  const bool is_last = is_member() && voters().size() == 1 && peers_.size() == 1 &&
                       has_died(*peers_.begin()) && map_.count_of(self_.id) == kSlotCount;
  return is_last ? kLastOfTwo : std::max<std::uint16_t>(majority_of(voters()), 2);
}

CoordinatorRequest& Member::write_record(Purpose purpose, const ClockReading& now) {
  self_.majority = majority_to_record(now);
  if (self_.majority != kLastOfTwo) resumption_.expect_rival();
  lease_.extend(self_, round_trip_ns_, now);
  CoordinatorRequest& request = ask(purpose, now);
  request.expected.push_back({keys_.node(self_.id), revisions_.self});
  request.puts = {{keys_.node(self_.id), encode(as_written(self_, time_)), 0}};
  PendingRequest& open = open_.begin(request.id);
  open.lease_end_ns = self_.lease_end_tai_ns;
  open.stands_until_ns = self_.stands_until();
  open.horizon_ns = self_.horizon_tai_ns;
  due_.renewal = false;
  due_.request_ns = now.tai.middle() + options_.renew_ns;
  return request;
}

void Member::answered(const CoordinatorAnswer& answer) {
  const ClockReading now = clock_();
  check_lease(now);
  if (answer.id == 0) {
    if (phase_ != MemberPhase::kPutBack && time_.has_begun()) absorb(answer);
    return;
  }
  const std::optional<PendingRequest> asked = open_.answered(answer);
  if (!asked) return;
  wake(now.tai.middle());
  if (!answer.reached) {
    joining_.unanswered(revisions_.map == 0 && past_.map_version == 0);
    notes_.unanswered(answer.trouble);
    if (asked->purpose == Purpose::kRenew) ++counters_.renewals_failed;
    return;
  }
  notes_.answered();
  unanswered_since_ns_ = kNever;
  if (now.state != ClockState::kLost) {
    if (was_away(now)) quorum_.begin_round();
    answered_at_ns_ = now.tai.earliest;
    round_trip_ns_ = std::clamp<Nanoseconds>(
        saturating_add(now.tai.latest, -asked->begun_latest_ns), 0, options_.grace_ns);
  }
  // Promises report this version, even if the answer is discarded below.
  if (answer.succeeded) past_.map_version = std::max(past_.map_version, asked->map.version);
  if (phase_ == MemberPhase::kPutBack || phase_ == MemberPhase::kOusted) return;
  if (has_gone_back(*asked, answer)) return was_put_back();
  settle(*asked, answer, now);
  check_lease(now);
}

void Member::settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
                    const ClockReading& now) {
  DRIFTLOCK_MARK("renewed-in-an-earlier-state",
                 answer.succeeded && asked.outdated && asked.purpose == Purpose::kRenew);
  // If a newer map was known, only a restored coordinator can accept a swap of this one.
  if (answer.succeeded && asked.outdated && asked.purpose != Purpose::kRead) {
    return was_put_back();
  }
  const bool joins = asked.purpose == Purpose::kJoin;
  const bool renews = asked.purpose == Purpose::kRenew;
  if (answer.succeeded && (joins || renews)) {
    revisions_.self = std::max(revisions_.self, answer.revision);
  }
  if (answer.succeeded && joins) {
    revisions_.identity = answer.revision;
    phase_ = MemberPhase::kMember;
    past_.skips_epochs = false;
    notes_.joined();
  }
  // A watch may have reported a newer map already.
  if (answer.succeeded && asked.map.version != 0 && answer.revision > revisions_.map) {
    take_map(asked.map, answer.revision);
  }
  absorb(answer);
  if (phase_ == MemberPhase::kPutBack || phase_ == MemberPhase::kOusted) return;
  // A peer, or this node before its restart, knew a newer map than the coordinator has.
  const bool reads_map = asked.purpose == Purpose::kRead || !answer.succeeded;
  const bool knows = phase_ == MemberPhase::kJoining || phase_ == MemberPhase::kMember;
  if (reads_map && knows && !past_.restore_is_waited_out && map_.version < asked.map_version) {
    return was_put_back();
  }
  if (answer.succeeded) return applied(asked, answer.revision, now);
  if (renews) ++counters_.renewals_failed;
  if (renews || joins) due_.request_ns = kLongAgo;
}

void Member::applied(const PendingRequest& asked, std::int64_t revision, const ClockReading& now) {
  switch (asked.purpose) {
    case Purpose::kRead:
      if (phase_ != MemberPhase::kReading) return;
      due_.request_ns = kLongAgo;
      phase_ = MemberPhase::kJoining;
      return;
    case Purpose::kJoin:
      lease_.resume();
      notes_.add("joined as node " + std::to_string(self_.id) + ", " +
                 std::to_string(map_.count_of(self_.id)) + " slots");
      [[fallthrough]];
    case Purpose::kRenew:
      ++counters_.renewals;
      if (lease_.lapsed()) resumption_.renewed(confirmed_at(), options_, peers_, now);
      lease_.confirm({asked.begun_earliest_ns, asked.lease_end_ns, asked.stands_until_ns,
                      asked.horizon_ns, revision},
                     now);
      self_.confirmed_revision = lease_.written().revision;
      if (may_serve()) lease_.raise_horizon();
      return;
    case Purpose::kTakeOver:
      counters_.take_overs += asked.taken;
      return notes_.add("node " + std::to_string(asked.gone) +
                        "'s lease has ended: its slots have new owners");
    case Purpose::kYield:
      yielding_ = Yielding::kNo;
      ++counters_.yields;
      return;
    case Purpose::kLeave:
      phase_ = MemberPhase::kLeft;
      return;
    case Purpose::kRemove:
    case Purpose::kMove:
    case Purpose::kKeep:
      return;  // the read has settled it
  }
}

void Member::set_unfit(Unfit reason, bool holds) {
  unfit_[reason] = holds;
  const NodeState state = unfit_.any() ? NodeState::kDraining : NodeState::kUp;
  if (std::exchange(self_.state, state) == state) return;
  due_.renewal = true;
  due_.request_ns = kLongAgo;
}

void Member::drain(bool draining) {
  set_unfit(kIsDrained, draining);
  if (!draining) end_yield();
}

void Member::judge_clock(bool may_take_over, bool hands_over) {
  may_take_over_ = may_take_over;
  set_unfit(kClockIsOff, hands_over);
}

void Member::leave() {
  if (phase_ == MemberPhase::kMember) phase_ = MemberPhase::kLeaving;
}

void Member::remove(NodeId node) {
  removed_ = node;
  quorum_.remove(node);
}

// Not while that node has standing: it would no longer be asked for promises.
void Member::consider_removal(const ClockReading& now) {
  const auto peer = peers_.find(removed_);
  if (peer == peers_.end() || seems_alive(peer->second, now)) {
    removed_ = 0;
  } else if (map_.count_of(removed_) == 0 &&
             now.tai.earliest > peer->second.record.stands_until()) {
    CoordinatorRequest& request = ask(Purpose::kRemove, now);
    request.expected.push_back({keys_.node(removed_), peer->second.mod_revision});
    request.deletes = {keys_.node(std::exchange(removed_, 0))};
  }
}

bool Member::next_request(CoordinatorRequest& request) {
  if (!take(requests_, request)) return false;
  open_.sent(request);
  return true;
}

bool Member::next_message(PeerMessage& message) {
  return take(messages_, message);
}

}  // namespace driftlock::cluster
