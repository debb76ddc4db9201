// A processor for the lcore alone, at full speed.
#include <unistd.h>

#include <algorithm>

#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kCpuCheck = "cpu";

Finding check_isolation(int cpu) {
  const std::string number = std::to_string(cpu);
  const std::set<int> isolated =
      parse_list(read_line("/sys/devices/system/cpu/isolated").value_or(""));
  const std::set<int> tickless =
      parse_list(read_line("/sys/devices/system/cpu/nohz_full").value_or(""));
  if (isolated.count(cpu) != 0 && tickless.count(cpu) != 0) {
    return {kCpuCheck, Level::kGood, "processor " + number + " is isolated and tickless", "", {}};
  }
  return {kCpuCheck,
          Level::kWarning,
          "processor " + number + " (port.cpu) is " +
              (isolated.count(cpu) == 0 ? "shared with other programs" : "not tickless"),
          "whatever else runs there delays every lock that is asked for meanwhile",
          {"sed -i 's/^GRUB_CMDLINE_LINUX=\"/&isolcpus=managed_irq,domain," + number +
               " nohz_full=" + number + " rcu_nocbs=" + number + " /' /etc/default/grub",
           "update-grub   # then reboot"}};
}

// The lcores take processors in a row: the last such row on the NIC's NUMA node, if that is known.
// Returns -1 if the node has no such row, as where the sockets' processors alternate.
std::int64_t best_cpu(std::int64_t lcores, const std::vector<int>& near) {
  if (near.empty()) return std::max<std::int64_t>(0, sysconf(_SC_NPROCESSORS_ONLN) - lcores);
  for (std::int64_t first = std::ssize(near) - lcores; first >= 0; --first) {
    if (near[first + lcores - 1] - near[first] == lcores - 1) return near[first];
  }
  return -1;
}

std::string advise_cpu(const Site& site, const std::vector<int>& near) {
  return "printf '[port]\\ncpu = " + std::to_string(best_cpu(site.options.port.lcores, near)) +
         "\\n'   # in " + (site.config.empty() ? std::string("driftlockd.toml") : site.config);
}

void check_numa(const Site& site, const std::vector<int>& near, Findings& findings) {
  const Options::Port& port = site.options.port;
  for (std::int64_t cpu = port.cpu; !near.empty() && cpu < port.cpu + port.lcores; ++cpu) {
    if (std::ranges::count(near, cpu) != 0) continue;
    return findings.push_back(
        {kCpuCheck,
         Level::kWarning,
         "processor " + std::to_string(cpu) + " is not on the NIC's NUMA node",
         "every datagram of that lcore crosses between two sockets",
         {advise_cpu(site, near)}});
  }
}

}  // namespace

Findings check_cpu(const Site& site) {
  if (!site.polls())
    return {{kCpuCheck, Level::kNote, "a socket's thread needs none of its own", "", {}}};
  const auto cpu = static_cast<int>(site.options.port.cpu);
  const long processors = sysconf(_SC_NPROCESSORS_ONLN);
  const std::vector<int> near = PortDevice(site.options.port).near_cpus();
  if (cpu < 0 && best_cpu(site.options.port.lcores, near) < 0) {
    return {{kCpuCheck,
             Level::kNote,
             "the lcores stay unbound on the NIC's NUMA node, whose processors are not numbered in "
             "a row",
             "",
             {}}};
  }
  if (cpu < 0) {
    return {
        {kCpuCheck,
         Level::kWarning,
         "port.cpu is not set",
         "the thread that polls moves from processor to processor, and loses its caches each time",
         {advise_cpu(site, near)}}};
  }
  if (cpu >= processors) {
    return {{kCpuCheck,
             Level::kError,
             "port.cpu is " + std::to_string(cpu) + ", and there are " +
                 std::to_string(processors) + " processors",
             "the thread that polls runs unbound",
             {"lscpu -e"}}};
  }
  Findings findings{check_isolation(cpu)};
  check_numa(site, near, findings);
  const std::string governor =
      "/sys/devices/system/cpu/cpu" + std::to_string(cpu) + "/cpufreq/scaling_governor";
  if (const auto chosen = read_line(governor); chosen && *chosen != "performance") {
    findings.push_back({kCpuCheck,
                        Level::kWarning,
                        "processor " + std::to_string(cpu) + " is governed by " + *chosen,
                        "its frequency falls when few requests come, and the next ones wait longer",
                        {"echo performance > " + governor},
                        true});
  }
  return findings;
}

}  // namespace driftlock::doctor
