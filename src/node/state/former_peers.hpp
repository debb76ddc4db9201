// The other owners of slots, as a node's state directory remembers them. A node that starts alone,
// or in another cluster, while one of them serves would grant the same locks a second time: a lost
// [cluster] section is enough. The directory also keeps the voters of cluster::EpochQuorum. Owned
// by the main thread.
#pragma once

#include <string>

#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

class FormerPeers {
 public:
  explicit FormerPeers(const Options& options);

  // An Error where this start leaves a cluster of which a node answers.
  [[nodiscard]] Status check() const;
  // As last recorded for this cluster.
  [[nodiscard]] cluster::Voters voters() const;
  void record(const ClusterReport& report);

 private:
  void record_voters(const cluster::Voters& voters);

  std::string directory_;
  std::string cluster_;  // empty: alone
  std::string recorded_;
  std::string recorded_voters_;
};

}  // namespace driftlock
