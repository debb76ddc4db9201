// What an operator looks into and sets right at a running node, through its admin socket: single
// clients, the log's level, the clients' keys.
#include "src/answers/clients.hpp"
#include "src/answers/tenants.hpp"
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

std::string describe_client(const admin::ListedClient& client) {
  std::string line =
      formatted("{}  id {}  sessions {}  operations {}  holding {}", printable(client.name),
                client.client_id, client.sessions, client.operations, client.holding);
  if (client.silent_ms)
    line += "  heard " + format_duration(*client.silent_ms * kMillisecond) + " ago";
  if (const Nanoseconds off_ns = client.clock_off_ns; off_ns != 0)
    line += "  clock " + format_duration(std::abs(off_ns)) + (off_ns > 0 ? " ahead" : " behind");
  line += "  shortest term it would survive " + format_duration(client.shortest_term_ns);
  if (client.slow)
    line += "  slow " + printable(client.slow->where) + " (" + format_duration(client.slow->by_ns) +
            ")";
  if (!client.cause.empty()) line += formatted("  score {:.3g} for {}", client.score, client.cause);
  std::vector<std::string> opinions;
  for (const auto& [name, score] : client.detectors)
    opinions.push_back(name + (score ? formatted(" {:.3g}", *score) : " learning"));
  if (!opinions.empty()) line += "  (" + joined(opinions, ", ") + ")";
  if (client.suspect) line += "  SUSPECT";
  for (const admin::ShownFinding& finding : client.findings)
    line += (finding.suspect ? "\n  suspect: " : "\n  ") + printable(finding.text);
  return line;
}

std::string describe_reload(const admin::KeysReloaded& answer) {
  std::string lines = formatted(
      "the clients' keys are read again\nsessions ended by that: {}, under a former key: {}, not "
      "encrypted: {}",
      answer.sessions_ended, answer.sessions_of_former_keys, answer.sessions_in_clear);
  for (const std::uint64_t id : answer.removed_ids)
    lines += formatted("\nthe key with id {} has left the file, and ends at all nodes", id);
  for (const std::uint16_t node : answer.nodes_with_other_keys)
    lines += formatted("\nnode {} has other keys: copy the file, and run this command there", node);
  for (const std::uint64_t id : answer.revoked_ids)
    lines += formatted(
        "\nthe file's key with id {} is revoked, or was removed at another node: a new key needs "
        "another id",
        id);
  for (const std::string& edited : answer.edited_options)
    lines += "\nnot read again, waits for the next start: " + printable(edited);
  return lines;
}

}  // namespace

int clients_command(const SearchSettings& settings, const Report& report) {
  const bool is_filtered = !(settings.of_client + settings.of_host + settings.search).empty();
  return tell(settings, report, admin::ClientsQuestion{search_of(settings)},
              [&](const admin::Clients& answer) {
                std::string lines;
                for (const admin::ListedClient& client : answer.clients)
                  lines += (lines.empty() ? "" : "\n") + describe_client(client);
                return with_unknown(answer, lines,
                                    settings.skip != 0 ? "the list ends before this page"
                                    : is_filtered      ? "no such client has a session"
                                                       : "no client has a session") +
                       (answer.truncated ? "\n... (--limit shows more, --skip later ones)" : "");
              });
}

int log_level_command(const LogLevelSettings& settings, const Report& report) {
  return tell(settings, report, admin::LogLevelOrder{{}, settings.level},
              [](const admin::LogLevelSet& set) { return "log level " + set.level; });
}

int reload_keys_command(const Settings& settings, const Report& report) {
  return tell(settings, report, admin::ReloadKeysOrder(), describe_reload);
}

void add_clients_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("clients", "who asks how much, is silent, or is suspect");
  auto& own = line.runs_with(clients_command);
  line.option("--limit", own.limit, "clients shown at most [100]");
  line.option("--skip", own.skip, "number of matches to skip [0]");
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
