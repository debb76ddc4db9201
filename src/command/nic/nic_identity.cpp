#include "src/command/nic/nic_identity.hpp"

#include <linux/ethtool.h>
#include <sys/utsname.h>

#include <thread>

#include "src/base/formatted.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::cli {
namespace {

std::string describe_pci(const std::string& address) {
  const auto fact = [&address](const char* name) {
    return doctor::read_line(pci_path(address) + "/" + name).value_or("unknown");
  };
  const std::string driver = pci_driver(address);
  return formatted("{}: vendor {}, device {}, revision {}, NUMA node {}, bound to {}", address,
                   fact("vendor"), fact("device"), fact("revision"), fact("numa_node"),
                   driver.empty() ? "no driver" : driver);
}

std::string describe_interface(const std::string& interface) {
  ethtool_drvinfo info{};
  info.cmd = ETHTOOL_GDRVINFO;
  if (!ask_ethtool(interface, &info)) return interface + ": no driver answers";
  const auto known = [](const char* text) { return *text == 0 ? "unknown" : text; };
  return formatted("{}: driver {} {}, firmware {}, bus {}, MTU {}, receive queues {}", interface,
                   known(info.driver), known(info.version), known(info.fw_version),
                   known(info.bus_info), mtu_of(interface).value_or(0),
                   receive_queues_of(interface).count);
}

}  // namespace

std::vector<std::string> kernel_interfaces(const Options::Port& port, const std::string& named) {
  const PortDevice device(port);
  if (!device.is_pci()) return {named};
  return doctor::names_in(pci_path(device.name()) + "/net");
}

std::string clock_interface(const Options::Port& port, const std::string& named) {
  std::vector<std::string> interfaces = kernel_interfaces(port, named);
  if (interfaces.empty())
    interfaces = doctor::names_in(pci_path(PortDevice(port).name()) + "/physfn/net");
  return interfaces.empty() ? "" : interfaces.front();
}

std::vector<std::string> describe_nic(const Options::Port& port, const std::string& named) {
  utsname system{};
  uname(&system);
  std::vector lines{formatted("driftlock {} on Linux {}, {}, {} processors", DRIFTLOCK_VERSION,
                              std::string(system.release), std::string(system.machine),
                              std::thread::hardware_concurrency())};
  for (const std::string& address : PortDevice(port).pci_addresses())
    lines.push_back(describe_pci(address));
  if (const std::string interface = clock_interface(port, named); !interface.empty())
    lines.push_back(describe_interface(interface));
  return lines;
}

}  // namespace driftlock::cli
