// The facts of a NIC and its machine that a bug report needs. Nothing is changed.
#pragma once

#include <string>
#include <vector>

#include "src/node/config/options.hpp"

namespace driftlock::cli {

// The kernel's interfaces of the NIC. A device that DPDK has for itself has none.
[[nodiscard]] std::vector<std::string> kernel_interfaces(const Options::Port& port,
                                                         const std::string& named);
// The interface whose PHC may stamp the NIC's packets: its own, else that of its physical function.
// Empty if there is none.
[[nodiscard]] std::string clock_interface(const Options::Port& port, const std::string& named);
// One line each.
[[nodiscard]] std::vector<std::string> describe_nic(const Options::Port& port,
                                                    const std::string& named);

}  // namespace driftlock::cli
