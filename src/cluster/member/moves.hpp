// Moves: which of this node's slots go to which living node next, and how far the hand-over has
// come (move_stage.hpp). One at a time. Owned by the SlotGiver, which swaps the map.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/move_stage.hpp"
#include "src/cluster/notes.hpp"
#include "src/cluster/placement.hpp"

namespace driftlock::cluster {

// A hand-over to be carried out. When `to` is ready, SlotGiver::freeze() makes the engine of `from`
// stop serving these slots and give their holders away. SlotGiver::transferred() tells the end.
struct MoveOrder {
  std::uint64_t id = 0;
  OwnerEndpoint from;
  OwnerEndpoint to;
  std::vector<std::uint16_t> slots;
  bool may_be_reclaimed = false;  // so the list of holders may be incomplete
};

// How a hand-over has ended. If the locks could not be sent, their holders reclaim them, and
// nothing fresh is granted before the leases of the old owner are over.
enum class HandOver : std::uint8_t { kFailed, kByReclaim, kWithLocks };

class Moves {
 public:
  Moves(const MemberOptions& options, Notes& notes) : options_(options), notes_(notes) {}

  [[nodiscard]] MoveStage stage() const { return stage_; }
  [[nodiscard]] const MoveOrder& order() const { return order_; }
  [[nodiscard]] const std::vector<NodeId>& owners(const SlotMap& map) {
    return placement_.owners(map);
  }

  // An operator's order begins at once, as a drain does. Its later hand-overs take turns.
  void want(std::uint16_t slot, OwnerEndpoint to) {
    wanted_.push_back({slot, {}, to});
    map_since_ns_ = kLongAgo;
  }
  // The endpoints that can take slots.
  void see_members(std::vector<OwnerEndpoint> members, const ClockReading& now);
  // The next hand-over, without an id, if one is due. A drain and a move by hand do not depend on
  // `may_balance`.
  // `must_leave`: this node cannot extend leases, so even slots with unknown holders go.
  [[nodiscard]] std::optional<MoveOrder> find_due(const SlotMap& map, const NodeRecord& self,
                                                  bool may_balance, const ClockReading& now,
                                                  bool must_leave = false);
  // Whether the map has been still for long enough that `self` may begin a hand-over.
  [[nodiscard]] bool is_turn_of(NodeId self, const SlotMap& map, Nanoseconds round_trip_ns,
                                const ClockReading& now) const;
  void begin(MoveOrder order);
  // Leaves the other slots of a hand-over that is only chosen yet to later ones.
  void limit_order(std::size_t slots_max) {
    DRIFTLOCK_ASSERT(stage_ == MoveStage::kChosen && slots_max != 0);
    order_.slots.resize(std::min(order_.slots.size(), slots_max));
  }
  void advance(MoveEvent event, const ClockReading& now);
  void give(HandOver how, const ClockReading& now);
  // Assigns the order's slots to their next owner in `map`.
  void write_to(SlotMap& map, NewEpochs& epochs, Nanoseconds leases_until_ns) const;
  // Returns how many slots the newer map has handed over.
  [[nodiscard]] std::size_t follow(const SlotMap& map, const ClockReading& now);
  // Call only if the node serves nothing until it knows a newer map.
  void abandon();

 private:
  const MemberOptions& options_;
  Notes& notes_;
  MoveStage stage_ = MoveStage::kNone;
  MoveOrder order_;
  bool with_locks_ = false;
  std::vector<SlotMove> wanted_;  // moves requested by an operator
  std::vector<OwnerEndpoint> members_;
  Nanoseconds members_since_ns_ = kLongAgo;
  Nanoseconds map_since_ns_ = kLongAgo;
  PlacementMemory placement_;
};

}  // namespace driftlock::cluster
