// Whether DPDK has the driver of a virtual device. Distributions package each driver apart, and
// RHEL builds none for AF_XDP.
#include <algorithm>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::doctor {

Findings check_dpdk_driver(const Site& site) {
  constexpr const char* kName = "dpdk_driver";
  const PortDevice device(site.options.port);
  if (!device.is_af_xdp() && !device.is_af_packet()) return {};
  const std::string use_socket = "# or set port.kind = \"socket\" in the node's configuration";
  const char* const folder = DRIFTLOCK_DPDK_DRIVERS;
  if (*folder == '\0') {
    return {{kName,
             Level::kError,
             "this build of driftlock has no DPDK port",
             "driftlockd does not start",
             {"meson configure -Ddpdk=enabled build", use_socket}}};
  }
  const std::string kind = device.is_af_xdp() ? "xdp" : "packet";
  const std::string driver = "librte_net_af_" + kind + ".so";
  if (std::ranges::any_of(names_in(folder),
                          [&](const std::string& name) { return name.starts_with(driver); }))
    return {{kName, Level::kGood, "DPDK has the driver " + driver, ""}};
  return {{kName,
           Level::kError,
           "DPDK's driver " + driver + " is not in " + folder,
           "driftlockd cannot open " + device.name() +
               ". RHEL's DPDK has no AF_XDP driver: name a PCI device in port.device there",
           {"apt install '^librte-net-af-" + kind + "[0-9]+$'", use_socket}}};
}

}  // namespace driftlock::doctor
