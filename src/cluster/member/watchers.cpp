#include "src/cluster/member/watchers.hpp"

#include <algorithm>
#include <vector>

namespace driftlock::cluster {

// A node that restarts forgets its promises and takes nothing over for `grace`, so no promise may
// be longer than that.
Nanoseconds promise_lead(const Peers& peers, const MemberOptions& options) {
  constexpr Nanoseconds kLeadMaxNs = 500 * kMillisecond;
  if (!is_large(peers)) return 0;
  Nanoseconds grace_ns = options.grace_ns;
  for (const auto& [id, peer] : peers) {
    if (!peer.lapsed) grace_ns = std::min(grace_ns, peer.record.grace_ns);
  }
  return std::clamp<Nanoseconds>(grace_ns - options.ownership_ns, 0, kLeadMaxNs);
}

std::array<NodeId, 2> watchers_of(NodeId self, const Peers& peers) {
  std::vector<NodeId> ring;
  for (const auto& [id, peer] : peers) {
    if (!peer.lapsed && peer.record.state == NodeState::kUp) ring.push_back(id);
  }
  if (ring.empty()) return {};
  std::ranges::rotate(ring, std::ranges::upper_bound(ring, self));
  return {ring.front(), ring[ring.size() / 2]};
}

bool misses_a_question(const Peers& peers, const SlotMap& map, const ClockReading& now) {
  return std::ranges::any_of(peers, [&](const auto& each) {
    const PeerState& peer = each.second;
    return now.tai.latest > peer.asks_by_ns && (!peer.lapsed || map.count_of(each.first) != 0);
  });
}

// In a large cluster the order begins at the first watcher.
std::size_t rank_as_taker(NodeId self, NodeId gone, const Peers& peers, const ClockReading& now) {
  const NodeId first = is_large(peers) ? gone : 0;
  const auto place = [first](NodeId node) { return static_cast<NodeId>(node - first); };
  return static_cast<std::size_t>(std::ranges::count_if(peers, [&](const auto& each) {
    return place(each.first) < place(self) && seems_alive(each.second, now);
  }));
}

}  // namespace driftlock::cluster
