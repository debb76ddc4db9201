// RunExchange: copies what the other nodes of a cluster remember of earlier runs, once a second. So
// the memory of a lock's runs survives a move, a failover and a rolling restart. A thread of its
// own.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/predictor_thread.hpp"

namespace driftlock {

// Answers another node's question of the topic kRuns.
[[nodiscard]] std::string answer_runs(const PredictorThread& predictor,
                                      const std::string& question);

class RunExchange {
 public:
  RunExchange(PredictorThread& predictor, ClusterThread& cluster);

 private:
  struct Copied {
    std::uint64_t start = 0;  // of the other node: it numbers its changes anew at each start
    std::uint64_t last_change = 0;
  };
  void run(const std::stop_token& stopping);
  void fetch();

  PredictorThread& predictor_;
  ClusterThread& cluster_;
  std::map<cluster::NodeId, Copied> copied_;
  std::mutex mutex_;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace driftlock
