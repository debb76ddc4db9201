// The UDP port, the metrics' port and the admin socket: the node's own, or free.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "hw/os/socket_address.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kPortsCheck = "ports";

// 0, or why it cannot be bound.
int try_to_bind(int type, const SocketAddress& local) {
  const int descriptor = socket(local.family(), type | SOCK_CLOEXEC, 0);
  const int one = 1;
  // Connections that have just ended do not count.
  if (type == SOCK_STREAM) setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
  const int failed = bind(descriptor, local.data(), local.size()) == 0 ? 0 : errno;
  close(descriptor);
  return failed;
}

bool answers(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path)) return false;
  std::memcpy(address.sun_path, path.c_str(), path.size());
  const int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool connected =
      connect(descriptor, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
  close(descriptor);
  return connected;
}

void check_address(const char* key, int type, const SocketAddress& local, Findings& findings) {
  const std::string place = local.text();
  const std::string address = host_text(local.endpoint());
  const std::uint16_t port = local.endpoint().udp_port;
  const int failed = try_to_bind(type, local);
  if (failed == EADDRINUSE) {
    findings.push_back({kPortsCheck,
                        Level::kError,
                        place + " (" + key + ") is taken by another program",
                        "driftlockd does not start",
                        {std::string("ss -H -l -n -p -") + (type == SOCK_DGRAM ? "u" : "t") +
                         " 'sport = :" + std::to_string(port) + "'"}});
  } else if (failed == EADDRNOTAVAIL) {
    findings.push_back({kPortsCheck,
                        Level::kError,
                        "no interface has the address " + address + " (" + key + ")",
                        "driftlockd does not start",
                        {"ip -brief address"}});
  }
}

void check_one(const char* key, int type, const std::string& addresses, std::int64_t port,
               Findings& findings) {
  if (port == 0) return;
  for (const SocketAddress& each : parse_addresses(addresses))
    check_address(key, type, each.with_port(static_cast<std::uint16_t>(port)), findings);
}

}  // namespace

Findings check_ports(const Site& site) {
  const Options& options = site.options;
  if (answers(options.admin.socket)) {
    return {{kPortsCheck, Level::kGood, "a node listens at " + options.admin.socket, "", {}}};
  }
  Findings findings;
  if (!site.polls()) {
    for (std::int64_t lcore = 0; lcore < options.port.lcores; ++lcore) {
      const std::int64_t port = options.port.udp_port == 0 ? 0 : options.port.udp_port + lcore;
      check_one("port.udp_port", SOCK_DGRAM, options.port.address, port, findings);
    }
  }
  if (HostPort metrics; parse_host_port(options.metrics.address, metrics)) {
    check_one("metrics.address", SOCK_STREAM, metrics.host, metrics.port, findings);
  }
  if (HostPort gossip; parse_host_port(options.gossip.address, gossip)) {
    check_one("gossip.address", SOCK_DGRAM, gossip.host, gossip.port, findings);
  }
  if (options.cluster.coordinator == "etcd") {
    const std::string& own = options.cluster.peer_address;
    check_one("cluster.peer_port", SOCK_DGRAM, own.empty() ? options.port.address : own,
              options.cluster.peer_port, findings);
  }
  if (findings.empty()) {
    findings.push_back({kPortsCheck, Level::kGood, "free; no node runs", "", {}});
  }
  return findings;
}

}  // namespace driftlock::doctor
