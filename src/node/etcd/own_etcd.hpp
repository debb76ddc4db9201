// OwnEtcd: the names, addresses and files of an etcd whose members run beside the nodes.
// `driftlock cluster etcd` runs one member. A plain value.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/node/config/options.hpp"
#include "src/node/etcd/http_client.hpp"

namespace driftlock {

class OwnEtcd {
 public:
  // More members make every write slower. Further nodes are only clients.
  static constexpr std::size_t kMembersMax = 5;

  explicit OwnEtcd(Options::Cluster options) : options_(std::move(options)) {}

  [[nodiscard]] bool is_used() const { return !options_.etcd_authority_file.empty(); }
  [[nodiscard]] static std::string name_of(std::int64_t node_id) {
    return "node" + std::to_string(node_id);
  }
  [[nodiscard]] std::string name() const { return name_of(options_.node_id); }
  [[nodiscard]] std::string client_url() const { return url(options_.etcd_port); }
  [[nodiscard]] std::string peer_url() const { return url(options_.etcd_port + 1); }
  [[nodiscard]] Nanoseconds timeout_ns() const { return options_.etcd_timeout_ms * kMillisecond; }
  [[nodiscard]] std::int64_t election_ms() const { return options_.etcd_election_ms; }
  // etcd wants at least five heartbeats in an election timeout, which it counts in heartbeats.
  [[nodiscard]] std::int64_t heartbeat_ms() const { return election_ms() / 6; }

  [[nodiscard]] std::string data_directory() const { return options_.etcd_directory + "/data"; }
  // Only a member with this file may found an etcd. The file is lost together with the data, so a
  // member that has forgotten its votes never starts under its former id.
  [[nodiscard]] std::string founders_file() const { return data_directory() + "/founders"; }
  [[nodiscard]] std::string founders_line() const { return name() + "=" + peer_url() + "\n"; }
  // The entries of that file, each NAME=URL. Empty if there is none.
  [[nodiscard]] std::vector<std::string> founders() const;
  [[nodiscard]] bool has_data() const;
  // The client URLs at which this node may look for its etcd, given cluster.etcd_endpoints.
  // A restored copy of a service has the original's endpoints, and a certificate that the original
  // accepts. So a node that knows of members ignores endpoints that include neither one of those
  // nor this machine.
  [[nodiscard]] Result<std::vector<std::string>> endpoints(
      std::vector<std::string> configured) const;
  // The node lists the members' URLs here, since its configuration has only the first members.
  [[nodiscard]] std::string endpoints_file() const {
    return options_.etcd_directory + "/endpoints";
  }

  // The content of cluster.etcd_authority_file; empty unless is_used().
  [[nodiscard]] Result<std::string> read_authority() const;
  // The files that the node connects with, also to an operator's etcd.
  [[nodiscard]] TlsFiles tls() const;

  struct Expiry {
    std::string text;
    std::string remedy;
    bool is_near = false;
    bool has_passed = false;
  };
  // The end of the node's certificate; nothing unless is_used() and the file can be read.
  [[nodiscard]] std::optional<Expiry> expiry() const;

 private:
  [[nodiscard]] std::string url(std::int64_t port) const;

  Options::Cluster options_;
};

}  // namespace driftlock
