// Agreement: whether the nodes of a cluster have the same client keys and rules. They compare
// digests, so no secret leaves a node. Any control thread.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "src/cluster/records/slot_map.hpp"
#include "src/node/config/options.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

class Agreement {
 public:
  using Digests = std::map<std::string, std::string>;  // by option
  using Differences = std::map<cluster::NodeId, std::vector<std::string>>;

  explicit Agreement(const Options& options) : options_(options) {}

  void set_keys(std::vector<ClientKey> keys);
  [[nodiscard]] std::vector<ClientKey> keys_with_quotas() const;
  [[nodiscard]] Digests digests() const;

  // `others`: of the nodes that have answered.
  void compare(const std::map<cluster::NodeId, Digests>& others);
  // The options in which each node differed from this one at the last comparison.
  [[nodiscard]] Differences differences() const;

 private:
  const Options& options_;
  mutable std::mutex mutex_;  // guards what follows
  std::vector<ClientKey> keys_;
  mutable std::string keys_digest_;  // empty until it is needed
  Differences differences_;
};

}  // namespace driftlock
