// What a node's engines are told of the slots, its clients of their owners and its gossip of its
// peers: as its Member has it, or, where the node is alone, by the number of its lcores. Pure
// functions; called by the cluster thread, the main thread, or the simulator.
#pragma once

#include "src/cluster/member.hpp"
#include "src/gossip/peer_list.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock::cluster {

// wire::endpoint_word() of that owner; 0 = not known.
[[nodiscard]] std::uint64_t endpoint_word_of(const Member& member, const OwnerEndpoint& owner);

// Whether that is the endpoint of one of its lcores.
[[nodiscard]] bool serves_at(const NodeRecord& record, std::uint64_t endpoint_word);

// Of all slots, for one of the node's lcores; those on the move are marked so.
void fill_duties(const Member& member, Duties& duties, std::uint16_t lcore = 0);

// A node without a cluster whose lcores share the slots, by turns. No two lcores have one epoch, as
// no two nodes do: that of lcore i is `epoch` + i.
struct LoneNode {
  std::uint32_t ipv4 = 0;  // where clients send, host byte order
  std::uint16_t udp_port = 0;
  std::uint16_t lcores = 1;
  std::uint32_t epoch = 0;  // of this life; the map's version, too
  LeaseHorizon leases_before;
  Ipv6Address ipv6{};
};
void fill_duties(const LoneNode& node, Duties& duties, std::uint16_t lcore);

// Who gossips, but for this node.
[[nodiscard]] PeerList gossiping_peers(const Member& member);

}  // namespace driftlock::cluster
