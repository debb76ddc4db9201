// The keys that a node works with, from its files and options.
#pragma once

#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/lock/engine_options.hpp"
#include "src/node/config/options.hpp"
#include "src/node/state/life.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

// The cluster's secrets, one for each purpose.
struct ClusterKeys {
  SecretKey between_nodes;
  SecretKey gossip;
  SecretKey ticket_key;
  std::uint64_t hash_seed = 0;
  SecretKey kept_key{};
};
// The hash of a running lock table cannot change, and kept locks outlive a rotation. So the seed
// and `kept_key` come from the key of cluster.key_file, `of_file`.
[[nodiscard]] ClusterKeys derive_cluster_keys(const SecretKey& key, const SecretKey& of_file);
[[nodiscard]] std::vector<SecretKey> keys_between_nodes(const std::vector<ClusterKeys>& all);
// load_shared_keys() of a private file.
[[nodiscard]] Result<std::vector<SecretKey>> load_node_keys(const std::string& path);
// The first key signs; the others are also accepted (load_shared_keys()).
[[nodiscard]] Result<std::vector<ClusterKeys>> load_cluster_keys(const std::string& path);

// Applies auth.service and auth.encrypt.
[[nodiscard]] Status apply_auth_options(const Options& options, ClientKey& client);
// With auth.service and auth.encrypt applied. Refused if a client has the key of the nodes.
[[nodiscard]] Result<std::vector<ClientKey>> load_clients(const Options& options);

// Tickets are signed with the cluster's key, or else the node's own. Those from before it joined a
// cluster, or left one, are accepted too: for the latter the state directory keeps the cluster's.
void choose_ticket_keys(const Life& life, const std::vector<ClusterKeys>& cluster,
                        EngineOptions& engine);

}  // namespace driftlock
