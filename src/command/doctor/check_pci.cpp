// A NIC that DPDK drives itself: bound to the right driver, also after the next boot, and open to
// the service.
#include <net/if.h>
#include <pwd.h>
#include <sys/stat.h>

#include "hw/os/socket_address.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/nic_needs.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kPciCheck = "pci";
constexpr const char* kNoStart = "driftlockd does not start";

bool may_open_device(const std::string& user, const std::string& path) {
  const passwd* who = getpwnam(user.c_str());
  struct stat state {};
  if (who == nullptr || stat(path.c_str(), &state) != 0) return false;
  return (state.st_mode & S_IWOTH) != 0 || state.st_uid == who->pw_uid ||
         (state.st_gid == who->pw_gid && (state.st_mode & S_IWGRP) != 0);
}

// The commands that write a rule of udev's, and apply it to the devices that are there.
std::vector<std::string> udev_rule(const std::string& name, const std::string& subsystem,
                                   const std::string& rule) {
  return {"echo " + quoted("SUBSYSTEM==\"" + subsystem + "\", " + rule) + " > " +
              quoted("/etc/udev/rules.d/61-driftlock-" + name + ".rules"),
          "udevadm control --reload", "udevadm trigger --settle --subsystem-match=" + subsystem};
}

Finding closed_to_service(const Site& site, const std::string& address,
                          const std::string& subsystem, const std::string& match) {
  return {kPciCheck,
          Level::kError,
          "the service, which runs as " + site.user + ", may not open " + address,
          kNoStart,
          udev_rule(address, subsystem, match + ", GROUP=\"" + site.user + "\", MODE=\"0660\""),
          true};
}

void check_bifurcated(const Site& site, const std::string& address, Findings& findings) {
  const std::vector<std::string> verbs = names_in(pci_path(address) + "/infiniband_verbs");
  if (verbs.empty()) {
    const std::string modules = "ib_uverbs " + pci_driver(address).substr(0, 4) + "_ib";
    findings.push_back({kPciCheck,
                        Level::kError,
                        address + " has no device in /dev/infiniband",
                        kNoStart,
                        {"printf '%s\\n' " + modules + " > /etc/modules-load.d/driftlock.conf",
                         "modprobe -a " + modules},
                        true});
  }
  if (!site.user.empty() &&
      (verbs.empty() || !may_open_device(site.user, "/dev/infiniband/" + verbs.front()))) {
    findings.push_back(
        closed_to_service(site, address, "infiniband_verbs", "KERNELS==\"" + address + "\""));
  }
  if (!kernel_has_address(host_addresses(site.options.port.address).at(0))) {
    findings.push_back(
        {kPciCheck,
         Level::kWarning,
         "the node takes all traffic of " + address + " from the kernel, PTP too",
         "to share the port, give its interface port.address: the node then takes "
         "its UDP ports alone",
         {"# add " + site.options.port.address + " to the kernel's interface of that port"}});
  }
}

void check_vfio(const Site& site, const std::string& address, Findings& findings) {
  const std::string group = pci_iommu_group(address);
  if (group.empty()) {
    findings.push_back(
        {kPciCheck, Level::kError, address + " is behind no IOMMU",
         "vfio needs one: turn it on in the firmware, and boot with intel_iommu=on iommu=pt"});
    return;
  }
  if (pci_driver(address) != "vfio-pci") {
    // Somebody may be logged in over it.
    bool in_use = false;
    for (const std::string& interface : names_in(pci_path(address) + "/net"))
      in_use = in_use || (flags_of(interface).value_or(0) & IFF_UP) != 0;
    findings.push_back(
        {kPciCheck,
         Level::kError,
         address + " is not bound to vfio-pci",
         in_use ? "its interface is up, and would be gone: set that down first" : kNoStart,
         {"modprobe vfio-pci", "driverctl set-override " + quoted(address) + " vfio-pci"},
         !in_use});
  }
  if (!site.user.empty() && !may_open_device(site.user, "/dev/vfio/" + group)) {
    // A group's number may be another after the next boot.
    findings.push_back(closed_to_service(
        site, address, "vfio", "TEST==\"/sys/kernel/iommu_groups/%k/devices/" + address + "\""));
  }
}

Finding without_kernel_driver(const std::string& address) {
  return {kPciCheck,
          Level::kError,
          address + " is a ConnectX, which DPDK drives only beside the kernel's driver mlx5_core",
          kNoStart,
          {"modprobe mlx5_core", "driverctl set-override " + quoted(address) + " mlx5_core"},
          true};
}

void check_firmware(const std::string& address, Findings& findings) {
  const std::string file = missing_firmware(address);
  if (file.empty()) return;
  findings.push_back({kPciCheck,
                      Level::kError,
                      address + " needs the firmware file " + file,
                      kNoStart,
                      {"# install the distribution's package with that file: firmware-misc-nonfree "
                       "on Debian 12, linux-firmware on Ubuntu and RHEL"}});
}

}  // namespace

Findings check_pci(const Site& site) {
  Findings findings;
  for (const std::string& address : PortDevice(site.options.port).pci_addresses()) {
    const std::size_t before = findings.size();
    const std::string driver = pci_driver(address);
    if (!exists(pci_path(address))) {
      findings.push_back(
          {kPciCheck, Level::kError, "there is no PCI device " + address, kNoStart, {"lspci -D"}});
    } else if (driver.starts_with("mlx")) {
      check_bifurcated(site, address, findings);
    } else if (needs_kernel_driver(address)) {
      findings.push_back(without_kernel_driver(address));
    } else if (!driver.contains("uio")) {
      check_vfio(site, address, findings);
    }
    check_firmware(address, findings);
    if (findings.size() == before)
      findings.push_back({kPciCheck, Level::kGood, address + " is ready for DPDK", ""});
  }
  return findings;
}

}  // namespace driftlock::doctor
