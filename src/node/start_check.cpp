#include "src/node/start_check.hpp"

#include <grp.h>
#include <net/if.h>
#include <unistd.h>

#include <filesystem>

#include "hw/client/key_file.hpp"
#include "src/node/config/phc_device.hpp"
#include "src/node/config/port_device.hpp"
#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {
namespace {

struct Obstacles {
  std::vector<std::string> messages;

  void need(bool is_met, const std::string& message) {
    if (!is_met) messages.push_back(message);
  }
  template <typename T>
  void need_ok(const std::string& prefix, const Result<T>& result) {
    if (!result.ok()) messages.push_back(prefix + result.error().message);
  }
  void need_address(const std::string& option, const std::string& addresses) {
    for (SocketAddress address : parse_addresses(addresses))
      need(listen_udp(address).ok(), option + ": no interface of this machine has the address " +
                                         host_text(address.endpoint()));
  }
  void need_interface(const std::string& option, const std::string& name) {
    need(if_nametoindex(name.c_str()) != 0,
         option + ": there is no interface '" + name + "'; `ip link` lists them");
  }
  // The node makes what is missing of it.
  void need_directory(const std::string& option, std::filesystem::path path) {
    std::error_code ignored;
    while (path.has_relative_path() && !exists(path, ignored)) path = path.parent_path();
    need(path.empty() || is_directory(path, ignored),
         option + ": " + path.string() + " is not a directory");
  }
};

void check_device(const Options::Port& port, Obstacles& found) {
  if (port.kind == "socket") return;
  found.need(has_dpdk(), "port.kind: this driftlockd was built without DPDK");
  const PortDevice device(port);
  if (device.is_af_xdp() || device.is_af_packet())
    found.need_interface("port.device", device.interface());
  for (const std::string& address : device.pci_addresses()) {
    found.need(access(pci_path(address).c_str(), F_OK) == 0,
               "port.device: there is no PCI device " + address + "; `lspci -D` lists them");
  }
}

bool collide(const SocketAddress& a, const SocketAddress& b) {
  return a.family() == b.family() && a.endpoint().udp_port == b.endpoint().udp_port &&
         a.endpoint().udp_port != 0 && (a.is_any() || b.is_any() || a.endpoint() == b.endpoint());
}

void check_udp_ports(const Options& options, Obstacles& found) {
  std::vector<std::pair<std::string, SocketAddress>> used;
  const auto use = [&](const std::string& option, const SocketAddress& address) {
    for (const auto& [other, taken] : used)
      found.need(!collide(address, taken), std::string(option).append(": ").append(other) +
                                               " uses UDP " + taken.text() + " too");
    used.emplace_back(option, address);
  };
  for (const SocketAddress& address : parse_addresses(options.port.address)) {
    for (std::int64_t i = 0; i < options.port.lcores; ++i)
      use(i == 0 ? "port.udp_port" : "port.lcores",
          address.with_port(static_cast<std::uint16_t>(options.port.udp_port + i)));
  }
  if (options.cluster.coordinator == "etcd") use("cluster.peer_port", peer_address(options));
  if (HostPort gossip; parse_host_port(options.gossip.address, gossip))
    use("gossip.address", parse_addresses(gossip.host).front().with_port(gossip.port));
}

void check_cluster(const Options& options, Obstacles& found) {
  found.need_ok("", load_cluster_keys(options.cluster.key_file));
  found.need_ok("", etcd_options(options.cluster));
  SocketAddress peer = peer_address(options).with_port(0);
  found.need(
      options.port.kind != "dpdk" || !options.cluster.peer_address.empty() || listen_udp(peer).ok(),
      "cluster.peer_address must be set: nodes talk to each other through the kernel, which does "
      "not have the DPDK port's address");
}

}  // namespace

std::vector<std::string> check_addresses(const Options& options) {
  Obstacles found;
  if (options.port.kind == "socket") found.need_address("port.address", options.port.address);
  if (options.cluster.coordinator == "etcd")
    found.need_address("cluster.peer_address", options.cluster.peer_address);
  for (const auto& [option, value] : {std::pair{"gossip.address", options.gossip.address},
                                      {"metrics.address", options.metrics.address},
                                      {"admin.address", options.admin.address}}) {
    if (HostPort named; parse_host_port(value, named)) found.need_address(option, named.host);
  }
  return found.messages;
}

std::vector<std::string> check_start(const Options& options) {
  Obstacles found{check_addresses(options)};
  found.need_ok("", load_clients(options));
  check_device(options.port, found);
  check_udp_ports(options, found);
  if (options.cluster.coordinator == "etcd") {
    check_cluster(options, found);
  } else if (!options.gossip.address.empty()) {
    found.need_ok("gossip.key_file: ", load_node_keys(options.gossip.key_file));
    found.need_ok("gossip.peers: ", parse_peers(options.gossip.peers));
  }
  // The port itself makes the interface of a TAP device.
  if (!options.probe.interface.empty() && !options.port.device.starts_with("net_tap"))
    found.need_interface("probe.interface", options.probe.interface);
  const Options::Clock& clock = options.clock;
  if (clock.source == "phc") {
    const Result<std::string> device = phc_device_of(clock);
    found.need(device.ok() && access(device->c_str(), F_OK) == 0,
               device.ok() ? "clock.phc_device: there is no " + device.value() +
                                 "; `ethtool -T INTERFACE` gives its number"
                           : device.error().message);
  }
  found.need(clock.source != "vmclock" || !clock.vmclock_device.empty(),
             "clock.vmclock_device must be set");
  const Options::Admin& admin = options.admin;
  found.need(
      admin.socket.empty() || admin.group.empty() || getgrnam(admin.group.c_str()) != nullptr,
      "admin.group: no group \"" + admin.group + "\" on this machine");
  found.need_directory("admin.socket", std::filesystem::path(admin.socket).parent_path());
  found.need_directory("node.state_directory", options.node.state_directory);
  return found.messages;
}

}  // namespace driftlock
