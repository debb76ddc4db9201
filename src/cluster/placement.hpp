// Placement: which endpoint should own which slot. Pure functions of the map and of who is there:
// any node computes the same.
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

// The fewest moves after which every endpoint owns as many slots as every other, but for one, and
// nobody else owns any. `endpoints` in any order, without repeats; empty: no moves.
[[nodiscard]] std::vector<SlotMove> balance(const SlotMap& map,
                                            std::span<const OwnerEndpoint> endpoints);

// What is lost with `gone` goes to the survivors, each getting what it is short of; nothing else
// moves, since every slot that fails over costs its clients a reclaim.
[[nodiscard]] std::vector<SlotMove> fail_over(const SlotMap& map, NodeId gone,
                                              std::span<const OwnerEndpoint> survivors);

// The last answers: a member asks at every turn, and they change with the map.
class PlacementMemory {
 public:
  [[nodiscard]] const std::vector<SlotMove>& balancing(const SlotMap& map,
                                                       const std::vector<OwnerEndpoint>& between);
  // Each node that owns a slot once, rising.
  [[nodiscard]] const std::vector<NodeId>& owners(const SlotMap& map);

 private:
  std::uint64_t balanced_version_ = 0;
  std::vector<OwnerEndpoint> between_;
  std::vector<SlotMove> moves_;
  std::uint64_t owners_version_ = 0;
  std::vector<NodeId> owners_;
};

}  // namespace driftlock::cluster
