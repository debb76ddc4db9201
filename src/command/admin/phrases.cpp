#include "src/command/admin/phrases.hpp"

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

std::string describe_member(const json& node) {
  const std::string line = formatted("\nnode {:<4} {}  ", text(node, "node"), shown(node, "name")) +
                           counted(number(node, "slots"), "slot");
  if (node.contains("unknown")) return line + "  unknown: " + shown(node, "unknown");
  return line + (member(node, "ready") == true ? "  ready" : "  NOT READY") + "  clock " +
         text(member(node, "clock"), "state") + "  " + counted(number(node, "locks"), "lock") +
         "  " + counted(number(node, "waiters"), "waiter") + "  " +
         counted(number(node, "sessions"), "session") + "  up " +
         format_duration(number(node, "uptime_s") * kSecond);
}

// The holder that a client in a deadlock waits for; empty if the answer does not list the lock.
std::string name_blocker(const json& holders, const json& edge) {
  for (const json& lock : member(holders, "locks")) {
    if (member(lock, "key") != edge["key"] || member(lock, "namespace") != edge["namespace"])
      continue;
    const json all = member(lock, "holders");
    for (const json& holder : all) {
      if (all.size() == 1 || member(holder, "session_id") == edge["waits_for"])
        return ", held by " + name_claimant(holder);
    }
  }
  return "";
}

}  // namespace

std::string describe_deadlocks(const json& holders) {
  std::string lines;
  for (const json& cycle : member(holders, "deadlocks")) {
    lines += "\nDEADLOCK, these clients wait for each other:";
    for (const json& edge : cycle) {
      lines += "\n  session " + text(edge, "session_id") + " waits for session " +
               text(edge, "waits_for") + " on " + lock_label(edge) + "  since " +
               format_duration(number(edge, "waited_ms") * kMillisecond) +
               name_blocker(holders, edge);
    }
  }
  return lines;
}

void add_search_options(CommandSyntax& line, SearchSettings& own) {
  line.option("--client", own.of_client, "only this client: its key's name or id");
  line.option("--host", own.of_host, "only clients on this host: its name or address");
  line.option("--search", own.search, "a part of the name of a lock, client, program or host");
  line.flag("--local", own.local, "this node alone, not the whole cluster");
}

json question_for(const char* command, const SearchSettings& settings) {
  json question{{"command", command}, {"limit", settings.limit}};
  if (!settings.local) question["scope"] = "cluster";
  if (!settings.key.empty()) question["key"] = settings.key;
  if (settings.namespace_id != 0 || settings.has_namespace)
    question["namespace"] = settings.namespace_id;
  if (!settings.of_host.empty()) question["host"] = settings.of_host;
  if (!settings.search.empty()) question["search"] = settings.search;
  if (const json id = json::parse(settings.of_client, nullptr, false); id.is_number_unsigned()) {
    question["client_id"] = id;
  } else if (!settings.of_client.empty()) {
    question["client"] = settings.of_client;
  }
  return question;
}

std::string client_name(const json& client) {
  return client.contains("name") ? shown(client, "name") : "client " + text(client, "client_id");
}

std::string name_claimant(const json& claimant) {
  const std::string more = joined({claimant.contains("who") ? shown(claimant, "who") : "",
                                   claimant.contains("address") ? shown(claimant, "address") : ""},
                                  "; ");
  return client_name(claimant) + (more.empty() ? "" : " (" + more + ")");
}

std::string describe_problems(const json& answer) {
  std::string lines;
  for (const json& problem : member(answer, "problems")) {
    const bool stops_node = member(problem, "text") == member(answer, "not_ready_because");
    lines += stops_node                          ? "\nNOT READY "
             : text(problem, "level") == "error" ? "\nerror     "
                                                 : "\nwarning   ";
    lines += shown(problem, "text");
    for (const json& detail : member(problem, "details"))
      lines += "\n          " + printable(detail.is_string() ? detail.get<std::string>() : "");
    if (problem.contains("remedy")) lines += "\n          remedy: " + shown(problem, "remedy");
  }
  return lines;
}

std::string describe_members(const json& status) {
  const json nodes = member(status, "nodes");
  if (nodes.empty()) return "";
  std::string lines;
  int ready = 0;
  for (const json& node : nodes) {
    lines += describe_member(node);
    ready += member(node, "ready") == true ? 1 : 0;
  }
  return "\ncluster   " + std::to_string(ready) + " of " + counted(nodes.size(), "node") +
         " ready" + lines;
}

std::string with_unknown(const json& answer, const std::string& lines, const std::string& nothing) {
  if (!answer.contains("incomplete")) return lines.empty() ? nothing : lines;
  return lines + (lines.empty() ? "unknown: " : "\nthere may be more: ") +
         shown(answer, "incomplete");
}

}  // namespace driftlock::cli
