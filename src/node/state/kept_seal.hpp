// KeptSeal: encrypts the records of kept locks on their way to etcd, and decrypts them on their way
// back. Owned by the cluster thread. docs/security.md, "In etcd".
//
// Invariant: a record that cannot be decrypted fails the whole read, so its lock is not granted.
#pragma once

#include <string>
#include <vector>

#include "src/cluster/coordinator.hpp"
#include "src/node/state/keys.hpp"

namespace driftlock {

class KeptSeal {
 public:
  // `prefix`: of the records' keys in etcd. It encrypts under the first key, and decrypts under
  // any.
  KeptSeal(std::string prefix, std::vector<SecretKey> keys)
      : prefix_(std::move(prefix)), keys_(std::move(keys)) {}

  void seal(cluster::CoordinatorRequest& request) const;
  void open(cluster::CoordinatorAnswer& answer) const;

 private:
  // False if no key fits.
  [[nodiscard]] bool open(cluster::KeyValue& pair) const;

  std::string prefix_;
  std::vector<SecretKey> keys_;
};

// The keys for a KeptSeal. A record can outlive its key's line in cluster.key_file, so the state
// directory remembers the last few keys.
[[nodiscard]] std::vector<SecretKey> recall_kept_keys(const std::string& directory,
                                                      const std::vector<ClusterKeys>& in_use);

}  // namespace driftlock
