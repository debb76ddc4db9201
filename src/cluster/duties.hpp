// Derives the engines' duties, the clients' map and the gossip's peer list from the Member or, on a
// single node, from the number of lcores. Pure functions; called by the cluster thread, the main
// thread, or the simulator.
#pragma once

#include "src/cluster/member/member.hpp"
#include "src/gossip/peer_list.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock::cluster {

// wire::endpoint_word() of that owner; 0 = not known.
[[nodiscard]] std::uint64_t endpoint_word_of(const Member& member, const OwnerEndpoint& owner);

// Whether `endpoint_word` names one of that node's lcores.
[[nodiscard]] bool serves_at(const NodeRecord& record, std::uint64_t endpoint_word);

// Fills in one lcore's duty for every slot, and marks the moving slots.
void fill_duties(const Member& member, Duties& duties, std::uint16_t lcore = 0);

// A node without a cluster; its lcores share the slots round-robin. Like nodes, lcores have
// distinct epochs: lcore i has `epoch` + i.
struct LoneNode {
  std::uint32_t ipv4 = 0;  // where clients send, host byte order
  std::uint16_t udp_port = 0;
  std::uint16_t lcores = 1;
  std::uint32_t epoch = 0;  // of this incarnation; the map's version, too
  LeaseHorizon leases_before;
  Ipv6Address ipv6{};
  bool has_kept = false;  // see SlotDuty::awaits_kept
};
void fill_duties(const LoneNode& node, Duties& duties, std::uint16_t lcore);

// The other nodes that gossip.
[[nodiscard]] PeerList gossiping_peers(const Member& member);

}  // namespace driftlock::cluster
