// The running node, by what it says at its admin socket.
#include <unistd.h>

#include "hw/client/key_file.hpp"
#include "src/answers/status.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"

namespace driftlock::doctor {
namespace {

constexpr const char* kNode = "node";

Findings ask_node(const std::string& socket) {
  cli::Settings settings;
  settings.admin = socket;
  settings.timeout_ns = 4 * kSecond;
  const auto status = cli::ask_admin(settings, cli::for_cluster<admin::StatusQuestion>());
  admin::HoldersQuestion for_lcores;
  for_lcores.limit = 1;
  if (!status.ok() || !cli::ask_admin(settings, for_lcores).ok()) {
    return {{kNode,
             Level::kError,
             "the node hangs, or has crashed",
             status.ok() ? "an lcore does not answer" : status.error().message,
             {"journalctl -u driftlockd -n 50", "systemctl restart driftlockd"}}};
  }
  Findings findings;
  for (const admin::ListedProblem& problem : status->problems) {
    findings.push_back(
        {kNode,
         problem.level == admin::ProblemLevel::kError ? Level::kError : Level::kWarning,
         printable(problem.text),
         "remedy: " + printable(problem.remedy),
         {"driftlock status"}});
  }
  if (!findings.empty()) return findings;
  if (status->ready) return {{kNode, Level::kGood, "the node runs and grants locks", ""}};
  return {{kNode,
           Level::kError,
           "the node grants no locks",
           printable(status->not_ready_because),
           {"driftlock status"}}};
}

}  // namespace

const std::string& node_socket(const Site& site) {
  const Options::Admin& admin = site.options.admin;
  return access(admin.watch_socket.c_str(), W_OK) == 0 ? admin.watch_socket : admin.socket;
}

bool take_running_options(Site& site) {
  cli::Settings settings;
  settings.admin = node_socket(site);
  settings.timeout_ns = kSecond;
  const Result<admin::OptionValues> values = cli::ask_admin(settings, admin::OptionsQuestion());
  if (!values.ok()) return false;
  for (const auto& [name, value] : values.value()) {
    // A later release may have options that this one does not know.
    if (const OptionRow* row = find_option(name))
      static_cast<void>(set_option(site.options, *row, value));
  }
  return true;
}

Findings check_node(const Site& site) {
  const Options::Admin& admin = site.options.admin;
  const std::string& socket = node_socket(site);
  if (!exists(socket))
    return {
        {kNode, Level::kNote, "no node runs here: there is no " + socket + " (admin.socket)", ""}};
  if (access(socket.c_str(), W_OK) != 0)
    return {{kNode,
             Level::kNote,
             "you may not ask the node at " + socket,
             "",
             {"sudo driftlock doctor"}}};
  Findings findings = ask_node(socket);
  if (shares_group(kLocalKeyFile, admin.socket)) {
    findings.push_back({kNode,
                        Level::kNote,
                        "whoever may lock on this machine may also operate the node",
                        "one group has both the local key and the admin socket",
                        {"usermod -aG driftlock-lock USER   # for each user who locks",
                         std::string("chgrp driftlock-lock ") + kLocalKeyFile,
                         "gpasswd -d USER driftlock   # for each non-operator"}});
  }
  return findings;
}

}  // namespace driftlock::doctor
