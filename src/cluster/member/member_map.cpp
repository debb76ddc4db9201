// Member: changes of the map. It takes over from a node whose lease has ended, yields, and hands
// over. Each is a swap on condition that the map is as it was known.
#include <algorithm>

#include "src/cluster/deadlines.hpp"
#include "src/cluster/member/member.hpp"

namespace driftlock::cluster {
namespace {

// Slots stand still for a round trip to the coordinator. Balancing may take this part of a lease.
constexpr Nanoseconds kBalancingPartOfTerm = 10;

std::vector<OwnerEndpoint> endpoints_of(const NodeRecord& record) {
  std::vector<OwnerEndpoint> endpoints;
  for (std::uint16_t shard = 0; shard < record.shards; ++shard) {
    endpoints.push_back({record.id, shard});
  }
  return endpoints;
}

SlotMap next_version_of(SlotMap map) {
  ++map.version;
  return map;
}

// The slots of `gone` go to the survivors without their holders.
SlotMap failed_over(const SlotMap& before, NodeId gone, const std::vector<OwnerEndpoint>& survivors,
                    const Unheard& given) {
  SlotMap map = next_version_of(before);
  NewEpochs epochs(before, given.epoch);
  for (const SlotMove& move : fail_over(before, gone, survivors)) {
    SlotEntry& slot = map.slots[move.slot];
    slot.owner = move.to;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, given.leases_until_ns);
    slot.handed_over = false;
  }
  return map;
}

}  // namespace

// An owner that has seen this node's standing asks it for promises, and knows of no horizon that
// this node has not promised. Any other owner may be vouched for without this node.
DoubtVerdict Member::judge_owner(NodeId node, const ClockReading& now) const {
  const auto found = peers_.find(node);
  const NodeRecord unknown;
  const NodeRecord& record = found == peers_.end() ? unknown : found->second.record;
  if (record.majority == kLastOfTwo && voters().contains(node)) return {.unclear = {node}};
  if (record.confirmed_revision >= lease_.standing_revision()) return {.have_lapsed = true};
  DoubtVerdict verdict =
      vouching_.judge({.since_ns = std::max(record.lease_end_tai_ns, lease_.standing_since()),
                       .grace_ns = std::max(options_.grace_ns, record.grace_ns),
                       .majority = record.majority},
                      voters(), now);
  verdict.horizon_ns =
      std::max(verdict.horizon_ns, saturating_add(record.horizon_tai_ns, record.grace_ns));
  return verdict;
}

// By its record as it was read, and by what this node has promised it.
Nanoseconds Member::stops_at(NodeId node, const ClockReading& now) const {
  const bool may = phase_ == MemberPhase::kMember && may_serve() && may_take_over_ && !retires_;
  if (!may || !lease_.has_standing(now) || !judge_owner(node, now).have_lapsed) return kNever;
  const auto found = peers_.find(node);
  const bool known = found != peers_.end();
  const Nanoseconds grace_ns =
      std::max(options_.grace_ns, known ? found->second.record.grace_ns : Nanoseconds{0});
  // By then no node relies on promises without asking this one.
  Nanoseconds from_ns = saturating_add(lease_.standing_since(), grace_ns);
  if (!known) return from_ns;
  const PeerState& peer = found->second;
  from_ns = std::max({from_ns, peer.record.lease_end_tai_ns, peer.promised_end_ns});
  return peer.mod_revision == 0 ? saturating_add(from_ns, grace_ns) : from_ns;
}

// Safety needs stops_at() alone. But a take-over costs the peer's clients a round trip to the
// coordinator, so the peer first gets as long to recover. And if this node's own lease was
// interrupted, the peer probably suffers from the same slow coordinator or host.
Nanoseconds Member::takes_over_at(NodeId node, const ClockReading& now) const {
  const auto peer = peers_.find(node);
  const Nanoseconds heard_ns = peer == peers_.end() ? kLongAgo : peer->second.heard_at_ns;
  const Nanoseconds since_ns =
      std::max(running_since_ns_, std::min(heard_ns, lease_.steady_from()));
  const Nanoseconds slowness_ns = std::max(round_trip_ns_, open_.longest_wait(now));
  return saturating_add(
      std::max(stops_at(node, now), saturating_add(since_ns, options_.ownership_ns)), slowness_ns);
}

void Member::consider_take_over(const ClockReading& now) {
  if (open_.waits_for_a_map()) return;
  const auto rank = std::ranges::count_if(peers_, [&](const auto& each) {
    return each.first < self_.id && seems_alive(each.second, now);
  });
  awaited_.clear();
  for (const NodeId id : moves_.owners(map_)) {
    if (id == self_.id) continue;
    const auto peer = peers_.find(id);
    const bool was_last = peer != peers_.end() && peer->second.record.majority == kLastOfTwo &&
                          !seems_alive(peer->second, now);
    if (was_last ||
        now.tai.earliest > saturating_add(lease_.standing_since(), 2 * options_.grace_ns)) {
      if (DoubtVerdict verdict = judge_owner(id, now); !verdict.have_lapsed)
        awaited_ = std::move(verdict.unclear);
    }
    const Nanoseconds from_ns = saturating_add(takes_over_at(id, now), rank * options_.stagger_ns);
    if (now.tai.earliest > from_ns) return begin_take_over(id, now);
    wake(saturating_add(from_ns, now.tai.half_width() + kMicrosecond));
  }
}

void Member::begin_take_over(NodeId gone, const ClockReading& now) {
  DRIFTLOCK_ASSERT(gone != self_.id && phase_ == MemberPhase::kMember);
  DRIFTLOCK_ASSERT_IN_TESTS(now.tai.earliest > stops_at(gone, now));
  std::vector<OwnerEndpoint> survivors = living(peers_, self_, may_serve(), now);
  if (survivors.empty()) survivors = endpoints_of(self_);
  const PeerState& peer = peers_[gone];
  Unheard given{past_.highest_epoch,
                std::max(peer.record.horizon_tai_ns, peer.promised_horizon_ns)};
  given.raise({0, judge_owner(gone, now).horizon_ns});
  if (!peer.heard) given.raise(resumption_.unheard());
  // It may have served again since, in a state that the coordinator has lost.
  if (peer.has_retired() && given.epoch < kEpochEnd / 2)
    given.raise({map_.highest_epoch() + kEpochsLeftOut / 4, lease_.horizon_wanted()});
  past_.highest_epoch = given.epoch;
  const SlotMap map = failed_over(map_, gone, survivors, given);
  PendingRequest& open = begin_map_change(Purpose::kTakeOver, map, now);
  requests_.back().expected.push_back({keys_.node(gone), peer.mod_revision});
  open.gone = gone;
  open.taken = map.count_of(self_.id) - map_.count_of(self_.id);
}

PendingRequest& Member::begin_map_change(Purpose purpose, const SlotMap& map,
                                         const ClockReading& now) {
  DRIFTLOCK_ASSERT(is_member());
  CoordinatorRequest& request = ask(purpose, now);
  PendingRequest& open = put_map(map, request);
  // Peers learn of the drain with the map, or they would give the slots back to balance it.
  if (self_.state == NodeState::kDraining && recorded_state_ != NodeState::kDraining) {
    request.expected.push_back({keys_.node(self_.id), revisions_.self});
    request.puts.push_back({keys_.node(self_.id), encode(as_written(self_, time_)), 0});
  }
  return open;
}

PendingRequest& Member::put_map(const SlotMap& map, CoordinatorRequest& request) {
  DRIFTLOCK_ASSERT_IN_TESTS(may_follow(map, map_));
  request.puts.push_back({keys_.map(), encode(later_by(map, time_.shift_out())), 0});
  request.puts.push_back({keys_.map_written(), std::to_string(time_.stamp().tai.earliest), 0});
  PendingRequest& open = open_.begin(request.id);
  open.map = map;
  return open;
}

// A node that yields serves nothing until the coordinator answers. So it first waits for the record
// that says that it drains.
bool Member::must_yield() const {
  return unfit_[kIsUnreached] && recorded_state_ == NodeState::kDraining &&
         phase_ == MemberPhase::kMember && yielding_ == Yielding::kNo &&
         map_.count_of(self_.id) != 0;
}

void Member::yield() {
  if (phase_ != MemberPhase::kMember || yielding_ != Yielding::kNo) return;
  if (map_.count_of(self_.id) == 0) return;
  notes_.add("clients do not reach this node, or do not hear it: its slots are given away", true);
  moves_.abandon();
  yielding_ = Yielding::kEnginesRun;
  set_unfit(kIsUnreached, true);
}

void Member::yielded() {
  if (yielding_ == Yielding::kEnginesRun) yielding_ = Yielding::kEnginesStopped;
}

void Member::begin_yield(const ClockReading& now) {
  if (yielding_ != Yielding::kEnginesStopped || open_.waits_for_a_map()) return;
  if (now.tai.latest >= lease_.end()) return;
  const std::vector<OwnerEndpoint> others = living(peers_, self_, false, now);
  if (map_.count_of(self_.id) == 0) {
    yielding_ = Yielding::kNo;
  } else if (!others.empty()) {
    DRIFTLOCK_ASSERT(serve_until() == kLongAgo);
    const Unheard given{past_.highest_epoch, horizon()};
    begin_map_change(Purpose::kYield, failed_over(map_, self_.id, others, given), now);
  } else if (open_.may_change_map()) {
    begin_map_change(Purpose::kKeep, next_version_of(map_), now);  // voids the open swaps
  } else {
    yielding_ = Yielding::kNo;  // no node can take the slots: some clients may still reach this one
    end_yield();
  }
}

void Member::consider_move(const ClockReading& now) {
  moves_.see_members(living(peers_, self_, may_serve(), now), now);
  if (!may_serve() || open_.waits_for_a_map()) return;
  if (moves_.stage() != MoveStage::kNone) return carry_on_move(now);
  if (phase_ == MemberPhase::kLeaving && map_.count_of(self_.id) == 0) {
    if (open_.waits_for(Purpose::kLeave) || open_.waits_for(Purpose::kRenew)) return;
    // Its identity stays: it keeps late requests of this incarnation from being applied.
    CoordinatorRequest& request = ask(Purpose::kLeave, now);
    request.expected.push_back({keys_.node(self_.id), revisions_.self});
    request.deletes = {keys_.node(self_.id)};
    return;
  }
  const Nanoseconds slowness_ns = std::max(round_trip_ns_, open_.longest_wait(now));
  const bool is_quick = slowness_ns <= options_.term_default_ns / kBalancingPartOfTerm;
  if (!lease_.is_in_force(now) || is_coordinator_late(now)) return;
  if (wants_kept_ && !map_.has_kept) {
    SlotMap map = next_version_of(map_);
    map.has_kept = true;
    begin_map_change(Purpose::kKeep, map, now);
    return;
  }
  if (unfit_[kIsUnreached] && recorded_state_ != NodeState::kDraining) return;  // it will yield
  std::optional<MoveOrder> order = moves_.find_due(map_, self_, is_quick, now);
  if (!order) return;
  // Moving slots stand still until the coordinator answers, so it must have answered a moment ago.
  if (now.tai.earliest > saturating_add(answered_at_ns_, options_.renew_ns)) return renew_soon();
  order->id = ++last_id_;
  moves_.begin(*std::move(order));
}

bool Member::next_owner_lives(const ClockReading& now) const {
  const auto peer = peers_.find(moves_.order().to.node);
  return peer != peers_.end() && seems_alive(peer->second, now);
}

// If the next owner has gone, a newer map in which nothing moves voids the open swap, so that the
// slots can be served again.
void Member::carry_on_move(const ClockReading& now) {
  if (moves_.stage() < MoveStage::kGiven) return;
  if (!next_owner_lives(now)) moves_.advance(MoveEvent::kGiveUp, now);
  if (moves_.stage() == MoveStage::kNone) return;
  SlotMap map = next_version_of(map_);
  if (moves_.stage() == MoveStage::kCalledOff) {
    begin_map_change(Purpose::kKeep, map, now);
    return;
  }
  moves_.advance(MoveEvent::kAsk, now);
  DRIFTLOCK_ASSERT(moving() != nullptr);
  NewEpochs epochs(map_, past_.highest_epoch);
  moves_.write_to(map, epochs, lease_.cap_horizon());
  begin_map_change(Purpose::kMove, map, now);
}

bool Member::next_move(MoveOrder& order) {
  if (moves_.stage() != MoveStage::kChosen) return false;
  moves_.advance(MoveEvent::kOffer, clock_());
  order = moves_.order();
  return true;
}

bool Member::freeze(std::uint64_t move) {
  if (moves_.stage() != MoveStage::kOffered || moves_.order().id != move) return false;
  const ClockReading now = clock_();
  const bool lives = next_owner_lives(now);
  moves_.advance(lives ? MoveEvent::kStop : MoveEvent::kGiveUp, now);
  return lives;
}

void Member::transferred(std::uint64_t move, HandOver how) {
  if (moves_.stage() != MoveStage::kStopped || moves_.order().id != move) return;
  const ClockReading now = clock_();
  moves_.give(how, now);
  wake(now.tai.middle());
}

}  // namespace driftlock::cluster
