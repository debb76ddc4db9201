#include "src/cluster/member/moves.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "src/lock/lease_clock.hpp"

namespace driftlock::cluster {
namespace {

// The moves of the first pair of endpoints, `slots_max` at most.
MoveOrder first_order(const SlotMap& map, const std::vector<SlotMove>& moves,
                      std::size_t slots_max) {
  MoveOrder order;
  order.from = map.slots[moves.front().slot].owner;
  order.to = moves.front().to;
  for (const SlotMove& move : moves) {
    const bool same = map.slots[move.slot].owner == order.from && move.to == order.to;
    if (same && order.slots.size() < slots_max) order.slots.push_back(move.slot);
  }
  return order;
}

}  // namespace

void Moves::see_members(std::vector<OwnerEndpoint> members, const ClockReading& now) {
  if (members == members_) return;
  members_ = std::move(members);
  members_since_ns_ = now.tai.middle();
}

std::optional<MoveOrder> Moves::find_due(const SlotMap& map, const NodeRecord& self,
                                         bool may_balance, const ClockReading& now,
                                         bool must_leave) {
  // Nothing goes from one lcore of a node to another.
  const auto is_not_mine = [&](const SlotMove& move) {
    return map.slots[move.slot].owner.node != self.id || move.to.node == self.id;
  };
  std::erase_if(wanted_, is_not_mine);
  std::vector<SlotMove> moves = wanted_;
  const bool settled = now.tai.middle() - options_.rebalance_after_ns >= members_since_ns_;
  const bool balances =
      self.state == NodeState::kDraining || (options_.rebalance && may_balance && settled);
  if (moves.empty() && !members_.empty() && balances) moves = placement_.balancing(map, members_);
  std::erase_if(moves, is_not_mine);
  // A slot that is still being reclaimed goes last, if at all: its holders may not be known yet.
  const auto is_reclaimed = [&](const SlotMove& move) {
    return now.tai.earliest <= map.slots[move.slot].fresh_after_tai_ns();
  };
  const bool by_reclaim = must_leave && std::ranges::all_of(moves, is_reclaimed);
  if (!by_reclaim) std::erase_if(moves, is_reclaimed);
  if (moves.empty()) return std::nullopt;
  MoveOrder order = first_order(map, moves, options_.move_slots_max);
  order.may_be_reclaimed = by_reclaim;
  return order;
}

// Each new map voids the swaps, renewals and writes that other nodes have under way, and their
// slots may be frozen meanwhile. So those go first. Givers then begin one after the other.
bool Moves::is_turn_of(NodeId self, const SlotMap& map, Nanoseconds round_trip_ns,
                       const ClockReading& now) const {
  constexpr Nanoseconds kRoundTripsPerTurn = 3;
  constexpr std::uint64_t kTurns = 3;
  const Nanoseconds turn_ns = std::max(options_.renew_ns, kRoundTripsPerTurn * round_trip_ns);
  const auto turns = static_cast<Nanoseconds>(1 + (self + map.version) % kTurns);
  return is_due(map_since_ns_, turns * turn_ns, now);
}

void Moves::begin(MoveOrder order) {
  DRIFTLOCK_ASSERT(stage_ == MoveStage::kNone);
  DRIFTLOCK_ASSERT(!order.slots.empty() && order.from.node != order.to.node);
  order_ = std::move(order);
  stage_ = MoveStage::kChosen;
  with_locks_ = false;
}

void Moves::advance(MoveEvent event, const ClockReading& now) {
  const std::optional<MoveStage> next = after(stage_, event);
  DRIFTLOCK_ASSERT(next.has_value());
  stage_ = *next;
  if (stage_ != MoveStage::kNone) return;
  notes_.add("a hand-over to node " + std::to_string(order_.to.node) + " did not get through",
             true);
  std::erase_if(wanted_, [&](const SlotMove& each) { return each.to == order_.to; });
  members_since_ns_ = now.tai.middle();  // do not retry at once
}

void Moves::give(HandOver how, const ClockReading& now) {
  with_locks_ = how == HandOver::kWithLocks;
  advance(how == HandOver::kFailed ? MoveEvent::kGiveUp : MoveEvent::kGive, now);
}

void Moves::write_to(SlotMap& map, NewEpochs& epochs, Nanoseconds leases_until_ns) const {
  DRIFTLOCK_ASSERT(stage_ == MoveStage::kAsked);
  for (const std::uint16_t at : order_.slots) {
    SlotEntry& slot = map.slots[at];
    slot.owner = order_.to;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, leases_until_ns);
    slot.handed_over = with_locks_;
  }
}

std::size_t Moves::follow(const SlotMap& map, const ClockReading& now) {
  if (now.state != ClockState::kLost) map_since_ns_ = now.tai.latest;
  if (stage_ == MoveStage::kNone) return 0;
  const auto owned_by = [&](const OwnerEndpoint& owner) {
    return std::ranges::all_of(order_.slots,
                               [&](std::uint16_t slot) { return map.slots[slot].owner == owner; });
  };
  if (owned_by(order_.from)) {
    advance(MoveEvent::kNewerMap, now);
    return 0;
  }
  stage_ = MoveStage::kNone;
  // The operator's orders end here, because the slots may be back before find_due() runs again.
  std::erase_if(wanted_, [&](const SlotMove& each) {
    return map.slots[each.slot].owner.node != order_.from.node;
  });
  if (!owned_by(order_.to)) return 0;
  notes_.add("handed over " + std::to_string(order_.slots.size()) + " slots to node " +
             std::to_string(order_.to.node) + (with_locks_ ? ", with their holders" : ""));
  return order_.slots.size();
}

void Moves::abandon() {
  stage_ = MoveStage::kNone;
  placement_ = {};
}

}  // namespace driftlock::cluster
