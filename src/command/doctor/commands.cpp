#include "src/command/doctor/commands.hpp"
#include "src/command/words.hpp"

#include <pwd.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "hw/os/socket_address.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_link.hpp"
#include "src/command/commands.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/command/words.hpp"

namespace driftlock::doctor {
namespace {

using nlohmann::json;

// "net_af_xdp0,iface=eth1" names eth1.
std::string interface_of(const std::string& device) {
  const std::size_t at = device.find("iface=");
  if (at == std::string::npos) return "";
  return device.substr(at + 6, device.find(',', at) - at - 6);
}

Site look(const DoctorSettings& settings) {
  Site site;
  site.config = settings.config;
  site.options = default_options();
  // What is wrong with the file is a finding, not a failure.
  if (exists(settings.config)) static_cast<void>(read_options_file(site.options, settings.config));
  const auto use_named_socket = [&] {
    if (settings.admin.empty()) return;
    site.options.admin.socket = settings.admin;
    site.options.admin.watch_socket.clear();
  };
  use_named_socket();
  site.has_running_options = !exists(settings.config) && take_running_options(site);
  use_named_socket();
  site.interface = settings.interface;
  if (site.interface.empty()) site.interface = interface_of(site.options.port.device);
  if (site.interface.empty()) site.interface = site.options.probe.interface;
  if (site.interface.empty() && !site.polls()) {
    site.interface = interface_with_address(host_addresses(site.options.port.address).at(0));
    if (site.interface == "lo") site.interface.clear();
  }
  site.etcd = settings.etcd;
  if (getpwnam(kServiceUser) != nullptr) site.user = kServiceUser;
  return site;
}

// Nothing shows that the machine has a node, or that the user asks about one.
bool is_client(const Site& site, const DoctorSettings& settings) {
  const bool names_node = settings.as_node || settings.config != DoctorSettings().config ||
                          !(settings.only + settings.interface + settings.etcd).empty();
  return !names_node && !exists(settings.config) && !site.has_running_options;
}

// A user who has named a key in the environment wants to take locks here too.
Findings examine_node(const Site& site, const DoctorSettings& settings) {
  Findings findings = examine(site, settings.only);
  const char* const key_file = std::getenv("DRIFTLOCK_KEY_FILE");
  if (key_file != nullptr && *key_file != 0 && site.has_running_options && settings.only.empty())
    findings.push_back(try_service(settings.client));
  return findings;
}

// Runs a command as it was shown; its exit code.
int run(const std::string& command) {
  std::fflush(stdout);
  const int status = std::system(command.c_str());
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

Findings to_do(const Findings& findings) {
  Findings chosen;
  std::copy_if(
      findings.begin(), findings.end(), std::back_inserter(chosen),
      [](const Finding& finding) { return finding.setup && finding.level >= Level::kWarning; });
  return chosen;
}

}  // namespace

json describe(const Finding& finding) {
  return {{"check", finding.check}, {"level", to_string(finding.level)},
          {"what", finding.what},   {"why", finding.why},
          {"mend", finding.mend},   {"setup", finding.setup}};
}

std::string lines_of(const Finding& finding) {
  std::string lines =
      formatted("{:8} {:14} {}\n", to_string(finding.level), finding.check, finding.what);
  if (!finding.why.empty()) lines += formatted("{:23} {}\n", "", finding.why);
  for (const std::string& command : finding.mend) lines += formatted("{:23} # {}\n", "", command);
  return lines;
}

int exit_code(const Findings& findings) {
  Level worst = Level::kGood;
  for (const Finding& finding : findings) worst = std::max(worst, finding.level);
  return worst == Level::kError ? 2 : worst == Level::kWarning ? 1 : 0;
}

int doctor_command(const DoctorSettings& settings, bool as_json) {
  const Site site = look(settings);
  const Findings findings = settings.selftest           ? selftest(site)
                            : is_client(site, settings) ? examine_client(site, settings.client)
                                                        : examine_node(site, settings);
  const int code = exit_code(findings);
  if (as_json) {
    json list = json::array();
    for (const Finding& finding : findings) list.push_back(describe(finding));
    std::printf("%s\n", json{{"findings", list}, {"exit", code}}.dump().c_str());
    return code;
  }
  for (const Finding& finding : findings) std::fputs(lines_of(finding).c_str(), stdout);
  if (findings.empty() && !settings.only.empty()) {
    std::printf("no check is named %s, or it does not apply here; `driftlock doctor` shows all\n",
                printable(settings.only).c_str());
  }
  const auto count = [&findings](Level level) {
    return static_cast<std::size_t>(std::ranges::count(findings, level, &Finding::level));
  };
  std::printf("\n%s, %s%s\n", cli::counted(count(Level::kError), "error").c_str(),
              cli::counted(count(Level::kWarning), "warning").c_str(),
              to_do(findings).empty() ? "" : "; `driftlock setup` fixes some of it");
  return code;
}

int setup_command(const DoctorSettings& settings, bool as_json) {
  const Findings chosen = to_do(examine(look(settings), settings.only));
  if (settings.apply && !chosen.empty() && !is_root()) {
    std::fputs("driftlock: setup --apply needs root\n", stderr);
    return 2;
  }
  json done = json::array();
  int failed = 0;
  for (const Finding& finding : chosen) {
    if (!as_json) std::printf("%s: %s\n", finding.check.c_str(), finding.what.c_str());
    for (const std::string& command : finding.mend) {
      if (!as_json) std::printf("  # %s\n", command.c_str());
      const int code = settings.apply ? run(command) : 0;
      failed += code == 0 ? 0 : 1;
      done.push_back({{"check", finding.check},
                      {"command", command},
                      {"applied", settings.apply},
                      {"exit", code}});
      if (code == 0) continue;
      if (!as_json) std::printf("  exited %d\n", code);
      break;  // what follows builds upon it
    }
  }
  if (as_json) std::printf("%s\n", json{{"commands", done}, {"failed", failed}}.dump().c_str());
  if (failed != 0) return 2;
  if (chosen.empty()) {
    if (!as_json) std::puts("nothing to do");
    return 0;
  }
  if (settings.apply) return 0;
  if (!as_json) std::puts("\nnothing was changed: --apply does it");
  return 1;
}

}  // namespace driftlock::doctor

namespace driftlock::cli {
namespace {

doctor::DoctorSettings& add_machine_options(CommandSyntax& line,
                                            int (*command)(const doctor::DoctorSettings&, bool)) {
  const auto own = std::make_shared<doctor::DoctorSettings>();
  line.runs([own, command](const Settings& common, const Report&) {
    if (common.admin != Settings().admin && !common.admin.starts_with(kRemoteAdmin))
      own->admin = common.admin;
    own->client = common;
    return command(*own, common.json);
  });
  line.option("--node-config", own->config, "the node's options [/etc/driftlock/driftlockd.toml]");
  line.option("--interface,-i", own->interface, "the NIC [the node's]");
  line.option("--only", own->only, "one check, by its name");
  line.option("--etcd", own->etcd, "HOST:PORT of the cluster's etcd");
  return *own;
}

}  // namespace

void add_doctor_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "doctor", "what is wrong with this machine, why it matters, and what fixes it");
  auto& own = add_machine_options(line, doctor::doctor_command);
  line.flag("--node", own.as_node,
            "check it as a node's machine, even if no node runs or is configured here");
  line.flag("--selftest", own.selftest, "try the PTP clock and ptp4l instead, for 4 s");
}

void add_setup_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("setup", "what doctor can fix by itself: shows it, and does it with --apply");
  auto& own = add_machine_options(line, doctor::setup_command);
  line.flag("--apply", own.apply, "make the changes");
  line.flag(
      "--dry-run", [&own] { own.apply = false; }, "only show the changes (the default)");
}

}  // namespace driftlock::cli
