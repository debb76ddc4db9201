// Watchers: in a large cluster, a node asks only two peers for a short promise in every round. The
// other peers promise further ahead, and are asked again when that lead is used up. So the traffic
// of an idle node hardly grows with the cluster. Pure functions of what a member knows.
//
// No rule of ownership depends on this file: each peer keeps whatever promise it has given. It only
// decides who can take over first. A watcher can at once, and any other peer one lead later.
#pragma once

#include <array>
#include <cstddef>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/peers.hpp"

namespace driftlock::cluster {

// In a smaller cluster all peers are watchers: that costs little, and a node is more likely to fail
// together with any two others.
inline constexpr std::size_t kLargeFromNodes = 8;

[[nodiscard]] inline bool is_large(const Peers& peers) {
  return peers.size() + 1 >= kLargeFromNodes;
}
// By how much a promise of a peer that is no watcher is longer; 0 in a small cluster.
[[nodiscard]] Nanoseconds promise_lead(const Peers& peers, const MemberOptions& options);
// The next serving peer by id, and the one halfway around, since neighbours may share a rack. An
// entry is 0 if there is no such peer.
[[nodiscard]] std::array<NodeId, 2> watchers_of(NodeId self, const Peers& peers);
// Whether a peer's next question is overdue, and that peer may still own slots or take any over.
[[nodiscard]] bool misses_a_question(const Peers& peers, const SlotMap& map,
                                     const ClockReading& now);
// The number of live peers that should try to take over from `gone` before this node does.
[[nodiscard]] std::size_t rank_as_taker(NodeId self, NodeId gone, const Peers& peers,
                                        const ClockReading& now);

}  // namespace driftlock::cluster
