// WaitWatch: while somebody waits at this node of a cluster, tells the others once a second, and
// logs the deadlocks that their lists and its own make together. A thread of its own: a large table
// takes longer to read than the cluster thread may be away.
#pragma once

#include <condition_variable>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

class WaitWatch {
 public:
  WaitWatch(const Lcores& lcores, ClusterThread& cluster, cluster::NodeId self);

 private:
  void run(const std::stop_token& stopping);
  [[nodiscard]] cluster::WaitList own_waits() const;
  void tell_of_deadlocks();

  const Lcores& lcores_;
  ClusterThread& cluster_;
  const cluster::NodeId self_;
  std::set<std::string> logged_;
  std::mutex mutex_;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace driftlock
