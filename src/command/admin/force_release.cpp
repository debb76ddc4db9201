// `driftlock force-release`: `take-back`, and then the release of what stays kept. With --now it
// does not wait for the holders, and so breaks mutual exclusion. It refuses a name that fits
// several held locks, and says whose lock it took. It takes many locks only with --yes.
#include <deque>
#include <nlohmann/json.hpp>
#include <vector>

#include "src/base/printable.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/admin/held_lock.hpp"
#include "src/command/admin/holders.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/admin/take_back.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

struct ForceReleaseSettings : HoldersFilter {
  std::uint64_t token = 0;  // of the holder meant; 0: all
  bool is_confirmed = false;
  bool is_immediate = false;
  Nanoseconds grace_ns = kUsualGraceNs;
};

constexpr const char* kListIsCut = "the list was cut";
// An order with this token releases nothing. Its refusal says what the node knows of the lock.
constexpr std::uint64_t kNobodysToken = INT64_MAX;

AdminAnswer order_release(const Settings& settings, std::uint16_t namespace_id,
                          const std::string& key, std::uint64_t token, bool awaits_store = true) {
  return ask_admin(settings, {{"command", "force_release"},
                              {"scope", "cluster"},
                              {"namespace", namespace_id},
                              {"key", key},
                              {"token", token},
                              {"awaits_store", awaits_store}});
}

int fail_unstored(const json& answer, const Report& report) {
  return report.fail(kExitUnreachable, "not_stored", text(answer, "warning"));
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
      if (is_only_kept(holder)) holds.back()["only_kept"] = true;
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

HeldLockName lock_of(const json& hold) {
  HeldLockName lock{hold["namespace"], hold["key"]};
  lock.tokens = {hold["token"].get<std::uint64_t>()};
  return lock;
}

// Returns once that hold's holder has stopped, and marks the hold unless it stays kept.
int await_holder(const ForceReleaseSettings& settings, json& hold, const Report& report) {
  const TakenBack taken = take_back(settings, lock_of(hold), settings.grace_ns, report);
  if (taken.kept.empty()) hold["stopped"] = true;
  return taken.exit_code;
}

// The holders stop side by side. A node follows only a limited number of orders, so after a refusal
// the command waits for the oldest order, and tries again.
int stop_holders(const ForceReleaseSettings& settings, json& result, const Report& report) {
  std::deque<json*> ordered;
  const auto await_oldest = [&] {
    json& oldest = *ordered.front();
    ordered.pop_front();
    return await_holder(settings, oldest, report);
  };
  const bool is_complete = !result.contains("incomplete") || result["incomplete"] == kListIsCut;
  for (json& hold : result["holds"]) {
    if (hold.contains("only_kept") && is_complete) continue;
    const auto order = [&] {
      return order_take_back(settings, lock_of(hold), hold["token"], settings.grace_ns);
    };
    AdminAnswer begun = order();
    while (begun.reason() == "not_held" && !ordered.empty() &&
           has_holder(settings, lock_of(hold))) {
      if (const int code = await_oldest(); code != kExitOk) return code;
      begun = order();
    }
    if (!begun.ok() && begun.reason() != "not_held" && begun.reason() != "unknown")
      return begun.fail(report);
    if (begun.ok()) result["done_at"] = member(begun.value(), "done_at");
    ordered.push_back(&hold);
  }
  while (!ordered.empty()) {
    if (const int code = await_oldest(); code != kExitOk) return code;
  }
  return kExitOk;
}

// Each order names a token, so a lock that has got another holder meanwhile is left alone. The
// releases are stored in batches, so only a second round of orders waits for the store.
int release_holds(const ForceReleaseSettings& settings, json result, const Report& report) {
  if (const int code = settings.is_immediate ? kExitOk : stop_holders(settings, result, report);
      code != kExitOk)
    return code;
  json released = json::array();
  for (const json& hold : result["holds"]) {
    if (!hold.contains("stopped")) {
      const AdminAnswer answer =
          order_release(settings, hold["namespace"], hold["key"], hold["token"], false);
      if (answer.reason() == "not_held") continue;
      if (!answer.ok() && !released.empty())
        report.note("stopped after these holds were released:\n" + describe_holds(released));
      if (!answer.ok()) return answer.fail(report);
      if (answer.value().contains("done_at")) result["done_at"] = answer.value()["done_at"];
    }
    released.push_back(hold);
  }
  for (const json& hold : released) {
    const AdminAnswer answer =
        order_release(settings, hold["namespace"], hold["key"], kNobodysToken);
    if (answer.reason() == "not_held") continue;
    report.note("these holds were released:\n" + describe_holds(released));
    return answer.ok() ? fail_unstored(answer.value(), report) : answer.fail(report);
  }
  std::string lines = describe_holds(released) + "released: " + std::to_string(released.size()) +
                      " of " + std::to_string(result["holds"].size());
  if (released.size() != result["holds"].size()) lines += "; the others had ended or were moving";
  result.update({{"released", released.size()}, {"holds", released}});
  report.result(result, with_unknown(result, lines, ""));
  return result.contains("incomplete") ? kExitRefused : kExitOk;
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
  if (member(answer.value(), "truncated") == true) result["incomplete"] = kListIsCut;
  if (answer.value().contains("incomplete")) result["incomplete"] = answer.value()["incomplete"];
  if (holds.empty())
    return report.fail(kExitRefused, "not_held", with_unknown(result, "", nothing_fits(settings)));
  if (settings.is_confirmed) return release_holds(settings, std::move(result), report);
  const std::string advice = "nothing was released; with --yes the command takes the above, " +
                             std::to_string(holds.size()) + " in all";
  report.result(result, with_unknown(result, describe_holds(holds) + advice, ""));
  return kExitRefused;
}

// Each entry of `tokens` is one order, and 0 means all holders.
int release_lock(const ForceReleaseSettings& settings, const HeldLockName& lock,
                 const std::vector<std::uint64_t>& tokens, const Report& report) {
  const bool has_waited = !settings.is_immediate && !lock.tokens.empty();
  json result = json::object();
  for (const std::uint64_t token : tokens) {
    const AdminAnswer answer = order_release(settings, lock.namespace_id, lock.key, token);
    if (has_waited && answer.reason() == "not_held") continue;
    if (!answer.ok()) return answer.fail(report);
    if (answer.value().contains("warning")) return fail_unstored(answer.value(), report);
    result = answer.value();
  }
  if (has_waited) result["released"] = lock.tokens.size();
  result.update({{"namespace", lock.namespace_id}, {"key", lock.key}, {"held_by", lock.holders}});
  report.result(result, "released " + lock.name() +
                            (lock.holders.empty() ? "" : ", which was held by " + lock.holders));
  return kExitOk;
}

}  // namespace

int force_release_command(const ForceReleaseSettings& settings, const Report& report) {
  if (const Status grace = check_grace(settings.grace_ns); !grace.ok())
    return report.fail(kExitUsage, "usage", grace.error().message);
  if (settings.is_immediate && settings.grace_ns != kUsualGraceNs)
    return report.fail(kExitUsage, "usage", "--now gives no --grace");
  if (!settings.prefix.empty() || !settings.of_client.empty())
    return release_many(settings, report);
  if (settings.key.empty()) {
    return report.fail(kExitUsage, "usage", "give a lock's name, --prefix or --client");
  }
  const FoundLock found = find_held_lock(settings, settings.token, report);
  if (!found.lock) return found.exit_code;
  const HeldLockName& lock = *found.lock;
  if (settings.is_immediate) return release_lock(settings, lock, {settings.token}, report);
  if (lock.tokens.empty()) return release_lock(settings, lock, {kNobodysToken}, report);
  TakenBack taken = take_back(settings, lock, settings.grace_ns, report);
  if (taken.exit_code != kExitOk) return taken.exit_code;
  if (!taken.kept.empty() && !taken.has_stopped_any && !report.json())
    report.note(lock.name() +
                " is a kept lock, so nobody is told: a script may still work under it");
  if (taken.kept.empty()) taken.kept = {kNobodysToken};  // the end of a hold is stored too
  return release_lock(settings, lock, taken.kept, report);
}

void add_force_release_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "force-release", "like take-back, but also for kept locks, and for many locks at once");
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
  add_grace_option(line, own.grace_ns);
  line.flag("--now", own.is_immediate,
            "do not wait for the holders, although they may then work beside the next holder");
  line.flag("--yes", own.is_confirmed, "without it, --prefix and --client only list the holds");
  line.option("--token", own.token, "only from the holder with this token")
      .translated(check_token_word, "TOKEN");
}

}  // namespace driftlock::cli
