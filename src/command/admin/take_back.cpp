#include "src/command/admin/take_back.hpp"

#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>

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
  Nanoseconds grace_ns = kUsualGraceNs;
};

AdminAnswer ask_about_holders(const Settings& settings, const HeldLockName& lock) {
  return ask_all_holders(settings, {{"command", "holders"},
                                    {"scope", "cluster"},
                                    {"namespace", lock.namespace_id},
                                    {"key", lock.key}});
}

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

int take_back_command(const TakeBackSettings& settings, const Report& report) {
  if (settings.key.empty()) return report.fail(kExitUsage, "usage", "give a lock's name");
  if (const Status grace = check_grace(settings.grace_ns); !grace.ok())
    return report.fail(kExitUsage, "usage", grace.error().message);
  const FoundLock found = find_held_lock(settings, settings.token, report);
  if (!found.lock) return found.exit_code;
  const HeldLockName& lock = *found.lock;
  if (lock.tokens.empty()) {
    // No hold has the token 0. The order only shows whether this is the service that was meant.
    const AdminAnswer answer = order_take_back(settings, lock, 0, settings.grace_ns);
    if (!answer.ok() && answer.reason() != "not_held") return answer.fail(report);
    return report.fail(kExitRefused, "not_held",
                       "no holder of " + lock.name() + " is known" +
                           (settings.token == 0 ? "" : " by that token"));
  }
  if (!report.json()) report.note("taking " + lock.name() + " back from " + lock.holders);
  const TakenBack taken = take_back(settings, lock, settings.grace_ns, report);
  if (taken.exit_code != kExitOk) return taken.exit_code;
  if (!taken.kept.empty()) {
    const char* const why = taken.has_stopped_any ? "'s holder has stopped, but it is a kept lock"
                                                  : " is a kept lock, whose holder cannot be told";
    return report.fail(kExitRefused, "kept",
                       lock.name() + why + ": wait for its end, or use `driftlock force-release`");
  }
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

void add_grace_option(CommandSyntax& line, Nanoseconds& grace_ns) {
  line.duration(
      "--grace", grace_ns,
      "the time for a holder to release by itself; at least its lease term, at most 1d [2s]");
}

Status check_grace(Nanoseconds grace_ns) {
  return grace_ns > kGraceMaxNs ? Error{"--grace is at most one day"} : done();
}

// Such a hold has no lease, so the node states its end in both fields.
bool is_only_kept(const json& holder) {
  return holder.contains("kept_until_ns") &&
         holder["kept_until_ns"] == member(holder, "lease_end_ns");
}

bool has_holder(const Settings& settings, const HeldLockName& lock) {
  const AdminAnswer answer = ask_about_holders(settings, lock);
  return answer.ok() && !std::ranges::all_of(holders_left(lock, answer.value()), is_only_kept);
}

AdminAnswer order_take_back(const Settings& settings, const HeldLockName& lock, std::uint64_t token,
                            Nanoseconds grace_ns) {
  return ask_admin(settings, {{"command", "take_back"},
                              {"scope", "cluster"},
                              {"namespace", lock.namespace_id},
                              {"key", lock.key},
                              {"token", token},
                              {"grace_ms", grace_ns / kMillisecond}});
}

// A node forgets the order if the hold moves to another node or session, so it is then given again.
// While the answer is incomplete, a kept lock may have a holder that has not reclaimed it yet.
TakenBack take_back(const Settings& settings, const HeldLockName& lock, Nanoseconds grace_ns,
                    const Report& report) {
  using Clock = std::chrono::steady_clock;
  std::map<std::uint64_t, json> ordered_at;  // by token
  TakenBack taken;
  auto answered_at = Clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
    const AdminAnswer answer = ask_about_holders(settings, lock);
    if (!answer.ok() && Clock::now() < answered_at + kOutagePatience) continue;
    if (!answer.ok()) {
      report.note(lock.name() + " may still be held: repeat the command when the node is back");
      return {answer.fail(report)};
    }
    answered_at = Clock::now();
    const std::vector<json> left = holders_left(lock, answer.value());
    if (std::ranges::all_of(left, is_only_kept) && !answer.value().contains("incomplete")) {
      for (const json& holder : left) taken.kept.push_back(holder["token"]);
      return taken;
    }
    for (const json& holder : left) {
      const json place{holder["node"], holder["session_id"]};
      if (is_only_kept(holder) || ordered_at[holder["token"]] == place) continue;
      const AdminAnswer begun = order_take_back(settings, lock, holder["token"], grace_ns);
      if (begun.ok()) ordered_at[holder["token"]] = place;
      taken.has_stopped_any = taken.has_stopped_any || begun.ok();
      if (!begun.ok() && begun.reason() != "not_held" && begun.reason() != "unknown")
        return {begun.fail(report)};
    }
  }
}

void add_take_back_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "take-back", "tell a lock's holders to stop, and pass the lock on after they have");
  auto& own = line.runs_with(take_back_command);
  line.option("key", own.key, "the lock's name, or NAMESPACE:NAME as lists print it");
  add_grace_option(line, own.grace_ns);
  line.option("--token", own.token, "only from the holder with this token")
      .translated(
          [](const std::string& word) {
            return word == "0" ? "no holder has the token 0" : check_token_word(word);
          },
          "TOKEN");
}

}  // namespace driftlock::cli
