#include "src/command/admin/same_service.hpp"

#include <sys/socket.h>

#include <algorithm>

#include "hw/client/server_names.hpp"
#include "src/answers/cluster.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// A setting of higher precedence wins, and one file is taken to agree with itself.
bool needs_comparing(const Settings& settings) {
  return settings.server_origin > settings.admin_origin ||
         settings.server_origin == Origin::kOption;
}

// The addresses at which the clients reach the link's node and the other nodes of its cluster.
Result<std::vector<std::string>> ask_for_nodes(AdminLink& link) {
  const Result<admin::NodeStatus> status = link.ask(admin::StatusQuestion());
  if (!status.ok()) return status.error();
  std::vector<std::string> nodes;
  const auto add = [&nodes](const auto& each) {
    if (!std::ranges::contains(nodes, each.address)) nodes.push_back(each.address);
  };
  std::ranges::for_each(status->lcores, add);
  if (status->cluster_name.empty()) return nodes;
  const Result<admin::Cluster> cluster = link.ask(admin::ClusterQuestion());
  if (!cluster.ok()) return cluster.error();
  std::ranges::for_each(cluster->nodes, add);
  return nodes;
}

std::vector<SocketAddress> resolved(const std::string& servers) {
  const Result<ServerNames> names = ServerNames::resolve(servers);
  return names.ok() ? names->addresses() : std::vector<SocketAddress>();
}

bool is_host_of_admin(const Settings& settings, const SocketAddress& server) {
  if (settings.admin.starts_with(kRemoteAdmin)) {
    return std::ranges::any_of(
        resolved(settings.admin.substr(kRemoteAdmin.size())),
        [&](const SocketAddress& each) { return each.endpoint().same_host(server.endpoint()); });
  }
  const Descriptor probe(socket(server.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!probe.is_open()) return false;
  const SocketAddress any_port = server.with_port(0);
  return bind(probe.get(), any_port.data(), any_port.size()) == 0;  // only a local address can be
}

}  // namespace

Status check_same_service(const Settings& settings, AdminLink& link) {
  if (!needs_comparing(settings)) return done();
  const Result<std::string> other = other_service(settings, link);
  if (!other.ok()) return other.error();
  if (other->empty()) return done();
  return Error{other.value() + ". Name the service with --admin, and without --server"};
}

Result<std::string> other_service(const Settings& settings, AdminLink& link) {
  const Result<std::vector<std::string>> nodes = ask_for_nodes(link);
  if (!nodes.ok()) return nodes.error();
  const std::vector<SocketAddress> servers = resolved(settings.server);
  for (const SocketAddress& node : resolved(joined(nodes.value(), ","))) {
    for (const SocketAddress& server : servers) {
      if (node.endpoint().udp_port != server.endpoint().udp_port) continue;
      if (node.is_any() ? is_host_of_admin(settings, server)
                        : node.endpoint().same_host(server.endpoint()))
        return std::string();
    }
  }
  return "the server is " + settings.server + ", but " + settings.admin +
         " belongs to the service at " + joined(nodes.value(), ", ");
}

}  // namespace driftlock::cli
