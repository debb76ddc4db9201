// PortDevice: what `port.device` names, and what that is on this machine. For the node and for
// `driftlock doctor`. A plain value; nothing is changed.
#pragma once

#include <string>
#include <vector>

#include "src/node/config/options.hpp"

namespace driftlock {

class PortDevice {
 public:
  // With a kernel socket there is no device, and the name is empty.
  explicit PortDevice(const Options::Port& options);

  // "net_af_xdp0", or a PCI address with its domain.
  [[nodiscard]] const std::string& name() const { return name_; }
  // Empty if it is not given.
  [[nodiscard]] std::string argument(const std::string& key) const;
  // All arguments except `keys`, as ",key=value,...".
  [[nodiscard]] std::string arguments_but(const std::vector<std::string>& keys) const;

  [[nodiscard]] bool is_af_xdp() const { return name_.starts_with("net_af_xdp"); }
  [[nodiscard]] bool is_af_packet() const { return name_.starts_with("net_af_packet"); }
  [[nodiscard]] bool is_pci() const { return name_.find(':') != std::string::npos; }
  // The kernel's interface that AF_XDP or af_packet drives; else empty.
  [[nodiscard]] std::string interface() const;
  // The device's own address, or those of the members of a DPDK bond.
  [[nodiscard]] std::vector<std::string> pci_addresses() const;
  // The NIC's NUMA node; negative if it is unknown.
  [[nodiscard]] int numa_node() const;
  // The processors on the NIC's NUMA node. Empty if they are unknown, or too few for the lcores.
  [[nodiscard]] std::vector<int> near_cpus() const;
  // The kernel drives it beside DPDK (mlx4, mlx5).
  [[nodiscard]] bool is_bifurcated() const;

  // AF_XDP: the receive queues that get a socket.
  [[nodiscard]] std::uint32_t first_queue() const;
  [[nodiscard]] std::uint32_t queue_count() const;
  // The buffers of each queue beyond one for each lcore; 0: it needs none of its own.
  [[nodiscard]] std::uint32_t queue_buffers() const;
  [[nodiscard]] std::int64_t memory_mib() const;

 private:
  [[nodiscard]] std::string sysfs_path() const;

  Options::Port options_;
  std::string name_;
  std::vector<std::string> arguments_;
};

// Properties of a PCI device from sysfs; empty if absent.
[[nodiscard]] std::string pci_path(const std::string& address);
[[nodiscard]] std::string pci_driver(const std::string& address);
[[nodiscard]] std::string pci_iommu_group(const std::string& address);

}  // namespace driftlock
