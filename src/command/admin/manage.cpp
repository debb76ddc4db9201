// What an operator looks into and sets right at a running node, through its admin socket: single
// clients, the log's level, the clients' keys.
#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct LogLevelSettings : Settings {
  std::string level;
};

using nlohmann::json;

int tell(const Settings& settings, const Report& report, const json& question,
         const std::string& done) {
  const AdminAnswer answer = ask_admin(settings, question);
  if (!answer.ok()) return answer.fail(report);
  report.result(answer.value(), done);
  return kExitOk;
}

}  // namespace

std::string describe_client(const json& client) {
  std::string line = client_name(client) + "  id " + text(client, "client_id") + "  sessions " +
                     text(client, "sessions") + "  operations " + text(client, "operations") +
                     "  holding " + text(client, "holding");
  if (client.contains("silent_ms")) {
    line += "  heard " + format_duration(number(client, "silent_ms") * kMillisecond) + " ago";
  }
  if (const Nanoseconds off_ns = number(client, "clock_off_ns"); off_ns != 0) {
    line += "  clock " + format_duration(std::abs(off_ns)) + (off_ns > 0 ? " ahead" : " behind");
  }
  if (const Nanoseconds term_ns = number(client, "shortest_term_ns"); term_ns != 0)
    line += "  shortest term it would survive " + format_duration(term_ns);
  if (const json slow = member(client, "slow"); !slow.empty())
    line += "  slow " + shown(slow, "where") + " (" + format_duration(number(slow, "by_ns")) + ")";
  if (client.contains("cause")) {
    line += "  score " + formatted("{:.3g}", client.value("score", 0.0)) + " for " +
            text(client, "cause");
  }
  std::vector<std::string> opinions;
  const json detectors = member(client, "detectors");
  for (const auto& [name, score] : detectors.items())
    opinions.push_back(
        name + (score.is_number() ? formatted(" {:.3g}", score.get<double>()) : " learning"));
  if (!opinions.empty()) line += "  (" + joined(opinions, ", ") + ")";
  return line + (member(client, "suspect") == true ? "  SUSPECT" : "");
}

int clients_command(const SearchSettings& settings, const Report& report) {
  const AdminAnswer answer = ask_admin(settings, question_for("clients", settings));
  if (!answer.ok()) return answer.fail(report);
  std::string lines;
  for (const json& client : member(answer.value(), "clients")) {
    lines += (lines.empty() ? "" : "\n") + describe_client(client);
    for (const json& finding : member(client, "findings")) {
      lines +=
          (member(finding, "suspect") == true ? "\n  suspect: " : "\n  ") + shown(finding, "text");
    }
  }
  lines = with_unknown(answer.value(), lines,
                       (settings.of_client + settings.of_host + settings.search).empty()
                           ? "no client has a session"
                           : "no such client has a session");
  if (member(answer.value(), "truncated") == true) lines += "\n... (--limit shows more)";
  report.result(answer.value(), lines);
  return kExitOk;
}

int log_level_command(const LogLevelSettings& settings, const Report& report) {
  return tell(settings, report, {{"command", "log_level"}, {"level", settings.level}},
              "log level " + settings.level);
}

int reload_keys_command(const Settings& settings, const Report& report) {
  const AdminAnswer answer = ask_admin(settings, {{"command", "reload_keys"}});
  if (!answer.ok()) return answer.fail(report);
  std::string lines = "the clients' keys are read again";
  if (answer.value().contains("sessions_in_clear")) {
    lines += "\nsessions ended by that: " + text(answer.value(), "sessions_ended") +
             ", under a former key: " + text(answer.value(), "sessions_of_former_keys") +
             ", not encrypted: " + text(answer.value(), "sessions_in_clear");
  }
  for (const json& id : member(answer.value(), "removed_ids"))
    lines += "\nthe key with id " + id.dump() + " has left the file, and ends at all nodes";
  for (const json& node : member(answer.value(), "nodes_with_other_keys"))
    lines += "\nnode " + node.dump() + " has other keys: copy the file, and run this command there";
  for (const json& id : member(answer.value(), "revoked_ids"))
    lines += "\nthe file's key with id " + id.dump() +
             " is revoked, or was removed at another node: a new key needs another id";
  for (const json& edited : member(answer.value(), "edited_options")) {
    if (!edited.is_string()) continue;
    lines += "\nnot read again, waits for the next start: " + printable(edited.get<std::string>());
  }
  report.result(answer.value(), lines);
  return kExitOk;
}

void add_clients_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("clients", "who asks how much, is silent, or is suspect");
  auto& own = line.runs_with(clients_command);
  line.option("--limit", own.limit, "clients shown at most [100]");
  add_search_options(line, own);
}

void add_log_level_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("log-level", "what the node says from now on");
  const std::vector<std::string> levels{"debug", "info", "warning", "error", "off"};
  line.option("level", line.runs_with(log_level_command).level,
              "debug, info, warning, error or off")
      .required()
      .one_of(levels);
  line.suggest(levels);
}

void add_reload_keys_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("reload-keys", "have the node read its clients' keys again");
  line.runs(reload_keys_command);
}

}  // namespace driftlock::cli
