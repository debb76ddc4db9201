#include "src/node/lcore/port_check.hpp"

#include <fcntl.h>

#include <cerrno>
#include <cstring>

#include "bpf/port_steering.hpp"
#include "hw/os/interface.hpp"
#include "hw/os/socket_address.hpp"
#include "src/node/config/nic_needs.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock {
namespace {

Status check_interface(const PortDevice& device) {
  const std::string interface = device.interface();
  if (!flags_of(interface))
    return Error{"there is no interface '" + interface + "'; `ip link` lists them"};
  if (device.is_af_packet()) {
    if (Descriptor(socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0)).is_open()) return done();
    return Error{"af_packet needs CAP_NET_RAW; run the node as root or by its systemd unit"};
  }
  if (driver_of(interface) == "bonding") {
    return Error{interface +
                 " is a bond: its members receive, and an AF_XDP socket on it gets nothing; use "
                 "`net_af_packet0,iface=" +
                 interface + "`, or a kernel socket"};
  }
  return check_xdp(interface);
}

Status check_pci(const std::string& address) {
  if (access(pci_path(address).c_str(), F_OK) != 0)
    return Error{"there is no PCI device " + address + "; `lspci -D` lists them"};
  const std::string driver = pci_driver(address);
  if (driver.starts_with("mlx")) return done();
  const std::string bound = address + " is bound to " + (driver.empty() ? "no driver" : driver);
  if (needs_kernel_driver(address))
    return Error{bound + ", but DPDK needs its kernel driver; `driftlock setup` binds it"};
  if (driver.contains("uio")) return done();
  if (driver != "vfio-pci") return Error{bound + ", not to vfio-pci; `driftlock setup` binds it"};
  for (const std::string& name : {std::string("vfio"), pci_iommu_group(address)}) {
    const std::string path = "/dev/vfio/" + name;
    // Without an IOMMU a group has another name.
    if (Descriptor(open(path.c_str(), O_RDWR | O_CLOEXEC)).is_open() || errno == ENOENT) continue;
    if (errno == EBUSY) return Error{path + " is in use: another program drives the device"};
    return Error{path + ": " + std::strerror(errno) +
                 "; `driftlock setup` gives the service access"};
  }
  return done();
}

}  // namespace

Status check_port(const Options::Port& options) {
  if (options.kind == "socket") {
    for (SocketAddress address : parse_addresses(options.address)) {
      if (listen_udp(address).ok()) continue;
      return Error{"cannot listen on " + options.address +
                   ": no interface of this machine has that address"};
    }
    return done();
  }
  const PortDevice device(options);
  if (device.is_af_xdp() || device.is_af_packet()) {
    const Status checked = check_interface(device);
    return checked.ok() ? done() : Error{options.device + ": " + checked.error().message};
  }
  for (const std::string& address : device.pci_addresses()) {
    if (Status checked = check_pci(address); !checked.ok()) return checked;
  }
  return done();
}

}  // namespace driftlock
