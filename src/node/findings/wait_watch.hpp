// WaitWatch: while somebody waits at this node of a cluster, tells the others once a second, and
// logs the deadlocks that their lists and its own make together. A CopyJob's turn: a large table
// takes longer to read than the cluster thread may be away.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

class WaitWatch {
 public:
  WaitWatch(const Lcores& lcores, ClusterThread& cluster, cluster::NodeId self)
      : lcores_(lcores), cluster_(cluster), self_(self) {}

  // Asks nothing, because each node sends its list unasked.
  std::vector<PeerDesk::Errand> operator()();

 private:
  [[nodiscard]] cluster::WaitList own_waits() const;
  void tell_of_deadlocks();

  const Lcores& lcores_;
  ClusterThread& cluster_;
  const cluster::NodeId self_;
  std::set<std::string> logged_;
};

}  // namespace driftlock
