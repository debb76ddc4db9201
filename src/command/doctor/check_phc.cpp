// The PTP hardware clock: there where it is wanted, and the service may read it.
#include <sys/stat.h>
#include <unistd.h>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/phc_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kPhcCheck = "phc";

// Either path may be a link, as /dev/ptp_ena is.
bool is_same_device(const std::string& one, const std::string& other) {
  struct stat first {};
  struct stat second {};
  return stat(one.c_str(), &first) == 0 && stat(other.c_str(), &second) == 0 &&
         first.st_rdev == second.st_rdev;
}

void check_access(const Site& site, const std::string& device, Level level, Findings& findings) {
  struct stat state {};
  if (stat(device.c_str(), &state) == 0 && (state.st_mode & (S_IRGRP | S_IROTH)) == 0 &&
      state.st_uid == 0 && !site.user.empty()) {
    findings.push_back({kPhcCheck,
                        level,
                        device + " can be read by root alone",
                        "the service, which runs as " + site.user + ", cannot read the clock",
                        {"printf 'SUBSYSTEM==\"ptp\", GROUP=\"" + site.user +
                             "\", MODE=\"0640\"\\nKERNEL==\"vmclock*\", GROUP=\"" + site.user +
                             "\", MODE=\"0640\"\\n' > /etc/udev/rules.d/60-driftlock.rules",
                         "udevadm control --reload",
                         "udevadm trigger --settle --subsystem-match=ptp --subsystem-match=misc"},
                        true});
  }
}

Findings check_device(const Site& site) {
  Findings findings;
  const auto abilities = timestamping_of(site.interface);
  const int phc = abilities ? abilities->phc : -1;
  const std::string of_nic = phc >= 0 ? "/dev/ptp" + std::to_string(phc) : "";
  if (site.options.clock.source != "phc") {
    if (of_nic.empty()) {
      return {{kPhcCheck,
               Level::kNote,
               "no PTP clock is used",
               "the kernel's clock is the node's",
               {}}};
    }
    // A socket needs it for the NIC's stamps.
    if (!site.polls() && site.options.port.stamps != "off" && abilities->hardware_receive)
      check_access(site, of_nic, Level::kWarning, findings);
    if (!findings.empty()) return findings;
    return {{kPhcCheck,
             Level::kNote,
             site.interface + " has a PTP clock, " + of_nic + ", not used",
             "kept by ptp4l or by itself (Amazon's ENA) it makes the bound of every time narrower; "
             "whether it shows TAI or UTC is found out",
             {"printf '[clock]\\nsource = \"phc\"\\nphc_device = \"" + of_nic + "\"\\n'"}}};
  }
  const Result<std::string> named = phc_device_of(site.options.clock);
  if (!named.ok())
    return {{kPhcCheck, Level::kError, named.error().message, "driftlockd does not start", {}}};
  const std::string& device = named.value();
  if (!exists(device)) {
    return {{kPhcCheck,
             Level::kError,
             "clock.phc_device " + device + " is not there",
             "driftlockd does not start",
             {"ls -l /dev/ptp*", "modprobe ptp"}}};
  }
  if (!of_nic.empty() && !is_same_device(of_nic, device)) {
    findings.push_back({kPhcCheck,
                        Level::kWarning,
                        device + " is not the clock of " + site.interface + ", which is " + of_nic,
                        "stamps of that NIC are on another clock",
                        {"ethtool -T " + quoted(site.interface)}});
  }
  check_access(site, device, Level::kError, findings);
  if (findings.empty())
    findings.push_back({kPhcCheck, Level::kGood, device + " can be read", "", {}});
  return findings;
}

}  // namespace

Findings check_phc(const Site& site) {
  Findings findings = check_device(site);
  check_access(site, site.options.clock.vmclock_device,
               site.options.clock.source == "vmclock" ? Level::kError : Level::kWarning, findings);
  return findings;
}

}  // namespace driftlock::doctor
