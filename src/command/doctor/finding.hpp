// A finding of `driftlock doctor`: the fact, why it matters, and the commands that fix it. Plain
// values; each check (check_*.cpp) inspects one aspect of this machine and changes nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/node/config/options.hpp"

namespace driftlock::doctor {

enum class Level : std::uint8_t {
  kGood,
  kNote,     // information; no action needed
  kWarning,  // works, but worse than it could
  kError,    // does not work, or is not safe
};
const char* to_string(Level level);

struct Finding {
  std::string check;  // "huge_pages"
  Level level = Level::kGood;
  std::string what;
  std::string why;
  // For a shell, as root, in this order. `driftlock setup --apply` runs those of findings that say
  // `setup`; the others need a person (a reboot, a choice, another machine).
  std::vector<std::string> mend{};
  bool setup = false;
};
using Findings = std::vector<Finding>;

// The configuration of the node that the machine is checked for.
struct Site {
  Options options;                   // of the node: its file, else the defaults
  std::string config;                // that file, if it is there
  std::string interface;             // of the datagrams; empty: none is known
  std::string etcd;                  // HOST:PORT; empty: no cluster
  std::string user = "";             // that the service runs as; empty: not installed
  bool has_running_options = false;  // there is no file; `options` are the running node's
  [[nodiscard]] bool polls() const { return options.port.kind == "dpdk"; }
};

// The socket at which this user best asks the running node.
[[nodiscard]] const std::string& node_socket(const Site& site);
// False if no node answers.
bool take_running_options(Site& site);
// The clock as the running node sees it, inside its sandbox. Empty if no node answers.
[[nodiscard]] Findings check_running_clock(const Site& site);

Findings check_configuration(const Site& site);
Findings check_nic(const Site& site);
Findings check_pci(const Site& site);
Findings check_dpdk_driver(const Site& site);
Findings check_selinux(const Site& site);
Findings check_timestamping(const Site& site);
Findings check_phc(const Site& site);
Findings check_time_sync(const Site& site);
Findings check_clock(const Site& site);
Findings check_huge_pages(const Site& site);
Findings check_cpu(const Site& site);
Findings check_irq(const Site& site);
Findings check_bpf(const Site& site);
Findings check_cut_off(const Site& site);
Findings check_ports(const Site& site);
Findings check_keys(const Site& site);
Findings check_node(const Site& site);
Findings check_etcd(const Site& site);

// Runs all checks in this order, or the one named by `only`.
[[nodiscard]] Findings examine(const Site& site, const std::string& only);

// Tries the PTP clock and ptp4l for some 4 s; changes nothing.
[[nodiscard]] Findings selftest(const Site& site);

// The service user that the package creates.
inline constexpr const char* kServiceUser = "driftlock";

}  // namespace driftlock::doctor
