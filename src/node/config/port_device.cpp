#include "src/node/config/port_device.hpp"

#include <algorithm>
#include <array>

#include "hw/os/interface.hpp"
#include "hw/os/numa.hpp"
#include "hw/os/socket_address.hpp"
#include "src/base/leading_number.hpp"
#include "src/base/text_lists.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kFillRingBuffers =
    2048 + 64;                                // of an AF_XDP socket, and for the pool's gaps
constexpr std::uint32_t kBuffersInUse = 448;  // in the lcore's cache, and in a burst
constexpr std::int64_t kBuffersPerMib = 430;
constexpr std::int64_t kVirtualDriverMib = 4;
// A NIC's own driver also keeps its tables and its firmware in DPDK's memory. It gets as much as
// the default of port.memory_mib leaves it beside one lcore.
constexpr std::int64_t kPciDriverMib = 54;
constexpr std::int64_t kRingEntriesPerMib = 8192;  // descriptors of both directions, with records

// lspci leaves domain 0 out.
std::string with_domain(const std::string& name) {
  return std::ranges::count(name, ':') == 1 ? "0000:" + name : name;
}

std::string linked_name(const std::string& path) {
  std::array<char, 512> target{};
  if (readlink(path.c_str(), target.data(), target.size() - 1) < 0) return "";
  const std::string text = target.data();
  return text.substr(text.rfind('/') + 1);
}

}  // namespace

PortDevice::PortDevice(const Options::Port& options) : options_(options) {
  if (options.kind != "dpdk") return;
  arguments_ = split(options.device, ',');
  name_ = with_domain(arguments_.front());
  arguments_.erase(arguments_.begin());
}

std::string PortDevice::argument(const std::string& key) const {
  for (const std::string& each : arguments_) {
    if (each.starts_with(key + "=")) return each.substr(key.size() + 1);
  }
  return "";
}

std::string PortDevice::arguments_but(const std::vector<std::string>& keys) const {
  std::string text;
  for (const std::string& each : arguments_) {
    if (std::ranges::count(keys, each.substr(0, each.find('='))) == 0) text += "," + each;
  }
  return text;
}

std::string PortDevice::interface() const {
  return is_af_xdp() || is_af_packet() ? argument("iface") : "";
}

std::vector<std::string> PortDevice::pci_addresses() const {
  if (is_pci()) return {name_};
  std::vector<std::string> members;
  for (const std::string& each : arguments_) {
    // Since DPDK 23.11.
    const bool member = each.starts_with("slave=") || each.starts_with("member=");
    if (member) members.push_back(with_domain(each.substr(each.find('=') + 1)));
  }
  return members;
}

std::string PortDevice::sysfs_path() const {
  const std::vector<std::string> addresses = pci_addresses();
  return addresses.empty() ? "/sys/class/net/" + interface() + "/device"
                           : pci_path(addresses.front());
}

int PortDevice::numa_node() const {
  return numa_node_of(sysfs_path());
}

std::vector<int> PortDevice::near_cpus() const {
  std::vector<int> cpus = cpus_near(sysfs_path());
  if (std::ssize(cpus) < options_.lcores) cpus.clear();
  return cpus;
}

bool PortDevice::is_bifurcated() const {
  return is_pci() && pci_driver(name_).starts_with("mlx");
}

std::uint32_t PortDevice::first_queue() const {
  return leading_number<std::uint32_t>(argument("start_queue")).value_or(0);
}

std::uint32_t PortDevice::queue_count() const {
  const std::uint32_t count = leading_number<std::uint32_t>(argument("queue_count")).value_or(0);
  if (count > 0) return count;
  // An operator who names a queue or an XDP program has arranged the steering.
  const bool decided = !argument("start_queue").empty() || !argument("xdp_prog").empty();
  return decided ? static_cast<std::uint32_t>(options_.lcores)
                 : receive_queues_of(interface()).count;
}

std::uint32_t PortDevice::queue_buffers() const {
  return is_af_xdp() ? kFillRingBuffers + kBuffersInUse : 0;
}

std::int64_t PortDevice::memory_mib() const {
  const std::int64_t further =
      is_af_xdp() ? std::max<std::int64_t>(queue_count() - options_.lcores, 0) : 0;
  const std::int64_t buffers = options_.buffers * options_.lcores + further * queue_buffers();
  const std::int64_t rings_mib = options_.lcores * (1 + options_.ring_size / kRingEntriesPerMib);
  const std::int64_t driver_mib =
      pci_addresses().empty() ? kVirtualDriverMib : kPciDriverMib + rings_mib;
  return std::max(options_.memory_mib, buffers / kBuffersPerMib + driver_mib);
}

std::string pci_path(const std::string& address) {
  return "/sys/bus/pci/devices/" + address;
}

std::string pci_driver(const std::string& address) {
  return linked_name(pci_path(address) + "/driver");
}

std::string pci_iommu_group(const std::string& address) {
  return linked_name(pci_path(address) + "/iommu_group");
}

}  // namespace driftlock
