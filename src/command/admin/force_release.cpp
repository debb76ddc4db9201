// `driftlock force-release`. It breaks mutual exclusion, so it refuses a name that fits several
// held locks, and says whose lock it took. It takes many locks only with --yes.
#include <nlohmann/json.hpp>
#include <vector>

#include "src/base/printable.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/admin/held_lock.hpp"
#include "src/command/admin/holders.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

struct ForceReleaseSettings : HoldersFilter {
  std::uint64_t token = 0;  // of the holder meant; 0: all
  bool is_confirmed = false;
};

AdminAnswer order_release(const Settings& settings, std::uint16_t namespace_id,
                          const std::string& key, std::uint64_t token) {
  return ask_admin(settings, {{"command", "force_release"},
                              {"scope", "cluster"},
                              {"namespace", namespace_id},
                              {"key", key},
                              {"token", token}});
}

// One entry for each hold. A node lists a lock with all its holders, also if the client only waits.
json holds_of(const std::string& client, const json& answer) {
  const char* field = json::parse(client, nullptr, false).is_number() ? "client_id" : "name";
  json holds = json::array();
  for (const json& lock : member(answer, "locks")) {
    for (const json& holder : member(lock, "holders")) {
      if (!client.empty() && text(holder, field) != client) continue;
      if (member(holder, "token") == 0) continue;  // in an order, that means all holders
      holds.push_back({{"namespace", lock["namespace"]},
                       {"key", lock["key"]},
                       {"token", holder["token"]},
                       {"held_by", name_claimant(holder)}});
      if (lock.contains("namespace_name")) holds.back()["namespace_name"] = lock["namespace_name"];
    }
  }
  return holds;
}

std::string describe_holds(const json& holds) {
  std::string lines;
  for (const json& hold : holds)
    lines +=
        lock_label(hold) + "  " + text(hold, "held_by") + "  token " + text(hold, "token") + "\n";
  return lines;
}

std::string nothing_fits(const HoldersFilter& filter) {
  std::string words = "no lock is held";
  if (!filter.of_client.empty()) words += " by a client \"" + printable(filter.of_client) + '"';
  if (!filter.prefix.empty()) words += " with the prefix \"" + printable(filter.prefix) + '"';
  if (!filter.has_namespace && filter.prefix.find(':') != std::string::npos)
    words += "; a prefix has no namespace, so give that with -n";
  return words;
}

// Each order names a token, so a lock that has got another holder meanwhile is left alone.
int release_holds(const Settings& settings, json result, const Report& report) {
  json released = json::array();
  for (const json& hold : result["holds"]) {
    const AdminAnswer answer =
        order_release(settings, hold["namespace"], hold["key"], hold["token"]);
    if (answer.reason() == "not_held") continue;
    if (!answer.ok()) {
      if (!released.empty())
        report.note("stopped after these holds were released:\n" + describe_holds(released));
      return answer.fail(report);
    }
    released.push_back(hold);
    for (const char* field : {"warning", "done_at"}) {
      if (answer.value().contains(field)) result[field] = answer.value()[field];
    }
  }
  std::string lines = describe_holds(released) + "released: " + std::to_string(released.size()) +
                      " of " + std::to_string(result["holds"].size());
  if (released.size() != result["holds"].size()) lines += "; the others had ended or were moving";
  if (result.contains("warning")) lines += "\nwarning: " + text(result, "warning");
  result.update({{"released", released.size()}, {"holds", released}});
  report.result(result, with_unknown(result, lines, ""));
  return kExitOk;
}

int release_many(ForceReleaseSettings settings, const Report& report) {
  if (!settings.key.empty() || settings.token != 0)
    return report.fail(kExitUsage, "usage", "--prefix and --client take no name and no --token");
  settings.limit = UINT32_MAX;
  const AdminAnswer answer = ask_holders(settings);
  if (!answer.ok()) return answer.fail(report);
  const json holds = holds_of(settings.of_client, answer.value());
  for (const json& hold : holds) {
    if (!settings.of_client.empty() || hold["namespace"] == settings.namespace_id) continue;
    return report.fail(kExitRefused, "ambiguous",
                       "nothing was released: give the namespace with -n, since the prefix fits " +
                           lock_label(hold));
  }
  json result{{"holds", holds}, {"released", 0}};
  if (member(answer.value(), "truncated") == true) result["incomplete"] = "the list was cut";
  if (answer.value().contains("incomplete")) result["incomplete"] = answer.value()["incomplete"];
  if (holds.empty())
    return report.fail(kExitRefused, "not_held", with_unknown(result, "", nothing_fits(settings)));
  if (settings.is_confirmed) return release_holds(settings, std::move(result), report);
  const std::string advice = "nothing was released; with --yes the command takes the above, " +
                             std::to_string(holds.size()) + " in all";
  report.result(result, with_unknown(result, describe_holds(holds) + advice, ""));
  return kExitRefused;
}

}  // namespace

int force_release_command(const ForceReleaseSettings& settings, const Report& report) {
  if (!settings.prefix.empty() || !settings.of_client.empty())
    return release_many(settings, report);
  if (settings.key.empty()) {
    return report.fail(kExitUsage, "usage", "give a lock's name, --prefix or --client");
  }
  const FoundLock found = find_held_lock(settings, settings.token, report);
  if (!found.lock) return found.exit_code;
  const HeldLockName& lock = *found.lock;
  const AdminAnswer answer = order_release(settings, lock.namespace_id, lock.key, settings.token);
  if (!answer.ok()) return answer.fail(report);
  json result = answer.value();
  result.update({{"namespace", lock.namespace_id}, {"key", lock.key}, {"held_by", lock.holders}});
  report.result(result,
                "released " + lock.name() +
                    (lock.holders.empty() ? "" : ", which was held by " + lock.holders) +
                    (result.contains("warning") ? "\nwarning: " + text(result, "warning") : ""));
  return kExitOk;
}

void add_force_release_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("force-release",
                                       "take a lock from its holders at once, although they may "
                                       "work on; `take-back` is the safe way");
  auto& own = line.runs_with(force_release_command);
  // An empty filter would widen the other one.
  const auto not_empty = [](const std::string& word) {
    return std::string(word.empty() ? "it is empty (an unset variable?)" : "");
  };
  line.option("key", own.key, "the lock's name, or NAMESPACE:NAME as lists print it")
      .translated(not_empty, "");
  line.option("--prefix", own.prefix, "all locks whose names begin with this text")
      .translated(not_empty, "");
  line.option("--client", own.of_client, "all holds of this client: its key's name or id")
      .translated(not_empty, "");
  line.flag("--yes", own.is_confirmed, "without it, --prefix and --client only list the holds");
  line.option("--token", own.token, "only from the holder with this token")
      .translated(check_token_word, "TOKEN");
}

}  // namespace driftlock::cli
