// What is wrong with a node's cluster, as that node sees it, for `driftlock cluster` and `doctor`.
#pragma once

#include <string>
#include <vector>

#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

struct ClusterProblem {
  bool stops_locks = false;  // now, or within seconds
  std::string text;
};
[[nodiscard]] std::vector<ClusterProblem> problems_of(const ClusterReport& report,
                                                      const ClockReading& now);

// Nothing is wrong, and no slot is still to be moved: a procedure may go on to its next step.
[[nodiscard]] bool is_settled(const ClusterReport& report, const ClockReading& now,
                              bool rebalances);

}  // namespace driftlock
