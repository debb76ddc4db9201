#include "src/cluster/member/peers.hpp"

#include <algorithm>

namespace driftlock::cluster {

// Uses the estimated time, since no lease depends on the result. By its bound, a node with a bad
// clock would see no live peer to give its slots to.
bool seems_alive(const PeerState& peer, const ClockReading& now) {
  return peer.mod_revision != 0 &&
         now.estimate_ns < std::max(peer.record.lease_end_tai_ns, peer.promised_end_ns);
}

bool suits(const NodeRecord& peer, const NodeRecord& self) {
  return !peer.is_too_old() && self.shares_keys_with(peer);
}

std::vector<OwnerEndpoint> living(const Peers& peers, const NodeRecord& self, bool serves,
                                  const ClockReading& now) {
  std::vector<OwnerEndpoint> endpoints;
  endpoints.reserve(peers.size() + 1);
  const auto add = [&](const NodeRecord& record) {
    if (record.state != NodeState::kUp) return;
    for (std::uint16_t shard = 0; shard < record.shards; ++shard)
      endpoints.push_back({record.id, shard});
  };
  for (const auto& [id, peer] : peers) {
    if (seems_alive(peer, now) && suits(peer.record, self)) add(peer.record);
  }
  if (serves) add(self);
  std::sort(endpoints.begin(), endpoints.end());
  return endpoints;
}

Nanoseconds promised_by_all(const Peers& peers, Nanoseconds PeerState::*what) {
  Nanoseconds least = kNever;
  for (const auto& [id, peer] : peers) {
    if (!peer.lapsed) least = std::min(least, peer.*what);
  }
  return least;
}

Nanoseconds longest_grace(const Peers& peers, Nanoseconds own_ns) {
  Nanoseconds longest_ns = own_ns;
  for (const auto& [id, peer] : peers) longest_ns = std::max(longest_ns, peer.record.grace_ns);
  return longest_ns;
}

bool misses_a_peer(const Peers& peers, const ClockReading& now) {
  return std::any_of(peers.begin(), peers.end(), [&now](const auto& each) {
    return !each.second.heard && each.second.record.earliest_lease_end() < now.tai.earliest;
  });
}

// Records of dead nodes are ignored: all nodes may have got a new key or release at once.
const NodeRecord* find_unsuited(const Peers& peers, const NodeRecord& self,
                                const ClockReading& now) {
  const auto other = std::ranges::find_if(peers, [&](const auto& each) {
    const PeerState& peer = each.second;
    // A renewal counts from its arrival too, in case a clock is wrong.
    const Nanoseconds lives_ns =
        std::max(peer.record.lease_end_tai_ns, peer.seen_to_renew ? peer.read_at_ns : kLongAgo);
    const bool may_live =
        now.tai.earliest <= saturating_add(lives_ns, peer.record.grace_ns + kSecond);
    return peer.mod_revision != 0 && may_live && !suits(peer.record, self);
  });
  return other == peers.end() ? nullptr : &other->second.record;
}

}  // namespace driftlock::cluster
