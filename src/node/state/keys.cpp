#include "src/node/state/keys.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "hw/client/key_file.hpp"
#include "src/node/config/private_file.hpp"
#include "src/node/log/log.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kClusterTickets = "cluster-tickets";

Status check_apart(const Options& options, const ClientKey& client,
                   const std::vector<SecretKey>& shared) {
  const auto is_theirs = [&client](const SecretKey& key) {
    const SecretKey bound = bind_key(key, client.service);
    return client.key == bound || std::ranges::count(client.former_keys, bound) != 0;
  };
  // Only the first key is checked; later ones are being retired.
  if (shared.empty() || !is_theirs(shared.front())) return done();
  return Error{
      "cluster.key_file: " + options.cluster.key_file + " has the key of client " + client.name +
      ", who could then speak as a node: make the cluster one of its own (docs/security.md)"};
}

// The unbound key stays valid as a former key, for programs whose key file does not name the
// service yet.
Status bind_to_service(const std::string& service, ClientKey& client) {
  if (service.empty() || client.service == service) return done();
  if (!client.service.empty()) {
    return Error{"auth.keys_file: the key of client " + client.name + " is for the service \"" +
                 client.service + "\", and auth.service is \"" + service + "\""};
  }
  for (const SecretKey& former : std::vector(client.former_keys))
    client.former_keys.push_back(bind_key(former, service));
  client.former_keys.push_back(client.key);
  client.key = bind_key(client.key, service);
  return done();
}

void save_cluster_tickets(const std::string& directory, const std::vector<ClusterKeys>& cluster) {
  std::string text;
  for (const ClusterKeys& keys : cluster)
    text += format_key(keys.ticket_key) + " " + std::to_string(keys.hash_seed) + "\n";
  const Status kept = replace_secret_file(directory, kClusterTickets, text);
  if (kept.ok()) return;
  log_line(LogLevel::kWarning, "held locks would be lost if this node left its cluster",
           {{"trouble", kept.error().message}});
}

}  // namespace

ClusterKeys derive_cluster_keys(const SecretKey& key, const SecretKey& of_file) {
  return {.between_nodes = derive_session_key(key, {}, {}, 1),
          .gossip = derive_session_key(key, {}, {}, 4),
          .ticket_key = derive_session_key(key, {}, {}, 2),
          .hash_seed = derive_session_key(of_file, {}, {}, 3).words[0],
          .kept_key = derive_key(of_file, "driftlock v1 kept locks")};
}

std::vector<SecretKey> keys_between_nodes(const std::vector<ClusterKeys>& all) {
  std::vector<SecretKey> keys(all.size());
  std::ranges::transform(all, keys.begin(), &ClusterKeys::between_nodes);
  return keys;
}

Result<std::vector<SecretKey>> load_node_keys(const std::string& path) {
  const Status is_private = check_private_file(path);
  return is_private.ok() ? load_shared_keys(path) : is_private.error();
}

Result<std::vector<ClusterKeys>> load_cluster_keys(const std::string& path) {
  Result<std::vector<SecretKey>> shared = load_node_keys(path);
  if (!shared.ok()) return Error{"cluster.key_file: " + shared.error().message};
  std::vector<ClusterKeys> all;
  for (const SecretKey& key : *shared) all.push_back(derive_cluster_keys(key, key));
  return all;
}

Status apply_auth_options(const Options& options, ClientKey& client) {
  client.encrypt = client.encrypt || options.auth.encrypt;
  return bind_to_service(options.auth.service, client);
}

Result<std::vector<ClientKey>> load_clients(const Options& options) {
  const Status is_private = check_private_file(options.auth.keys_file);
  Result<std::vector<ClientKey>> clients =
      is_private.ok() ? load_key_file(options.auth.keys_file) : is_private.error();
  if (!clients.ok()) {
    const bool is_missing = access(options.auth.keys_file.c_str(), F_OK) != 0 && errno == ENOENT;
    return Error{"auth.keys_file: " + clients.error().message +
                 (is_missing ? ". `driftlock keygen --name NAME` prints such a file" : "")};
  }
  std::vector<SecretKey> shared;
  if (options.cluster.coordinator == "etcd") {
    if (auto loaded = load_shared_keys(options.cluster.key_file); loaded.ok()) shared = *loaded;
  }
  for (ClientKey& client : *clients) {
    if (const Status apart = check_apart(options, client, shared); !apart.ok())
      return apart.error();
    if (const Status applied = apply_auth_options(options, client); !applied.ok())
      return applied.error();
  }
  return clients;
}

void choose_ticket_keys(const Life& life, const std::vector<ClusterKeys>& cluster,
                        EngineOptions& engine) {
  std::vector<FormerTicketKey> all;
  all.reserve(cluster.size() + 1);
  for (const ClusterKeys& keys : cluster) all.push_back({keys.ticket_key, keys.hash_seed});
  all.push_back({life.secrets().ticket_key, life.secrets().hash_seed});
  if (cluster.empty()) {
    std::ifstream file(life.directory() + "/" + kClusterTickets);
    std::uint64_t hash_seed = 0;
    for (std::string digits; file >> digits >> hash_seed;) {
      if (const Result<SecretKey> key = parse_key(digits); key.ok())
        all.push_back({key.value(), hash_seed});
    }
  } else {
    save_cluster_tickets(life.directory(), cluster);
  }
  engine.ticket_key = all.front().key;
  engine.locks.hash_seed = all.front().hash_seed;
  engine.former_ticket_keys.assign(all.begin() + 1, all.end());
}

}  // namespace driftlock
