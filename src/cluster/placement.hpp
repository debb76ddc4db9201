// Placement: which endpoint should own which slot. Pure functions of the map and of the living
// endpoints: any node computes the same.
#pragma once

#include <span>
#include <vector>

#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

struct SlotMove {
  std::uint16_t slot = 0;
  OwnerEndpoint from;
  OwnerEndpoint to;
};

// The fewest moves that give all slots to `endpoints`, with counts that differ by at most one.
// `endpoints` may be in any order, without duplicates; if it is empty, nothing moves.
[[nodiscard]] std::vector<SlotMove> balance(const SlotMap& map,
                                            std::span<const OwnerEndpoint> endpoints);

// Spreads the slots of `gone` over the survivors to even out their counts. No other slot moves,
// because each failover costs its clients a reclaim.
[[nodiscard]] std::vector<SlotMove> fail_over(const SlotMap& map, NodeId gone,
                                              std::span<const OwnerEndpoint> survivors);

// Caches the last results: a member asks at every turn, but they change only with the map.
class PlacementMemory {
 public:
  [[nodiscard]] const std::vector<SlotMove>& balancing(const SlotMap& map,
                                                       const std::vector<OwnerEndpoint>& between);
  // The nodes that own a slot, sorted and without duplicates.
  [[nodiscard]] const std::vector<NodeId>& owners(const SlotMap& map);

 private:
  std::uint64_t balanced_version_ = 0;
  std::vector<OwnerEndpoint> between_;
  std::vector<SlotMove> moves_;
  std::uint64_t owners_version_ = 0;
  std::vector<NodeId> owners_;
};

}  // namespace driftlock::cluster
