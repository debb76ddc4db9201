// Member: its ownership lease, renewed at the coordinator, and what is answered there.
#include "src/cluster/member.hpp"

#include <algorithm>

namespace driftlock::cluster {
namespace {

constexpr Nanoseconds kIdleNs = kSecond;  // step() is wanted so often, whatever happens

}  // namespace

Member::Member(const MemberOptions& options, const Incarnation& self, Clock clock)
    : options_(options),
      keys_{options.prefix},
      clock_(std::move(clock)),
      self_(self.record),
      identity_(self.identity),
      own_leases_ns_(self.record.horizon_tai_ns),
      unknown_epoch_(self.unknown_epoch),
      unknown_leases_ns_(self.unknown_leases_ns),
      version_before_(self.map_version),
      highest_epoch_(self.epoch_seen),
      absence_{.epoch = self.epoch_seen} {
  DRIFTLOCK_ASSERT(self_.id != 0 && self_.shards != 0 && identity_.known());
  DRIFTLOCK_ASSERT(options.renew_ns > 0 && options.renew_ns < options.ownership_ns);
  self_.grace_ns = options.grace_ns;
  self_.standing_ns = std::min(options.quiet_ns, options.grace_ns / 3);
  self_.start = identity_.start;
}

void Member::step(Nanoseconds lease_end_wanted_tai_ns) {
  const ClockReading now = clock_();
  const Nanoseconds middle = now.tai.middle();
  lease_end_wanted_ns_ = lease_end_wanted_tai_ns;
  wake_at_ns_ = saturating_add(middle, kIdleNs);
  check_lapse(now);
  if (now.state == ClockState::kLost) return;  // no lease can be judged: what there is runs out
  switch (phase_) {
    case MemberPhase::kReading:
      if (!open_.waits_for(Purpose::kRead) && middle >= due_ns_) begin_read(now);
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
  // What is due and not done waits for an answer, which wakes it.
  for (const Nanoseconds due_ns : {due_ns_, ask_due_ns_}) {
    if (due_ns > middle) wake(due_ns);
  }
}

void Member::act_as_member(const ClockReading& now) {
  want_horizon(now);
  raise_horizon();
  const Nanoseconds due_ns = renewal_due(now);
  if (now.tai.middle() < due_ns) {
    wake(due_ns);
  } else if (!open_.waits_for(Purpose::kRenew)) {
    begin_renewal(now);
  }
  if (now.tai.middle() >= ask_due_ns_) ask_peers(now);
  if (yielding_) begin_yield(now);
  consider_take_over(now);
  consider_move(now);
  consider_removal(now);
}

// Until the next renewal is confirmed no more can be promised than what is published now.
void Member::want_horizon(const ClockReading& now) {
  const Nanoseconds default_end = saturating_add(now.tai.latest, options_.term_default_ns);
  const Nanoseconds wanted_ns =
      saturating_add(std::max(lease_end_wanted_ns_, default_end), 2 * options_.renew_ns);
  horizon_wanted_ns_ = std::max(horizon_wanted_ns_, std::min(horizon_cap_ns_, wanted_ns));
}

// What was in force once stays so: who promised it then keeps to it, and who was not asked then
// does not take over before it has heard more.
void Member::raise_horizon() {
  if (written_horizon_ns_ == kLongAgo || lapsed_ || yielding_) return;
  const Nanoseconds promised =
      std::min({promised_by_all(peers_, &PeerState::got_horizon_ns), horizon_wanted_ns_,
                saturating_add(written_horizon_ns_, options_.grace_ns)});
  horizon_ns_ =
      std::max(horizon_ns_, std::min(horizon_cap_ns_, std::max(written_horizon_ns_, promised)));
}

Nanoseconds Member::carried_until() const {
  return std::min(promised_by_all(peers_, &PeerState::got_end_ns),
                  saturating_add(confirmed_at_ns_, options_.grace_ns));
}

Nanoseconds Member::serve_until() const {
  const bool in = phase_ == MemberPhase::kMember || phase_ == MemberPhase::kLeaving ||
                  phase_ == MemberPhase::kPutBack;
  const bool may = in && !lapsed_ && !yielding_;
  return may ? lease_end() : kLongAgo;
}

void Member::check_lapse(const ClockReading& now) {
  if (lapsed_ || now.tai.latest < lease_end()) return;
  lapsed_ = true;
  ++counters_.lapses;
  listens_until_ns_ = kNever;
  absence_ = {confirmed_at_ns_, highest_epoch_};
  asked_.clear();
  for (auto& [id, peer] : peers_) peer.got_end_ns = peer.got_horizon_ns = kLongAgo;
  if (map_.count_of(self_.id) != 0) {
    notes_.add("the ownership lease has ended and is not renewed: nothing is served until it is",
               true);
  }
}

// Whatever is written is bound to the map as it is known, and to nobody's having joined under this
// id since: so what a node asked for before it was replaced comes to nothing.
CoordinatorRequest& Member::ask(Purpose purpose, const ClockReading& now) {
  CoordinatorRequest& request = requests_.emplace_back();
  request.id = ++last_id_;
  PendingRequest& open = open_.begin(request.id);
  open.purpose = purpose;
  open.begun_earliest_ns = now.tai.earliest;
  open.begun_latest_ns = now.tai.latest;
  open.revision = revision_;
  open.known = {{keys_.map(), map_revision_},
                {keys_.node(self_.id), self_revision_},
                {keys_.identity(self_.id), identity_revision_}};
  for (const auto& [id, peer] : peers_) open.known.push_back({keys_.node(id), peer.mod_revision});
  open.map_version = version_before_;
  open.outdated = version_before_ > map_.version && !has_waited_;
  const std::string identity = keys_.identity(self_.id);
  request.then = request.otherwise = {keys_.map(), keys_.nodes(), identity};
  if (purpose == Purpose::kRead) return request;
  request.then.erase(request.then.begin());  // the map is what it was, or what this makes it
  request.expected = {{keys_.map(), map_revision_}, {identity, identity_revision_}};
  return request;
}

void Member::begin_read(const ClockReading& now) {
  ask(Purpose::kRead, now);
  due_ns_ = now.tai.middle() + options_.renew_ns;
}

// Put off for as long as the peers' answers are on time, and the record says all that they cannot.
Nanoseconds Member::renewal_due(const ClockReading& now) const {
  const bool has_news =
      self_.state != written_state_ || self_.lease_end_tai_ns != written_end_ns_ ||
      horizon_wanted_ns_ > saturating_add(written_horizon_ns_, options_.grace_ns / 2);
  if (lapsed_ || yielding_ || has_news || renews_soon_) return due_ns_;
  const Nanoseconds patience_ns =
      options_.renew_ns + (options_.ownership_ns - options_.renew_ns) / 6;
  const Nanoseconds end_ns =
      std::min(saturating_add(carried_until(), patience_ns), self_.stands_until());
  return std::max(due_ns_, saturating_add(end_ns, -options_.ownership_ns - now.tai.half_width()));
}

void Member::renew_soon() {
  if (!std::exchange(renews_soon_, true)) wake(due_ns_);
}

void Member::begin_renewal(const ClockReading& now) {
  renews_soon_ = false;
  self_.lease_end_tai_ns =
      std::max(self_.lease_end_tai_ns, saturating_add(now.tai.latest, options_.ownership_ns));
  self_.horizon_tai_ns = std::max(self_.horizon_tai_ns, horizon_wanted_ns_);
  written_state_ = self_.state;
  CoordinatorRequest& request = ask(Purpose::kRenew, now);
  request.expected.push_back({keys_.node(self_.id), self_revision_});
  request.puts = {{keys_.node(self_.id), encode(self_), 0}};
  PendingRequest& open = open_.begin(request.id);
  open.lease_end_ns = self_.lease_end_tai_ns;
  open.horizon_ns = self_.horizon_tai_ns;
  due_ns_ = now.tai.middle() + options_.renew_ns;
}

void Member::answered(const CoordinatorAnswer& answer) {
  const ClockReading now = clock_();
  check_lapse(now);
  if (answer.id == 0) {
    if (phase_ != MemberPhase::kPutBack) absorb(answer);
    return;
  }
  const std::optional<PendingRequest> asked = open_.answered(answer);
  if (!asked) return;
  wake(now.tai.middle());
  if (!answer.reached) {
    was_unanswered_ = true;
    if (map_revision_ == 0 && highest_epoch_ == 0) read_at_ns_ = kNever;  // see joins_after()
    if (trouble_.empty()) notes_.add("the coordinator does not answer: " + answer.trouble, true);
    trouble_ = answer.trouble.empty() ? "no answer" : answer.trouble;
    if (asked->purpose == Purpose::kRenew) ++counters_.renewals_failed;
    return;
  }
  if (!trouble_.empty()) notes_.add("the coordinator answers again");
  trouble_.clear();
  if (phase_ == MemberPhase::kPutBack || phase_ == MemberPhase::kOusted) return;
  if (has_gone_back(*asked, answer)) return was_put_back();
  settle(*asked, answer, now);
}

void Member::settle(const PendingRequest& asked, const CoordinatorAnswer& answer,
                    const ClockReading& now) {
  // Where a newer map was known, what is bound to this one can only be applied in an earlier state.
  if (answer.succeeded && asked.outdated && asked.purpose != Purpose::kRead) {
    return was_put_back();
  }
  const bool joins = asked.purpose == Purpose::kJoin;
  // A renewal is bound to the map as it was known: anything newer that is read counts afterwards.
  if (answer.succeeded && (joins || asked.purpose == Purpose::kRenew)) {
    self_revision_ = std::max(self_revision_, answer.revision);
  }
  if (answer.succeeded && joins) {
    identity_revision_ = answer.revision;
    phase_ = MemberPhase::kMember;
    notes_.joined();
  }
  // A watch may have told of a newer one already: the answer to an older swap is no step back.
  if (answer.succeeded && asked.map.version != 0 && answer.revision > map_revision_) {
    take_map(asked.map, answer.revision);
  }
  absorb(answer);
  if (phase_ == MemberPhase::kPutBack || phase_ == MemberPhase::kOusted) return;
  // A newer map than there is was known, to others or to this node before it was restarted.
  const bool reads_map = asked.purpose == Purpose::kRead || !answer.succeeded;
  const bool knows = phase_ == MemberPhase::kJoining || phase_ == MemberPhase::kMember;
  if (reads_map && knows && !has_waited_ && map_.version < asked.map_version) {
    return was_put_back();
  }
  if (!answer.succeeded) {
    if (asked.purpose == Purpose::kRenew) ++counters_.renewals_failed;
    if (asked.purpose == Purpose::kRenew || joins) due_ns_ = kLongAgo;
    return;
  }
  applied(asked, now);
}

void Member::applied(const PendingRequest& asked, const ClockReading& now) {
  switch (asked.purpose) {
    case Purpose::kRead:
      if (phase_ == MemberPhase::kReading) due_ns_ = kLongAgo;
      if (phase_ == MemberPhase::kReading) phase_ = MemberPhase::kJoining;
      return;
    case Purpose::kJoin:
      confirm(asked, now);
      return notes_.add("joined as node " + std::to_string(self_.id) + ", " +
                        std::to_string(map_.count_of(self_.id)) + " slots");
    case Purpose::kRenew:
      return confirm(asked, now);
    case Purpose::kTakeOver:
      counters_.take_overs += asked.taken;
      return notes_.add("node " + std::to_string(asked.gone) +
                        "'s lease has ended: its slots have new owners");
    case Purpose::kYield:
      yielding_ = false;
      ++counters_.yields;
      return;
    case Purpose::kLeave:
      phase_ = MemberPhase::kLeft;
      return;
    case Purpose::kRemove:
    case Purpose::kMove:
    case Purpose::kKeep:
      return;  // what was read says it all
  }
}

void Member::confirm(const PendingRequest& asked, const ClockReading& now) {
  ++counters_.renewals;
  if (now.tai.latest >= saturating_add(written_end_ns_, self_.standing_ns)) {
    continuous_since_ns_ = now.tai.latest;
    joined_revision_ = self_revision_;
  }
  if (lapsed_ && (asked.purpose == Purpose::kJoin || may_resume(now))) {
    lapsed_ = false;
    if (counters_.lapses != 0) notes_.add("the ownership lease is renewed again");
  }
  written_end_ns_ = std::max(written_end_ns_, asked.lease_end_ns);
  written_horizon_ns_ = std::max(written_horizon_ns_, asked.horizon_ns);
  confirmed_at_ns_ = std::max(confirmed_at_ns_, asked.begun_earliest_ns);
  self_.confirmed_revision = self_revision_;
  raise_horizon();
  for (auto& [id, peer] : peers_) {
    peer.lapsed = asked.begun_earliest_ns > peer.record.stands_until();
  }
}

void Member::look_at_state() {
  self_.state = drained_ || doubted_ || unreached_ ? NodeState::kDraining : NodeState::kUp;
  due_ns_ = kLongAgo;
}

void Member::leave() {
  if (phase_ == MemberPhase::kMember) phase_ = MemberPhase::kLeaving;
}

// Not while it has standing: it would no longer be asked for promises.
void Member::consider_removal(const ClockReading& now) {
  const auto peer = peers_.find(removed_);
  if (peer == peers_.end() || seems_alive(peer->second, now) || map_.count_of(removed_) != 0) {
    removed_ = 0;
  } else if (now.tai.earliest > peer->second.record.stands_until()) {
    CoordinatorRequest& request = ask(Purpose::kRemove, now);
    request.expected.push_back({keys_.node(removed_), peer->second.mod_revision});
    request.deletes = {keys_.node(std::exchange(removed_, 0))};
  }
}

namespace {

template <typename T>
bool take(std::deque<T>& from, T& to) {
  if (from.empty()) return false;
  to = std::move(from.front());
  from.pop_front();
  return true;
}

}  // namespace

bool Member::next_request(CoordinatorRequest& request) {
  if (!take(requests_, request)) return false;
  open_.sent(request);
  return true;
}

bool Member::next_message(PeerMessage& message) {
  return take(messages_, message);
}

bool Member::next_move(MoveOrder& order) {
  if (stage_ != MoveStage::kChosen) return false;
  advance_move(MoveEvent::kOffer);
  order = move_;
  return true;
}

}  // namespace driftlock::cluster
