// Huge pages for packet buffers and tables.
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/port_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kPagesCheck = "huge_pages";

// `sizes` has a directory for each size of page, such as "hugepages-2048kB".
std::int64_t free_mib_in(const std::string& sizes) {
  std::int64_t free_mib = 0;
  for (const std::string& size : names_in(sizes)) {
    const std::size_t dash = size.find('-');
    if (dash == std::string::npos) continue;
    free_mib += read_number(sizes + "/" + size + "/free_hugepages").value_or(0) *
                std::atoll(size.c_str() + dash + 1) / 1024;
  }
  return free_mib;
}

// vm.nr_hugepages spreads its pages over all NUMA nodes, so the advice names the NIC's node.
Finding check_near_pages(const std::string& sizes, int node, std::int64_t wanted_mib) {
  const std::int64_t free_mib = free_mib_in(sizes);
  const std::string found =
      std::to_string(free_mib) + " MiB free on the NIC's NUMA node " + std::to_string(node);
  if (free_mib >= wanted_mib) return {kPagesCheck, Level::kGood, found, "", {}};
  const std::string count = sizes + "/hugepages-2048kB/nr_hugepages";
  const std::string pages =
      std::to_string(read_number(count).value_or(0) + (wanted_mib - free_mib + 1) / 2);
  return {kPagesCheck,
          Level::kWarning,
          found + ", " + std::to_string(wanted_mib) + " MiB wanted (port.memory_mib)",
          "the packet buffers are at another socket, or on ordinary pages",
          {"echo 'w " + count + " - - - - " + pages + "' > /etc/tmpfiles.d/driftlock-pages.conf",
           "echo " + pages + " > " + count},
          true};
}

}  // namespace

Findings check_huge_pages(const Site& site) {
  if (!site.polls() || !site.options.port.huge_pages) {
    return {{kPagesCheck, Level::kNote, "not wanted by this configuration", "", {}}};
  }
  const PortDevice device(site.options.port);
  const std::int64_t wanted_mib = device.memory_mib();
  const std::string nodes = "/sys/devices/system/node/";
  const std::string near = nodes + "node" + std::to_string(device.numa_node()) + "/hugepages";
  if (parse_list(read_line(nodes + "has_memory").value_or("")).size() > 1 &&
      !names_in(near).empty())
    return {check_near_pages(near, device.numa_node(), wanted_mib)};
  const std::int64_t free_mib = free_mib_in("/sys/kernel/mm/hugepages");
  if (free_mib >= wanted_mib) {
    return {{kPagesCheck, Level::kGood, std::to_string(free_mib) + " MiB free", "", {}}};
  }
  const std::string pages = std::to_string((wanted_mib + 1) / 2);
  return {{kPagesCheck,
           Level::kWarning,
           std::to_string(free_mib) + " MiB free, " + std::to_string(wanted_mib) +
               " MiB wanted (port.memory_mib)",
           "the port runs on ordinary pages, and misses the processor's page tables at every burst",
           {"printf 'vm.nr_hugepages = " + pages + "\\n' > /etc/sysctl.d/60-driftlock.conf",
            "sysctl -q -w vm.nr_hugepages=" + pages},
           true}};
}

}  // namespace driftlock::doctor
