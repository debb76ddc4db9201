// Locks in etcd, as its users take them: one transaction puts the key, under a lease, if nobody has
// it; another deletes it. Over gRPC, as etcd's own client speaks, and not over the JSON
// gateway, which costs a hop more.
#pragma once

#include <cstdint>

#include "src/command/nic/pairs.hpp"

namespace driftlock::bench {

// On loopback. In a batch each lock is a request of its own, all under way at once. Ends the
// program if a lock is refused.
[[nodiscard]] Pairs run_etcd_peer(std::uint16_t tcp_port, const Pressure& pressure);

}  // namespace driftlock::bench
