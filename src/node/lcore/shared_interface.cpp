#include "src/node/lcore/shared_interface.hpp"

#include <arpa/inet.h>
#include <linux/if_xdp.h>

#include <algorithm>
#include <cstring>

#include "hw/os/own_descriptors.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

// DPDK's AF_XDP driver gives a device several queues only if they are combined channels, and has
// room for the statistics of 16. DPDK has room for 32 devices.
constexpr std::uint32_t kQueuesOfDeviceMax = 16;
constexpr std::uint32_t kDevicesMax = 32;
constexpr int kUsualMtu = 1500;

}  // namespace

SharedInterface::SharedInterface(const Options::Port& options)
    : device_(options),
      lcores_(static_cast<std::uint16_t>(options.lcores)),
      index_(if_nametoindex(device_.interface().c_str())),
      queues_(receive_queues_of(device_.interface())),
      mac_(mac_of(device_.interface())) {
  target_.interface = device_.interface();
  target_.udp_port = static_cast<std::uint16_t>(options.udp_port);
  target_.udp_ports = lcores_;
  target_.first_queue = device_.first_queue();
}

Result<std::unique_ptr<SharedInterface>> SharedInterface::plan(const Options::Port& options) {
  std::unique_ptr<SharedInterface> shared(new SharedInterface(options));
  const PortDevice& device = shared->device_;
  if (device.is_af_packet()) {
    shared->vdevs_ = {device.name() + device.arguments_but({"qpairs"}) +
                      ",qpairs=" + std::to_string(options.lcores)};
    shared->planned_ = {{device.name(), shared->lcores_}};
  } else if (const Status planned = shared->plan_af_xdp(); !planned.ok()) {
    return planned.error();
  }
  return shared;
}

Status SharedInterface::plan_af_xdp() {
  const std::uint32_t count = device_.queue_count();
  const std::uint32_t step = queues_.combined ? kQueuesOfDeviceMax : 1;
  const std::uint32_t most = std::min<std::uint32_t>(step * kDevicesMax, PROBE_QUEUES_MAX);
  if (count < lcores_ || count > most || target_.first_queue + count > queues_.count) {
    return Error{name() + " has " + std::to_string(queues_.count) +
                 " receive queues, and the node needs " + std::to_string(lcores_) + " to " +
                 std::to_string(most) + " from queue " + std::to_string(target_.first_queue) +
                 " on; change port.lcores, or their number by `ethtool -L " + name() +
                 (queues_.combined ? " combined N`" : " rx N`")};
  }
  std::string arguments = device_.arguments_but({"start_queue", "queue_count"});
  if (device_.argument("xdp_prog").empty()) {
    Result<std::unique_ptr<SteeringStub>> stub = SteeringStub::make();
    if (!stub.ok()) return stub.error();
    stub_ = std::move(stub).value();
    arguments += stub_->argument();
  }
  for (std::uint32_t at = 0; at < count; at += step) {
    const DpdkQueues queues{device_.name() + (at == 0 ? "" : "q" + std::to_string(at)),
                            static_cast<std::uint16_t>(std::min(step, count - at))};
    planned_.push_back(queues);
    vdevs_.push_back(queues.device + arguments +
                     ",start_queue=" + std::to_string(target_.first_queue + at) +
                     ",queue_count=" + std::to_string(queues.count));
  }
  return done();
}

Result<SharedInterface::Ports> SharedInterface::open(DpdkPortOptions options) {
  target_.addresses = {htonl(options.ipv4), {}, options.host.shares_ipv4, options.host.shares_ipv6};
  std::memcpy(target_.addresses.ipv6, options.ipv6.data(), options.ipv6.size());
  options.tags_stripped = device_.is_af_xdp() && strips_vlan_tags(name());
  options.queue_buffers = device_.queue_buffers();
  options.queue_opened = [this] { take_new_socket(); };
  Result<Ports> ports = DpdkPort::open_queues(options, lcores_, planned_);
  if (!ports.ok()) return explained(ports.error());
  if (stub_ && target_.sockets.size() != device_.queue_count()) {
    return Error{"the sockets at the receive queues of " + name() +
                 " cannot be found: mount /proc"};
  }
  if (stub_ && queues_.count > 1) steer(options, *ports);
  if (options.ipv6 != kNoIpv6) join_groups(options.ipv6);
  return ports;
}

// An AF_XDP socket does not tell its queue: it is the one that was not there before.
void SharedInterface::take_new_socket() {
  if (stub_) SteeringStub::detach(name());
  for (const int socket : own_sockets(device_.is_af_xdp() ? AF_XDP : AF_PACKET)) {
    if (std::ranges::count(target_.sockets, socket) == 0) target_.sockets.push_back(socket);
  }
}

// The driver has one error for all causes; check_port() has ruled the others out.
Error SharedInterface::explained(const Error& error) const {
  if (!device_.is_af_xdp()) return error;
  if (const int mtu = mtu_of(name()).value_or(0); mtu > kUsualMtu) {
    return Error{
        name() + " takes no XDP program at an MTU of " + std::to_string(mtu) +
        ": lower it by `ip link set " + name() +
        " mtu 1500`, on a veth at both ends, or set port.device to `net_af_packet0,iface=" +
        name() + "` (" + error.message + ")"};
  }
  return Error{
      error.message +
      (driver_of(name()) == "veth" ? "; the MTU of the veth's other end may be too large" : "") +
      "; another AF_XDP socket may have the queue (`ss --xdp -a`), port.buffers may be "
      "below 4096, or the process may not lock memory (CAP_IPC_LOCK)"};
}

void SharedInterface::steer(const DpdkPortOptions& options, Ports& ports) {
  std::vector<FlowRule> wanted;
  for (std::uint16_t lcore = 0; lcore < lcores_; ++lcore) {
    const HostAddresses host{options.ipv4, options.ipv6};
    for (const Endpoint& own : host.each_at(static_cast<std::uint16_t>(options.udp_port + lcore)))
      wanted.push_back({own, target_.first_queue + lcore});
  }
  auto rules =
      FlowRules::add([name = name()](void* command) { return ask_ethtool(name, command); }, wanted);
  const std::vector<LogField> fields{{"interface", name()},
                                     {"queues", std::to_string(queues_.count)},
                                     {"rules", rules.ok() ? "set" : rules.error().message}};
  if (rules.ok()) {
    rules_ = std::move(rules).value();
    for (const auto& port : ports) port->rely_on_steering();
    log_line(LogLevel::kInfo, "port: the NIC steers each lcore's datagrams to its queue", fields);
  } else if (target_.sockets.size() == queues_.count) {
    log_line(LogLevel::kInfo,
             "port: the NIC takes no steering rules (`ethtool -K IF ntuple on`), so all its "
             "receive queues are polled",
             fields);
  }
  if (target_.sockets.size() == queues_.count) return;
  log_line(LogLevel::kWarning,
           "port: not every receive queue leads to the node, and what comes to the others is not "
           "answered; remove start_queue and queue_count from port.device",
           fields);
}

void SharedInterface::join_groups(const Ipv6Address& address) {
  groups_ = Descriptor(socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
  for (const frame::MacAddress& mac : frame::multicast_macs(address)) {
    packet_mreq group{static_cast<int>(index_), PACKET_MR_MULTICAST, sizeof(mac), {}};
    std::ranges::copy(mac, group.mr_address);
    setsockopt(groups_.get(), SOL_PACKET, PACKET_ADD_MEMBERSHIP, &group, sizeof(group));
  }
}

Status SharedInterface::check_unchanged() const {
  if (if_nametoindex(name().c_str()) != index_) return Error{name() + " was removed"};
  if (mac_of(name()) != mac_) return Error{name() + " has another MAC address"};
  if (device_.is_af_xdp() && has_link(name()) && receive_queues_of(name()).count != queues_.count) {
    return Error{name() + " has another number of receive queues"};
  }
  return done();
}

std::uint64_t SharedInterface::kernel_drops() {
  std::uint64_t full_rings = 0;
  for (const int socket : target_.sockets) {
    if (device_.is_af_xdp()) {
      xdp_statistics counted{};  // DPDK tells rx_dropped
      socklen_t size = sizeof(counted);
      getsockopt(socket, SOL_XDP, XDP_STATISTICS, &counted, &size);
      full_rings += counted.rx_ring_full;
    } else {
      tpacket_stats counted{};  // since it was last read
      socklen_t size = sizeof(counted);
      getsockopt(socket, SOL_PACKET, PACKET_STATISTICS, &counted, &size);
      packet_drops_ += counted.tp_drops;
    }
  }
  return full_rings + packet_drops_;
}

}  // namespace driftlock
