// `driftlock take-back`: ends a lock's holds in order (src/lock/take_backs.hpp), and waits for
// that.
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>

#include "src/command/admin/held_lock.hpp"
#include "src/command/admin/holders.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"

namespace driftlock::cli {
namespace {

using nlohmann::json;

constexpr Nanoseconds kGraceMaxNs = 86'400 * kSecond;
constexpr std::chrono::seconds kOutagePatience{10};  // for a node that restarts

struct TakeBackSettings : SearchSettings {
  std::uint64_t token = 0;  // of the holder meant; 0: all
  Nanoseconds grace_ns = 2 * kSecond;
};

// The holders that still have one of the lock's tokens.
std::vector<json> holders_left(const HeldLockName& lock, const json& answer) {
  std::vector<json> left;
  for (const json& each : member(answer, "locks")) {
    for (json holder : member(each, "holders")) {
      if (text(holder, "kept_for") == "early grant") continue;  // the next acquire recalls it
      holder["node"] = member(each, "node");
      if (std::ranges::count(lock.tokens, holder.value("token", std::uint64_t{0})) != 0)
        left.push_back(std::move(holder));
    }
  }
  return left;
}

AdminAnswer order_take_back(const TakeBackSettings& settings, const HeldLockName& lock,
                            std::uint64_t token) {
  return ask_admin(settings, {{"command", "take_back"},
                              {"scope", "cluster"},
                              {"namespace", lock.namespace_id},
                              {"key", lock.key},
                              {"token", token},
                              {"grace_ms", settings.grace_ns / kMillisecond}});
}

// A node forgets the order if the hold moves to another node or session, so it is then given again.
int await_take_back(const TakeBackSettings& settings, const HeldLockName& lock,
                    const Report& report) {
  const json question{{"command", "holders"},
                      {"scope", "cluster"},
                      {"namespace", lock.namespace_id},
                      {"key", lock.key}};
  using Clock = std::chrono::steady_clock;
  std::map<std::uint64_t, json> ordered_at;  // by token
  auto answered_at = Clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
    const AdminAnswer answer = ask_admin(settings, question);
    if (!answer.ok() && Clock::now() < answered_at + kOutagePatience) continue;
    if (!answer.ok()) {
      report.note(lock.name() + " may still be held: repeat the command when the node is back");
      return answer.fail(report);
    }
    answered_at = Clock::now();
    const std::vector<json> left = holders_left(lock, answer.value());
    if (left.empty() && !answer.value().contains("incomplete")) return kExitOk;
    for (const json& holder : left) {
      const json place{holder["node"], holder["session_id"]};
      if (ordered_at[holder["token"]] == place) continue;
      const AdminAnswer begun = order_take_back(settings, lock, holder["token"]);
      if (begun.ok()) ordered_at[holder["token"]] = place;
      if (begun.reason() == "not_held" && holder.contains("kept_until_ns")) {
        const char* const why = ordered_at[holder["token"]].is_null()
                                    ? " is a kept lock, whose holder cannot be told"
                                    : "'s holder has stopped, but it is a kept lock";
        return report.fail(
            kExitRefused, "kept",
            lock.name() + why + ": wait for its end, or use `driftlock force-release`");
      }
      if (!begun.ok() && begun.reason() != "not_held" && begun.reason() != "unknown")
        return begun.fail(report);
    }
  }
}

int take_back_command(const TakeBackSettings& settings, const Report& report) {
  if (settings.key.empty()) return report.fail(kExitUsage, "usage", "give a lock's name");
  if (settings.grace_ns > kGraceMaxNs)
    return report.fail(kExitUsage, "usage", "--grace is at most one day");
  const FoundLock found = find_held_lock(settings, settings.token, report);
  if (!found.lock) return found.exit_code;
  const HeldLockName& lock = *found.lock;
  if (lock.tokens.empty()) {
    // No hold has the token 0. The order only shows whether this is the service that was meant.
    const AdminAnswer answer = order_take_back(settings, lock, 0);
    if (!answer.ok() && answer.reason() != "not_held") return answer.fail(report);
    return report.fail(kExitRefused, "not_held",
                       "no holder of " + lock.name() + " is known" +
                           (settings.token == 0 ? "" : " by that token"));
  }
  if (!report.json()) report.note("taking " + lock.name() + " back from " + lock.holders);
  if (const int code = await_take_back(settings, lock, report); code != kExitOk) return code;
  json tokens = json::array();
  for (const std::uint64_t token : lock.tokens) tokens.push_back(std::to_string(token));
  report.result({{"released", lock.tokens.size()},
                 {"namespace", lock.namespace_id},
                 {"key", lock.key},
                 {"tokens_text", tokens},
                 {"held_by", lock.holders}},
                "took " + lock.name() + " back");
  return kExitOk;
}

}  // namespace

void add_take_back_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "take-back", "tell a lock's holders to stop, and pass the lock on after they have");
  auto& own = line.runs_with(take_back_command);
  line.option("key", own.key, "the lock's name, or NAMESPACE:NAME as lists print it");
  line.duration(
      "--grace", own.grace_ns,
      "the time for a holder to release by itself; at least its lease term, at most 1d [2s]");
  line.option("--token", own.token, "only from the holder with this token")
      .translated(
          [](const std::string& word) {
            return word == "0" ? "no holder has the token 0" : check_token_word(word);
          },
          "TOKEN");
}

}  // namespace driftlock::cli
