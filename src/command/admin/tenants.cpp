// `driftlock key` and `driftlock namespace`: the clients' keys and the namespaces' rules, for the
// whole cluster.
#include <cstdio>
#include <map>

#include "src/answers/tenants.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/setup/keygen.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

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
std::string describe_fields(const admin::Assignments& fields) {
  std::vector<std::string> parts;
  for (const auto& [name, value] : fields)
    parts.push_back(printable(name) + "=" + printable(value));
  return joined(parts, "  ");
}

std::string describe_entry(const admin::Key& key) {
  const std::string rights = key.rights.empty() ? "no rights" : describe_fields(key.rights);
  return joined({printable(key.name), "id " + std::to_string(key.id),
                 key.source == "file" ? "in the key file" : "", key.revoked ? "REVOKED" : rights,
                 key.added_by.empty() ? "" : "added by " + printable(key.added_by)},
                "  ");
}

std::string describe_entry(const admin::Namespace& space) {
  return std::to_string(space.namespace_id) + "  " +
         (space.rules.empty() ? "no rules" : describe_fields(space.rules));
}

// Each line begins with a newline.
std::string describe_spread(const admin::Spread& spread, const admin::Assignments& limits) {
  const std::size_t nodes = spread.in_effect_at.size();
  std::string lines;
  if (nodes != 0)
    lines = (nodes == 1 ? "\nin effect at node " : "\nin effect at nodes ") +
            list_nodes(spread.in_effect_at);
  for (const admin::LateNode& node : spread.not_yet_at.value_or(std::vector<admin::LateNode>())) {
    lines += formatted(
        "\nnot yet at node {} ({}); it takes the change as soon as it reaches etcd or another node",
        node.node, printable(node.why));
  }
  if (nodes > 1 && (limits.contains("locks_max") || limits.contains("sessions_max") ||
                    limits.contains("acquires_per_second_max")))
    lines += "\nquotas count at each lcore: `driftlock status` shows what they amount to";
  if (spread.in_etcd == false) lines += "\nnot yet in etcd; the nodes write it there when they can";
  return lines + (spread.warning.empty() ? "" : "\nwarning: " + printable(spread.warning));
}

// The change is in effect, but neither the node's disk nor etcd has it.
int exit_code_of_change(const admin::Spread& spread) {
  return !spread.warning.empty() && spread.in_etcd != true ? kExitUnreachable : kExitOk;
}

std::string describe_entries(const auto& entries, const char* nothing) {
  std::string lines;
  for (const auto& each : entries) lines += (lines.empty() ? "" : "\n") + describe_entry(each);
  return lines.empty() ? nothing : lines;
}

int list_keys(const Settings& settings, const Report& report) {
  return tell(settings, report, admin::KeysQuestion(),
              [](const admin::Keys& all) { return describe_entries(all.keys, "there is no key"); });
}

int list_namespaces(const Settings& settings, const Report& report) {
  return tell(settings, report, admin::NamespacesQuestion(), [](const admin::Namespaces& all) {
    return describe_entries(all.namespaces, "no namespace has a name or rules");
  });
}

template <typename Order>
Result<admin::KeyChanged> order_key(const KeySettings& settings) {
  return ask_admin(settings, Order{{{}, settings.name, settings.rights, settings.encrypts}});
}

int key_add_command(const KeySettings& settings, const Report& report) {
  if (printable(settings.name) != settings.name)
    return report.fail(kExitUsage, "usage", "a key's name is UTF-8 without control characters");
  const Result<admin::KeyChanged> answer = order_key<admin::AddKeyOrder>(settings);
  if (!answer.ok()) return report.fail(answer.error());
  const admin::KeyChanged& key = answer.value();
  const std::string service = key.service.value_or("");
  protect_output();
  report.answer(key, key_entry(key.id, settings.name, key.key, settings.encrypts) +
                         (service.empty() ? "" : "\nservice = " + in_quotes(service)));
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    return report.fail(
        kExitOutput, "output",
        formatted(
            "the key was added, but its file cannot be written: run `driftlock key revoke {}`",
            key.id));
  }
  report.note("added " + describe_entry(key) + describe_spread(key, key.rights) +
              "\nthe output is its key file, which cannot be shown again");
  return exit_code_of_change(key);
}

int report_change(const Result<admin::KeyChanged>& key, const Report& report) {
  if (!key.ok()) return report.fail(key.error());
  report.answer(key.value(),
                describe_entry(key.value()) + describe_spread(key.value(), key->rights));
  return exit_code_of_change(key.value());
}

int key_set_command(const KeySettings& settings, const Report& report) {
  return report_change(order_key<admin::SetKeyOrder>(settings), report);
}

int key_revoke_command(const KeySettings& settings, const Report& report) {
  const Result<admin::KeyChanged> key = order_key<admin::RevokeKeyOrder>(settings);
  const int code = report_change(key, report);
  if (key.ok()) {
    report.note(formatted(
        "its locks are free when their leases end, and kept ones at their time: `driftlock holders "
        "--client {}` lists them",
        key->id));
  }
  return code;
}

int namespace_set_command(const NamespaceSettings& settings, const Report& report) {
  admin::NamespaceOrder order{{}, settings.name};
  for (const std::string& rule : settings.rules) {
    const std::size_t equals = rule.find('=');
    if (equals == std::string::npos)
      return report.fail(kExitUsage, "usage", printable(rule) + " is not KEY=VALUE");
    if (!order.rules.emplace(rule.substr(0, equals), rule.substr(equals + 1)).second)
      return report.fail(kExitUsage, "usage",
                         printable(rule.substr(0, equals)) + " is given twice");
  }
  const Result<admin::NamespaceChanged> space = ask_admin(settings, order);
  if (!space.ok()) return report.fail(space.error());
  report.answer(space.value(),
                describe_entry(space.value()) + describe_spread(space.value(), space->rules));
  return exit_code_of_change(space.value());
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
void add_listing(CommandSyntax& line, const char* help,
                 int (*list)(const Settings&, const Report&)) {
  line.runs(list);
  line.command("list", help).runs(list);
}

}  // namespace

void add_key_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("key", "the clients' keys at all nodes: list, add, set, revoke");
  add_listing(line, "the keys and their rights, without secrets", list_keys);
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
  add_listing(line, "the namespaces that have a name or rules", list_namespaces);
  CommandSyntax& set = line.command("set", "name a namespace, or change its rules");
  auto& own = set.runs_with(namespace_set_command);
  set.option("number", own.name, "the namespace's number or name").required();
  set.option("rules", own.rules,
             "each as KEY=VALUE, with the keys of namespaces.rules, such as name=billing or "
             "locks_max=100; KEY= returns to the nodes' own configuration")
      .required();
}

}  // namespace driftlock::cli
