// SlotGiver: how this node gives slots away: by a hand-over with their holders, or all at once by a
// yield. Owned by the Member.
//
// Invariant: slots are not served from before a swap that gives them away is asked for, until a
// newer map is known.
#pragma once

#include <bitset>

#include "src/cluster/member/moves.hpp"
#include "src/cluster/member/take_over.hpp"

namespace driftlock::cluster {

class SlotGiver {
 public:
  SlotGiver(MemberContext& context, StoreView& view, StoreRequests& requests, Tenure& tenure)
      : context_(context),
        view_(view),
        requests_(requests),
        tenure_(tenure),
        moves_(options_, context.notes) {}

  void consider_move(const ClockReading& now);
  void begin_yield(const ClockReading& now);
  [[nodiscard]] Moves& moves() { return moves_; }
  // The slots that the engines must not serve, although the map gives them to this node.
  [[nodiscard]] const MoveOrder* moving() const {
    return stands_still(moves_.stage()) ? &moves_.order() : nullptr;
  }
  [[nodiscard]] bool next_move(MoveOrder& order);
  // False if the next owner has gone meanwhile: the hand-over is off.
  bool freeze(std::uint64_t move);
  void transferred(std::uint64_t move, HandOver how);
  // While they are wanted, the member tries to write a map with SlotMap::has_kept and is_sealed.
  void want_kept(bool is_wanted, bool is_sealed = false) {
    const bool was_due = must_mark_map();
    wants_kept_ = is_wanted;
    wants_sealed_ = is_sealed;
    if (!was_due && must_mark_map()) context_.wake(context_.now().tai.middle());
  }

  // The operator's order. To undrain ends a yield, too.
  void drain(bool draining);
  // While the gossip finds its clock wrong, the node hands its slots over and takes none.
  void judge_clock(bool is_off) { set_unfit(kClockIsOff, is_off); }
  // While its disk is behind, the node hands its slots over and takes none.
  void judge_disk(bool is_behind) { set_unfit(kDiskIsBehind, is_behind); }
  void want_move(std::uint16_t slot, OwnerEndpoint to) { moves_.want(slot, to); }
  // Clients cannot use this node. must_yield() follows once the coordinator has recorded that.
  void want_yield() { set_unfit(kIsUnreached, true); }
  [[nodiscard]] bool must_yield() const;
  // Gives all slots away at once, without their holders. The engines
  // must have stopped (serve_until() is in the past from now on) before yielded() is called.
  void yield();
  void yielded();
  void end_yield() { set_unfit(kIsUnreached, false); }

 private:
  // Reasons to give all slots away.
  enum Unfit : std::uint8_t { kIsDrained, kClockIsOff, kDiskIsBehind, kIsUnreached, kUnfitCount };

  [[nodiscard]] bool must_mark_map() const {
    return map_.has_kept ? wants_sealed_ && !map_.is_sealed : wants_kept_;
  }
  void set_unfit(Unfit reason, bool holds);
  void carry_on_move(const ClockReading& now);
  [[nodiscard]] bool next_owner_lives(const ClockReading& now) const;

  MemberContext& context_;
  StoreView& view_;
  StoreRequests& requests_;
  Tenure& tenure_;
  const MemberOptions& options_ = context_.options;
  NodeRecord& self_ = context_.self;
  const SlotMap& map_ = view_.map();
  Peers& peers_ = view_.peers();
  OwnershipLease& lease_ = tenure_.lease();
  const PendingRequests& open_ = requests_.pending();
  Moves moves_;
  std::bitset<kUnfitCount> unfit_;
  bool wants_kept_ = false;
  bool wants_sealed_ = false;
};

}  // namespace driftlock::cluster
