// Derives the engines' duties, the clients' map and the gossip's peer list from the Member. Pure
// functions.
#pragma once

#include "src/cluster/member/member.hpp"
#include "src/gossip/peer_list.hpp"
#include "src/lock/failover/ownership.hpp"

namespace driftlock::cluster {

// wire::endpoint_word() of that owner; 0 = not known.
[[nodiscard]] std::uint64_t endpoint_word_of(const Member& member, const OwnerEndpoint& owner);

// Whether `endpoint_word` names one of that node's lcores.
[[nodiscard]] bool serves_at(const NodeRecord& record, std::uint64_t endpoint_word);

// Fills in one lcore's duty for every slot, and marks the moving slots.
void fill_duties(const Member& member, Duties& duties, std::uint16_t lcore = 0);

// The other nodes that gossip.
[[nodiscard]] PeerList gossiping_peers(const Member& member);

}  // namespace driftlock::cluster
