#include "src/cluster/member/slot_giver.hpp"

#include <algorithm>

namespace driftlock::cluster {
namespace {

// Slots stand still for a round trip to the coordinator. Balancing may take this part of a lease.
constexpr Nanoseconds kBalancingPartOfTerm = 10;

SlotMap next_version_of(SlotMap map) {
  ++map.version;
  return map;
}

}  // namespace

void SlotGiver::set_unfit(Unfit reason, bool holds) {
  unfit_[reason] = holds;
  const NodeState state = unfit_.any() ? NodeState::kDraining : NodeState::kUp;
  if (std::exchange(self_.state, state) == state) return;
  context_.due.renewal = true;
  context_.due.request_ns = kLongAgo;
}

void SlotGiver::drain(bool draining) {
  set_unfit(kIsDrained, draining);
  if (!draining) end_yield();
}

// A node that yields serves nothing until the coordinator answers. So it first waits for the record
// that says that it drains.
bool SlotGiver::must_yield() const {
  return unfit_[kIsUnreached] && view_.recorded_state() == NodeState::kDraining &&
         context_.phase == MemberPhase::kMember && context_.yielding == Yielding::kNo &&
         map_.count_of(self_.id) != 0;
}

void SlotGiver::yield() {
  if (context_.phase != MemberPhase::kMember || context_.yielding != Yielding::kNo) return;
  if (map_.count_of(self_.id) == 0) return;
  context_.notes.add("clients do not reach this node, or do not hear it: its slots are given away",
                     true);
  moves_.abandon();
  context_.yielding = Yielding::kEnginesRun;
  set_unfit(kIsUnreached, true);
}

void SlotGiver::yielded() {
  if (context_.yielding == Yielding::kEnginesRun) context_.yielding = Yielding::kEnginesStopped;
}

void SlotGiver::begin_yield(const ClockReading& now) {
  if (context_.yielding != Yielding::kEnginesStopped || open_.waits_for_a_map()) return;
  if (now.tai.latest >= lease_.end()) return;
  const std::vector<OwnerEndpoint> others = living(peers_, self_, false, now);
  if (map_.count_of(self_.id) == 0) {
    context_.yielding = Yielding::kNo;
  } else if (!others.empty()) {
    DRIFTLOCK_ASSERT(tenure_.serve_until() == kLongAgo);
    const Unheard given{context_.past.highest_epoch, lease_.horizon()};
    requests_.begin_map_change(Purpose::kYield, failed_over(map_, self_.id, others, given), now);
  } else if (open_.may_change_map()) {
    requests_.begin_map_change(Purpose::kKeep, next_version_of(map_), now);  // voids the open swaps
  } else {
    context_.yielding =
        Yielding::kNo;  // no node can take the slots: some clients may still reach this one
    end_yield();
  }
}

void SlotGiver::consider_move(const ClockReading& now) {
  moves_.see_members(living(peers_, self_, tenure_.may_serve(), now), now);
  if (!tenure_.may_serve() || open_.waits_for_a_map()) return;
  if (moves_.stage() != MoveStage::kNone) return carry_on_move(now);
  if (context_.phase == MemberPhase::kLeaving && map_.count_of(self_.id) == 0) {
    if (open_.waits_for(Purpose::kLeave) || open_.waits_for(Purpose::kRenew)) return;
    // Its identity stays: it keeps late requests of this incarnation from being applied.
    CoordinatorRequest& request = requests_.ask(Purpose::kLeave, now);
    request.expected.push_back({context_.keys.node(self_.id), view_.revisions().self});
    request.deletes = {context_.keys.node(self_.id)};
    return;
  }
  const Nanoseconds slowness_ns = requests_.slowness(now);
  const bool is_quick = slowness_ns <= options_.term_default_ns / kBalancingPartOfTerm;
  if (!lease_.is_in_force(now) || requests_.is_late(now)) return;
  if (must_mark_map()) {
    SlotMap map = next_version_of(map_);
    map.has_kept = true;
    map.is_sealed = wants_sealed_;
    requests_.begin_map_change(Purpose::kKeep, map, now);
    return;
  }
  if (unfit_[kIsUnreached] && view_.recorded_state() != NodeState::kDraining)
    return;  // it will yield
  if (self_.state == NodeState::kUp && !moves_.is_turn_of(self_.id, map_, slowness_ns, now)) return;
  std::optional<MoveOrder> order =
      moves_.find_due(map_, self_, is_quick, now, unfit_[kDiskIsBehind]);
  if (!order) return;
  // Moving slots stand still until the coordinator answers, so it must have answered a moment ago.
  if (now.tai.earliest > saturating_add(requests_.answered_at(), options_.renew_ns))
    return tenure_.renew_soon();
  order->id = requests_.new_id();
  moves_.begin(*std::move(order));
}

bool SlotGiver::next_owner_lives(const ClockReading& now) const {
  const auto peer = peers_.find(moves_.order().to.node);
  return peer != peers_.end() && seems_alive(peer->second, now);
}

// If the next owner has gone, a newer map in which nothing moves voids the open swap, so that the
// slots can be served again.
void SlotGiver::carry_on_move(const ClockReading& now) {
  if (moves_.stage() < MoveStage::kGiven) return;
  if (!next_owner_lives(now)) moves_.advance(MoveEvent::kGiveUp, now);
  if (moves_.stage() == MoveStage::kNone) return;
  SlotMap map = next_version_of(map_);
  if (moves_.stage() == MoveStage::kCalledOff) {
    requests_.begin_map_change(Purpose::kKeep, map, now);
    return;
  }
  moves_.advance(MoveEvent::kAsk, now);
  DRIFTLOCK_ASSERT(moving() != nullptr);
  NewEpochs epochs(map_, context_.past.highest_epoch);
  moves_.write_to(map, epochs, lease_.cap_horizon());
  requests_.begin_map_change(Purpose::kMove, map, now);
}

bool SlotGiver::next_move(MoveOrder& order) {
  if (moves_.stage() != MoveStage::kChosen) return false;
  moves_.advance(MoveEvent::kOffer, context_.now());
  order = moves_.order();
  return true;
}

bool SlotGiver::freeze(std::uint64_t move) {
  if (moves_.stage() != MoveStage::kOffered || moves_.order().id != move) return false;
  const ClockReading now = context_.now();
  const bool lives = next_owner_lives(now);
  moves_.advance(lives ? MoveEvent::kStop : MoveEvent::kGiveUp, now);
  return lives;
}

void SlotGiver::transferred(std::uint64_t move, HandOver how) {
  if (moves_.stage() != MoveStage::kStopped || moves_.order().id != move) return;
  const ClockReading now = context_.now();
  moves_.give(how, now);
  context_.wake(now.tai.middle());
}

}  // namespace driftlock::cluster
