// Copies what the other nodes of a cluster remember of earlier runs, once a second. So the memory
// of a lock's runs survives a move, a failover and a rolling restart.
#pragma once

#include <string>

#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/copy_loop.hpp"
#include "src/node/threads/predictor_thread.hpp"

namespace driftlock {

// Answers another node's question of the topic kRuns.
[[nodiscard]] std::string answer_runs(const PredictorThread& predictor,
                                      const std::string& question);
[[nodiscard]] CopyJob copy_runs(PredictorThread& predictor, const ClusterThread& cluster);

}  // namespace driftlock
