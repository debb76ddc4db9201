// EtcdSettings: what this node knows of etcd's copy of the shared settings. It makes the requests
// and takes their answers; its owner sends them, one at a time.
//
// The copy is encrypted with the cluster's key. A second key at etcd states the version of each
// entry in the clear, so that a node can tell an outdated copy under a former key from one that it
// needs.
//
// Invariant: a copy that the node cannot read is replaced only by settings that have all its
// changes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/cluster/coordinator.hpp"
#include "src/node/settings/shared_settings.hpp"

namespace driftlock {

class EtcdSettings {
 public:
  explicit EtcdSettings(const std::string& name)
      : name_(name), versions_name_(name + "_versions") {}

  // Reads the copy if it has changed.
  [[nodiscard]] cluster::CoordinatorRequest read() const;
  // Replaces the copy unless it has changed, and reads it.
  [[nodiscard]] cluster::CoordinatorRequest write(const SharedSettings& own,
                                                  const SecretKey& key) const;
  // `keys`: the cluster's, the signing one first. True if content() may have changed.
  bool take(const cluster::CoordinatorAnswer& answer, const std::vector<SecretKey>& keys);

  // An Error before the first answer, and if the copy cannot be read.
  [[nodiscard]] const Result<SharedSettings>& content() const { return content_; }
  // Whether the copy may have changes that `own` lacks and cannot get from it.
  [[nodiscard]] bool hides_changes_from(const SharedSettings& own) const;
  // Whether `own`, which has all of content(), is to be written.
  [[nodiscard]] bool is_behind(const SharedSettings& own) const;

 private:
  std::string name_;
  std::string versions_name_;
  cluster::KeyValue sealed_;
  std::optional<std::string> versions_;  // none if an earlier release wrote the copy
  std::vector<SecretKey> keys_;          // of the last answer
  Result<SharedSettings> content_ = Error{"etcd has not answered"};
  bool was_readable_ = false;  // this copy or an earlier one
};

}  // namespace driftlock
