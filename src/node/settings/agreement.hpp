// Agreement: whether the nodes of a cluster have the same client keys and rules. They compare
// digests, so no secret leaves a node. Any control thread.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "src/cluster/records/slot_map.hpp"
#include "src/node/settings/node_settings.hpp"

namespace driftlock {

class Agreement {
 public:
  using Digests = std::map<std::string, std::string>;  // by option, and kShared
  using Differences = std::map<cluster::NodeId, std::vector<std::string>>;
  static constexpr const char* kShared = "the keys and rules that operators have set";

  Agreement(const Options& options, const NodeSettings& settings)
      : options_(options), settings_(settings) {}

  [[nodiscard]] Digests digests() const;
  // Rises whenever the digests may have changed.
  [[nodiscard]] std::uint64_t version() const;
  // `others`: of the nodes that have answered.
  void compare(const std::map<cluster::NodeId, Digests>& others);
  // The options in which each node differed from this one at the last comparison.
  [[nodiscard]] Differences differences() const;

 private:
  void refresh() const;

  const Options& options_;
  const NodeSettings& settings_;
  mutable std::mutex mutex_;  // guards what follows
  // The last digests, and the settings for which they were made.
  mutable std::shared_ptr<const Tenants> digested_;
  mutable Digests digests_;
  mutable std::uint64_t version_ = 0;
  Differences differences_;
  // Since when a node's shared settings have differed. A change needs a moment to spread.
  std::map<cluster::NodeId, std::chrono::steady_clock::time_point> apart_since_;
};

}  // namespace driftlock
