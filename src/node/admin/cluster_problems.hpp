// What is wrong with a node's cluster, as that node sees it: a part of judge_health().
#pragma once

#include <string>
#include <vector>

#include "src/node/admin/health.hpp"

namespace driftlock {

// Adds to the problems of the node itself. The clock is not LOST.
void judge_cluster(const ClusterReport& report, const ClockReading& now, Problems& problems);

// Nothing is wrong, and no slot is still to be moved: a procedure may go on to its next step.
[[nodiscard]] bool is_settled(const ClusterReport& report, const ClockReading& now,
                              bool rebalances);

}  // namespace driftlock
