// The other nodes of the cluster, as a node's state directory remembers them. If one of them runs
// alone or in another cluster, or this node does, both would grant the same locks: a lost [cluster]
// section is enough. So the one that starts second refuses. The directory also keeps the voters of
// cluster::EpochQuorum, and the number of cluster::ServiceIdentity. Owned by the main thread.
#pragma once

#include <set>
#include <string>

#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

// Equal for the nodes of one cluster, and never 0.
[[nodiscard]] std::uint32_t service_tag(const Options& options);

class FormerPeers {
 public:
  static constexpr const char* kServiceFile = "service";

  explicit FormerPeers(const Options& options);

  // An Error if a former peer answers and is not in this node's cluster.
  [[nodiscard]] Status check();
  // As last recorded for this cluster.
  [[nodiscard]] cluster::Voters voters() const;
  [[nodiscard]] std::uint64_t service() const { return service_; }
  void record(const ClusterReport& report);

 private:
  void record_voters(const cluster::Voters& voters);

  std::string directory_;
  std::string cluster_;                                    // empty: alone
  std::set<std::pair<std::string, std::uint16_t>> peers_;  // host and port for clients
  std::string recorded_;
  std::string recorded_voters_;
  std::uint64_t service_ = 0;  // as recorded
};

}  // namespace driftlock
