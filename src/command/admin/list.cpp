// `driftlock list`: the locks in use in this client's namespace. It needs no admin socket.
#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {
namespace {

struct ListSettings : Settings {
  std::string prefix;
};

std::string describe_in_use(const LockInUse& lock) {
  std::string line = printable(lock.name);
  if (lock.holders != 0) {
    line += std::string("  ") + to_string(lock.mode) + "  holders " + std::to_string(lock.holders) +
            "  token " + std::to_string(lock.token);
  }
  return line + (lock.is_kept ? "  kept" : "") + (lock.is_suspended ? "  suspended" : "") +
         "  waiting " + std::to_string(lock.waiters);
}

int list_command(const ListSettings& settings, const Report& report) {
  Signals signals;
  const Connection connection = connect(settings, signals);
  if (!connection.client)
    return report.fail(connection.exit_code, "no_session", connection.message);
  const Result<std::vector<LockInUse>> locks = connection.client->list(settings.prefix);
  if (!locks.ok()) return fail_question(report, locks.error());
  nlohmann::json found = nlohmann::json::array();
  std::string lines;
  for (const LockInUse& lock : locks.value()) {
    found.push_back({{"namespace", settings.namespace_id},
                     {"key", lock.name},
                     {"mode", to_string(lock.mode)},
                     {"holders", lock.holders},
                     {"waiters", lock.waiters},
                     {"token", lock.token},
                     {"kept", lock.is_kept},
                     {"suspended", lock.is_suspended}});
    lines += (lines.empty() ? "" : "\n") + describe_in_use(lock);
  }
  report.result({{"locks", found}, {"complete", true}},
                lines.empty() ? "no such lock is held or waited for" : lines);
  return kExitOk;
}

}  // namespace

void add_list_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("list", "the locks in use in this client's namespace");
  line.option("prefix", line.runs_with(list_command).prefix,
              "only locks whose names begin with this text");
}

}  // namespace driftlock::cli
