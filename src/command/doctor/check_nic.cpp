// The interface that datagrams come in by: there, up, with a carrier, and with room for them.
#include <net/if.h>

#include <algorithm>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kNicCheck = "nic";
// A datagram of 1216 bytes with its IPv6 headers (docs/protocol.md).
constexpr int kMtuMin = 1264;

bool has_vlan_interface(const std::string& interface, std::int64_t vlan) {
  const std::string end = "| " + std::to_string(vlan) + "  | " + interface;
  const std::vector<std::string> lines = read_lines("/proc/net/vlan/config");
  return std::ranges::any_of(lines, [&](const std::string& line) { return line.ends_with(end); });
}

// What AF_XDP meets on an interface that the kernel has set up.
void check_af_xdp(const Site& site, Findings& findings) {
  const Options::Port& port = site.options.port;
  const std::string interface = quoted(site.interface);
  const ReceiveQueues queues = receive_queues_of(site.interface);
  if (driver_of(site.interface) == "bonding") {
    findings.push_back({kNicCheck, Level::kError, site.interface + " is a bond",
                        "AF_XDP gets nothing there: use net_af_packet0, or a kernel socket"});
  } else if (queues.count < port.lcores) {
    findings.push_back({kNicCheck,
                        Level::kError,
                        site.interface + " has fewer receive queues than port.lcores",
                        "driftlockd does not start",
                        {"ethtool -L " + interface + (queues.combined ? " combined " : " rx ") +
                         std::to_string(port.lcores)}});
  } else if (PortDevice(port).queue_count() < queues.count) {
    findings.push_back(
        {kNicCheck, Level::kWarning,
         "port.device names only some of the " + std::to_string(queues.count) + " receive queues",
         "what comes to the others is not answered: remove start_queue and queue_count"});
  }
  const bool is_nic = exists("/sys/class/net/" + site.interface + "/device");
  if (port.vlan != 0 && is_nic && !has_vlan_interface(site.interface, port.vlan)) {
    const std::string vlan = std::to_string(port.vlan);
    findings.push_back(
        {kNicCheck,
         Level::kWarning,
         "the kernel knows no VLAN " + vlan + " on " + site.interface,
         "most NICs drop the frames of such a VLAN; add it to the network's configuration, without "
         "an address",
         {"ip link add link " + interface + " name vlan" + vlan + " up type vlan id " + vlan},
         true});
  }
}

}  // namespace

Findings check_nic(const Site& site) {
  if (site.interface.empty()) {
    return {{kNicCheck,
             Level::kNote,
             "no interface is named: --interface has the NIC checked",
             "a node on a kernel socket serves whatever interface has its address",
             {}}};
  }
  const std::string interface = quoted(site.interface);
  const auto flags = flags_of(site.interface);
  if (!flags) {
    return {{kNicCheck,
             Level::kError,
             "there is no interface '" + site.interface + "'",
             "the node cannot serve there",
             {"ip link"}}};
  }
  Findings findings;
  const std::string driver = driver_of(site.interface).value_or("unknown");
  if ((*flags & IFF_UP) == 0) {
    findings.push_back({kNicCheck,
                        Level::kError,
                        site.interface + " is down",
                        "no datagram comes in or goes out",
                        {"ip link set " + interface + " up"},
                        true});
  } else if ((*flags & IFF_RUNNING) == 0) {
    findings.push_back({kNicCheck,
                        Level::kError,
                        site.interface + " has no carrier",
                        "the cable, or the switch's port, is not there",
                        {"ethtool " + interface}});
  }
  if (const auto mtu = mtu_of(site.interface); mtu && *mtu < kMtuMin) {
    findings.push_back(
        {kNicCheck,
         Level::kError,
         site.interface + " has an MTU of " + std::to_string(*mtu) + ", less than " +
             std::to_string(kMtuMin),
         "datagrams of several operations are cut into fragments, which the node drops",
         {"ip link set " + interface + " mtu 1500"},
         true});
  }
  if (PortDevice(site.options.port).is_af_xdp()) check_af_xdp(site, findings);
  if (findings.empty()) {
    findings.push_back(
        {kNicCheck, Level::kGood, site.interface + " is up, driver " + driver, "", {}});
  }
  return findings;
}

}  // namespace driftlock::doctor
