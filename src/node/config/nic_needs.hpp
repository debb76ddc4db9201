// The needs of particular NICs under DPDK, by their PCI ids. The node and `doctor` check them.
#pragma once

#include <string>

namespace driftlock {

// Whether DPDK drives the NIC only beside its kernel driver, and never through vfio (Mellanox).
[[nodiscard]] bool needs_kernel_driver(const std::string& pci_address);

// The firmware file without which DPDK does not start the NIC, if it is absent; else empty.
[[nodiscard]] std::string missing_firmware(const std::string& pci_address);

}  // namespace driftlock
