// TakeOver: when this node takes the slots of a node whose lease has ended. Owned by the Member.
//
// Invariant: the swap is asked for only after stops_at(), and on condition that neither the map nor
// that node's record has changed.
#pragma once

#include <vector>

#include "src/cluster/member/tenure.hpp"
#include "src/cluster/placement.hpp"

namespace driftlock::cluster {

// The next map, in which the slots of `gone` belong to the survivors, without their holders.
[[nodiscard]] SlotMap failed_over(const SlotMap& before, NodeId gone,
                                  const std::vector<OwnerEndpoint>& survivors,
                                  const Unheard& given);

class TakeOver {
 public:
  TakeOver(MemberContext& context, StoreView& view, StoreRequests& requests, Tenure& tenure)
      : context_(context), view_(view), requests_(requests), tenure_(tenure) {}

  // `owners`: the nodes that have slots in the map.
  void consider(const std::vector<NodeId>& owners, const ClockReading& now);
  // Once `earliest` is past it, that node serves nothing until it has read the map, and this one
  // may take over from it. kNever while this one has no standing.
  [[nodiscard]] Nanoseconds stops_at(NodeId node, const ClockReading& now) const;
  // The silent nodes that keep this one from taking over, since they may serve without etcd.
  [[nodiscard]] const std::vector<NodeId>& awaited() const { return awaited_; }
  // False while the gossip doubts this node's clock.
  void allow(bool may) { may_take_over_ = may; }
  // For a node that must end without the coordinator. It takes nothing over from now on and tells
  // its peers so, which then need its promises no longer.
  void retire() { context_.retires = true; }
  [[nodiscard]] bool retires() const { return context_.retires; }

 private:
  [[nodiscard]] DoubtVerdict judge_owner(NodeId node, const ClockReading& now) const;
  [[nodiscard]] Nanoseconds takes_over_at(NodeId node, const ClockReading& now) const;
  void begin(NodeId gone, const ClockReading& now);

  MemberContext& context_;
  StoreView& view_;
  StoreRequests& requests_;
  Tenure& tenure_;
  const MemberOptions& options_ = context_.options;
  const NodeRecord& self_ = context_.self;
  KnownPast& past_ = context_.past;
  const SlotMap& map_ = view_.map();
  Peers& peers_ = view_.peers();
  OwnershipLease& lease_ = tenure_.lease();
  bool may_take_over_ = true;
  std::vector<NodeId> awaited_;
};

}  // namespace driftlock::cluster
