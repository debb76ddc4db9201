// What the probe and AF_XDP need of the kernel.
#include <net/if.h>
#include <sys/utsname.h>

#include <cstdio>

#include "bpf/tc_filters.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kBpfCheck = "bpf";

Findings abandoned_probes() {
  Findings findings;
  for (const std::string& interface : interface_names()) {
    std::vector<std::string> mend;
    for (const TcFilter& left :
         abandoned_probe_filters(static_cast<int>(if_nametoindex(interface.c_str())))) {
      mend.push_back("tc filter delete dev " + quoted(interface) +
                     (left.ingress ? " ingress" : " egress") + " pref " +
                     std::to_string(left.priority) + " handle " + std::to_string(left.handle) +
                     " bpf");
    }
    if (mend.empty()) continue;
    findings.push_back(
        {kBpfCheck, Level::kWarning,
         "a probe that was killed has left its tc filters on " + interface,
         "they keep some 8 MB of the kernel's memory until the next probe there removes them", mend,
         true});
  }
  return findings;
}

}  // namespace

Findings check_bpf(const Site& site) {
  Findings findings = abandoned_probes();
  const bool wanted =
      !site.options.probe.interface.empty() || site.options.port.device.rfind("net_af_xdp", 0) == 0;
  const Level level = wanted ? Level::kError : Level::kNote;
  utsname kernel{};
  int major = 0;
  int minor = 0;
  if (uname(&kernel) == 0) std::sscanf(kernel.release, "%d.%d", &major, &minor);
  if (major * 1000 + minor < 5012) {
    findings.push_back({kBpfCheck,
                        level,
                        std::string("kernel ") + kernel.release + " is older than 5.12",
                        "the probe's atomic operations are not known to it",
                        {"apt-get full-upgrade"}});
  }
  if (!exists("/sys/kernel/btf/vmlinux")) {
    findings.push_back(
        {kBpfCheck,
         level,
         "the kernel has no BTF (/sys/kernel/btf/vmlinux)",
         "the probe cannot be fitted to this kernel and does not load",
         {"apt-get install -y linux-image-$(dpkg --print-architecture)   # then reboot"}});
  }
  if (read_number("/proc/sys/net/core/bpf_jit_enable").value_or(1) == 0) {
    findings.push_back(
        {kBpfCheck,
         Level::kWarning,
         "BPF is interpreted",
         "a packet costs the probe ten times as much",
         {"printf 'net.core.bpf_jit_enable = 1\\n' > /etc/sysctl.d/61-driftlock.conf",
          "sysctl -q -w net.core.bpf_jit_enable=1"},
         true});
  }
  if (read_number("/proc/sys/kernel/bpf_stats_enabled").value_or(0) != 0) {
    findings.push_back({kBpfCheck,
                        Level::kNote,
                        "kernel.bpf_stats_enabled is 1",
                        "every packet costs some 25 ns more for being counted",
                        {"sysctl -q -w kernel.bpf_stats_enabled=0"}});
  }
  if (findings.empty()) {
    findings.push_back({kBpfCheck, Level::kGood, "BTF and JIT are there", "", {}});
  }
  return findings;
}

}  // namespace driftlock::doctor
