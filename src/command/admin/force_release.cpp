// `driftlock force-release`. It breaks mutual exclusion, so it refuses a name that fits several
// held locks, and says whose lock it took.
#include <nlohmann/json.hpp>
#include <vector>

#include "src/base/printable.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct ForceReleaseSettings : SearchSettings {
  std::uint64_t token = 0;  // of the holder meant; 0: all
};

struct NamedLock {
  std::uint16_t namespace_id = 0;
  std::string key;
  bool is_meant = true;  // false: only its name is the same, in a namespace that was not given
  std::string holders;   // in words
  std::string space{};   // the namespace's name, if it has one

  [[nodiscard]] std::string name() const {
    return (space.empty() ? std::to_string(namespace_id) : space) + ":" + printable(key);
  }
};

// Adds the held locks that `named` fits.
void add_held(const SearchSettings& named, std::uint64_t token, const nlohmann::json& answer,
              std::vector<NamedLock>& found) {
  for (const nlohmann::json& lock : member(answer, "locks")) {
    std::vector<std::string> holders;
    for (const nlohmann::json& holder : member(lock, "holders")) {
      if (token == 0 || member(holder, "token") == token)
        holders.push_back(name_claimant(holder) + " with token " + text(holder, "token"));
    }
    const auto space = static_cast<std::uint16_t>(number(lock, "namespace"));
    if (!holders.empty())
      found.push_back({space, named.key, space == named.namespace_id, joined(holders, ", "),
                       lock.value("namespace_name", "")});
  }
}

int refuse_ambiguous(const SearchSettings& settings, const std::vector<NamedLock>& found,
                     const Report& report) {
  std::string message = "nothing was released: " + printable(settings.key) +
                        " does not say which lock is meant; give its namespace with -n";
  for (const NamedLock& each : found) {
    message += "\n  -n " + std::to_string(each.namespace_id) + " " + printable(each.key) +
               "  is held by " + each.holders;
  }
  return report.fail(kExitRefused, "ambiguous", message);
}

}  // namespace

int force_release_command(const ForceReleaseSettings& settings, const Report& report) {
  std::vector<NamedLock> found;
  for (const SearchSettings& each : readings_of(settings)) {
    const AdminAnswer answer = ask_admin(settings, question_for("holders", each));
    if (!answer.ok()) return answer.fail(report);
    add_held(each, settings.token, answer.value(), found);
  }
  if (found.size() > 1 || (found.size() == 1 && !found[0].is_meant))
    return refuse_ambiguous(settings, found, report);
  const NamedLock lock =
      found.empty() ? NamedLock{settings.namespace_id, settings.key, true, ""} : found[0];
  const AdminAnswer answer = ask_admin(settings, {{"command", "force_release"},
                                                  {"scope", "cluster"},
                                                  {"namespace", lock.namespace_id},
                                                  {"key", lock.key},
                                                  {"token", settings.token}});
  if (!answer.ok()) return answer.fail(report);
  nlohmann::json result = answer.value();
  result.update({{"namespace", lock.namespace_id}, {"key", lock.key}, {"held_by", lock.holders}});
  report.result(result,
                "released " + lock.name() +
                    (lock.holders.empty() ? "" : ", which was held by " + lock.holders) +
                    (result.contains("warning") ? "\nwarning: " + text(result, "warning") : ""));
  return kExitOk;
}

void add_force_release_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("force-release",
                                       "take a lock from its holders at once: safe only where what "
                                       "it guards refuses old tokens, or they are gone");
  auto& own = line.runs_with(force_release_command);
  line.lock_name(own.key, "the lock's name, or NAMESPACE:NAME as lists print it");
  line.option("--token", own.token, "only from the holder with this token");
}

}  // namespace driftlock::cli
