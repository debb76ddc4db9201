// `driftlock key` and `driftlock namespace`: the clients' keys and the namespaces' rules, for the
// whole cluster.
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/commands.hpp"
#include "src/command/setup/keygen.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

struct KeySettings : Settings {
  std::string name;
  std::map<std::string, std::string> rights;
  bool encrypts = true;
};

struct NamespaceSettings : Settings {
  std::string name;
  std::vector<std::string> rules;
};

// "locks_max=10  write=7"
std::string describe_fields(const json& fields) {
  std::vector<std::string> parts;
  for (const auto& [name, value] : fields.items())
    parts.push_back(printable(name) + "=" + shown(fields, name.c_str()));
  return joined(parts, "  ");
}

std::string describe_key(const json& key) {
  const std::string rights = describe_fields(member(key, "rights"));
  return joined({shown(key, "name"), "id " + text(key, "id"),
                 member(key, "source") == "file" ? "in the key file" : "",
                 member(key, "revoked") == true ? "REVOKED"
                 : rights.empty()               ? "no rights"
                                                : rights,
                 key.value("added_by", "").empty() ? "" : "added by " + shown(key, "added_by")},
                "  ");
}

std::string describe_namespace(const json& space) {
  const std::string rules = describe_fields(member(space, "rules"));
  return text(space, "namespace") + "  " + (rules.empty() ? "no rules" : rules);
}

// Each line begins with a newline.
std::string describe_spread(const json& answer) {
  std::vector<std::string> nodes;
  for (const json& node : member(answer, "in_effect_at")) nodes.push_back(node.dump());
  std::string lines;
  if (!nodes.empty())
    lines = (nodes.size() == 1 ? "\nin effect at node " : "\nin effect at nodes ") +
            joined(nodes, ", ");
  for (const json& node : member(answer, "not_yet_at")) {
    lines += formatted(
        "\nnot yet at node {} ({}); it takes the change as soon as it reaches etcd or another node",
        text(node, "node"), shown(node, "why"));
  }
  const json limits = member(answer, answer.contains("rights") ? "rights" : "rules");
  if (nodes.size() > 1 && (limits.contains("locks_max") || limits.contains("sessions_max") ||
                           limits.contains("acquires_per_second_max")))
    lines += "\nquotas count at each lcore: `driftlock status` shows what they amount to";
  if (member(answer, "in_etcd") == false)
    lines += "\nnot yet in etcd; the nodes write it there when they can";
  return lines + (answer.contains("warning") ? "\nwarning: " + shown(answer, "warning") : "");
}

// The change is in effect, but neither the node's disk nor etcd has it.
int exit_code_of_change(const json& answer) {
  return answer.contains("warning") && member(answer, "in_etcd") != true ? kExitUnreachable
                                                                         : kExitOk;
}

int list_entries(const Settings& settings, const Report& report, const char* command,
                 std::string (*describe)(const json&)) {
  const AdminAnswer answer = ask_admin(settings, {{"command", command}});
  if (!answer.ok()) return answer.fail(report);
  std::vector<std::string> lines;
  for (const json& each : member(answer.value(), command)) lines.push_back(describe(each));
  report.result(answer.value(),
                lines.empty() ? "no namespace has a name or rules" : joined(lines, "\n"));
  return kExitOk;
}

AdminAnswer order_key(const KeySettings& settings, const std::string& action) {
  return ask_admin(settings, {{"command", "keys"},
                              {"action", action},
                              {"name", settings.name},
                              {"rights", settings.rights},
                              {"encrypt", settings.encrypts}});
}

int key_add_command(const KeySettings& settings, const Report& report) {
  if (printable(settings.name) != settings.name)
    return report.fail(kExitUsage, "usage", "a key's name is UTF-8 without control characters");
  const AdminAnswer answer = order_key(settings, "add");
  if (!answer.ok()) return answer.fail(report);
  const json& key = answer.value();
  const std::string service = key.value("service", "");
  protect_output();
  report.result(key, key_entry(key.value("id", std::uint64_t{0}), settings.name, text(key, "key"),
                               settings.encrypts) +
                         (service.empty() ? "" : "\nservice = " + in_quotes(service)));
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    return report.fail(
        kExitOutput, "output",
        "the key was added, but its file cannot be written: run `driftlock key revoke " +
            text(key, "id") + "`");
  }
  report.note("added " + describe_key(key) + describe_spread(key) +
              "\nthe output is its key file, which cannot be shown again");
  return exit_code_of_change(key);
}

int change_key(const KeySettings& settings, const Report& report, const std::string& action) {
  const AdminAnswer answer = order_key(settings, action);
  if (!answer.ok()) return answer.fail(report);
  report.result(answer.value(), describe_key(answer.value()) + describe_spread(answer.value()));
  if (action == "revoke") {
    report.note(
        "its locks are free when their leases end, and kept ones at their time: `driftlock holders "
        "--client " +
        text(answer.value(), "id") + "` lists them");
  }
  return exit_code_of_change(answer.value());
}

int key_set_command(const KeySettings& settings, const Report& report) {
  return change_key(settings, report, "set");
}

int key_revoke_command(const KeySettings& settings, const Report& report) {
  return change_key(settings, report, "revoke");
}

int namespace_set_command(const NamespaceSettings& settings, const Report& report) {
  json rules = json::object();
  for (const std::string& rule : settings.rules) {
    const std::size_t equals = rule.find('=');
    if (equals == std::string::npos)
      return report.fail(kExitUsage, "usage", printable(rule) + " is not KEY=VALUE");
    if (rules.contains(rule.substr(0, equals)))
      return report.fail(kExitUsage, "usage",
                         printable(rule.substr(0, equals)) + " is given twice");
    rules[rule.substr(0, equals)] = rule.substr(equals + 1);
  }
  const AdminAnswer answer = ask_admin(
      settings,
      {{"command", "namespaces"}, {"action", "set"}, {"name", settings.name}, {"rules", rules}});
  if (!answer.ok()) return answer.fail(report);
  report.result(answer.value(),
                describe_namespace(answer.value()) + describe_spread(answer.value()));
  return exit_code_of_change(answer.value());
}

void add_right_options(CommandSyntax& line, KeySettings& own) {
  const auto add = [&](const char* option, const char* right, const char* help) {
    return line.callback(
        option, [&own, right](const std::string& value) { own.rights[right] = value; }, help);
  };
  add("--write", "write", "namespaces in which it may take any lock, as 7,100-199,billing or '*'");
  add("--read", "read", "namespaces in which it may take shared locks");
  add("--watch", "watch", "namespaces in which it may ask who holds a lock");
  add("--operate", "operate", "what it may do with --admin tls://HOST")
      .one_of({"none", "look", "act"});
  add("--locks-max", "locks_max", "locks held or waited for, at each lcore; 0: no limit");
  add("--sessions-max", "sessions_max", "sessions, likewise");
  add("--acquires-per-second-max", "acquires_per_second_max", "acquires a second, likewise");
}

// `driftlock key` and `driftlock namespace` list, too.
void add_listing(CommandSyntax& line, const char* help, const char* command,
                 std::string (*describe)(const json&)) {
  const auto list = [command, describe](const Settings& settings, const Report& report) {
    return list_entries(settings, report, command, describe);
  };
  line.runs(list);
  line.command("list", help).runs(list);
}

}  // namespace

void add_key_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("key", "the clients' keys at all nodes: list, add, set, revoke");
  add_listing(line, "the keys and their rights, without secrets", "keys", describe_key);
  CommandSyntax& add = line.command(
      "add", "make a key, and print its key file; without rights it may lock in namespace 0");
  auto& added = add.runs_with(key_add_command);
  add.option("name", added.name, "the key's name").required();
  add_right_options(add, added);
  add.flag(
      "--no-encrypt", [&added] { added.encrypts = false; }, "its sessions need only be signed");
  CommandSyntax& set = line.command("set", "change a key's rights or quotas");
  auto& changed = set.runs_with(key_set_command);
  set.option("name", changed.name, "the key's name or id").required();
  add_right_options(set, changed);
  CommandSyntax& revoke = line.command("revoke", "end a key and its sessions for good");
  revoke.option("name", revoke.runs_with(key_revoke_command).name, "the key's name or id")
      .required();
}

void add_namespace_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("namespace", "the namespaces' names and rules at all nodes: list, set");
  add_listing(line, "the namespaces that have a name or rules", "namespaces", describe_namespace);
  CommandSyntax& set = line.command("set", "name a namespace, or change its rules");
  auto& own = set.runs_with(namespace_set_command);
  set.option("number", own.name, "the namespace's number or name").required();
  set.option("rules", own.rules,
             "each as KEY=VALUE, with the keys of namespaces.rules, such as name=billing or "
             "locks_max=100; KEY= returns to the nodes' own configuration")
      .required();
}

}  // namespace driftlock::cli
