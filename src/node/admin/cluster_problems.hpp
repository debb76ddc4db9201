// What is wrong with a node's cluster, as that node sees it: a part of judge_health().
#pragma once

#include <string>
#include <vector>

#include "src/node/admin/health.hpp"

namespace driftlock {

inline constexpr Nanoseconds kOwnershipMaxNs = 60 * kSecond;  // the limit of cluster.ownership_ms

// Adds to the problems of the node itself. The clock is not LOST.
void judge_cluster(const ClusterReport& report, const ClockReading& now, Problems& problems);
// Adds the waits that no failover and no lease of up to `term_max_ns` can explain.
void judge_waits(const ClusterReport& report, const ClockReading& now, Nanoseconds term_max_ns,
                 Problems& problems);

// Whether the node is this one, or has just sent a datagram. It may run without being able to
// serve.
[[nodiscard]] bool is_heard(const ClusterReport::NodeLine& node, const ClockReading& now);

// The nodes that have a vote, but no record in etcd.
[[nodiscard]] std::vector<cluster::NodeId> stopped_voters(const ClusterReport& report);

// Nothing is wrong, and no slot is still to be moved: a procedure may go on to its next step.
[[nodiscard]] bool is_settled(const ClusterReport& report, const ClockReading& now,
                              bool rebalances);

}  // namespace driftlock
