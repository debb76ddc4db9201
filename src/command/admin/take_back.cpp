#include "src/command/admin/take_back.hpp"

#include <chrono>
#include <map>
#include <thread>
#include <unordered_set>

#include "src/command/admin/holders.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/admin/switch_over.hpp"
#include "src/command/commands.hpp"

namespace driftlock::cli {
namespace {

constexpr Nanoseconds kGraceMaxNs = 86'400 * kSecond;
constexpr std::chrono::seconds kOutagePatience{10};  // for a node that restarts

struct TakeBackSettings : SearchSettings {
  std::uint64_t token = 0;  // of the holder meant; 0: all
  Nanoseconds grace_ns = kUsualGraceNs;
  std::optional<std::string> candidate;
};

Result<admin::Holders> ask_about_holders(const Settings& settings, const HeldLockName& lock) {
  auto search = for_cluster<admin::LockSearch>();
  search.namespace_id = lock.namespace_id;
  search.key = lock.key;
  return ask_all_holders(settings, search);
}

struct HoldLeft {
  std::uint64_t token = 0;
  std::pair<std::uint16_t, std::uint64_t> place;  // its node and its session
  bool is_only_kept = false;
};

// The holders that still have one of the lock's tokens. The next acquire recalls an early grant.
std::vector<HoldLeft> holders_left(const HeldLockName& lock, const admin::Holders& answer) {
  const std::unordered_set tokens(lock.tokens.begin(), lock.tokens.end());
  std::vector<HoldLeft> left;
  for (const admin::ShownLock& each : answer.locks) {
    for (const admin::Holder& holder : each.holders) {
      if (holder.kept_for != admin::KeptFor::kEarlyGrant && tokens.contains(holder.token))
        left.push_back({holder.token, {each.node, holder.session_id}, holder.is_only_kept()});
    }
  }
  return left;
}

int take_from_holders(const TakeBackSettings& settings, const HeldLockName& lock,
                      const Report& report) {
  std::optional<admin::ListedClaimant> chosen;
  const auto choose = [&] { return choose_successor(settings, lock, *settings.candidate); };
  if (settings.candidate) {
    const Result<admin::ListedClaimant> first = choose();
    if (!first.ok())
      return report.fail(
          {lock.name() + " stays with its holder: " + first.error().message, first.error().code});
    chosen = first.value();
  }
  if (!report.json()) report.note("taking " + lock.name() + " back from " + lock.holders);
  const TakenBack taken = take_back(settings, lock, settings.grace_ns, report,
                                    [&] { return !chosen || choose().ok(); });
  if (taken.exit_code != kExitOk) return taken.exit_code;
  if (!taken.kept.empty()) {
    const char* const why = taken.has_stopped_any ? "'s holder has stopped, but it is a kept lock"
                                                  : " is a kept lock, whose holder cannot be told";
    return report.fail(kExitRefused, "kept",
                       lock.name() + why + ": wait for its end, or use `driftlock force-release`");
  }
  LockReleased result{{}, lock.tokens.size(), lock.namespace_id, lock.key, lock.holders};
  for (const std::uint64_t token : lock.tokens) result.tokens_text.push_back(std::to_string(token));
  if (chosen) {
    const Status handed = check_successor(settings, lock, *chosen);
    if (!handed.ok())
      return report.fail(
          {"took " + lock.name() + " back, but " + handed.error().message, handed.error().code});
    result.successor = name_claimant(*chosen);
  }
  report.answer(result, "took " + lock.name() + " back" +
                            (chosen ? ", and gave it to " + result.successor : ""));
  return kExitOk;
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
    const auto answer = order_take_back(settings, lock, 0, settings.grace_ns);
    if (!answer.ok() && !fails_with(answer, ErrorCode::kNotHeld))
      return report.fail(answer.error());
    return report.fail(kExitRefused, "not_held",
                       "no holder of " + lock.name() + " is known" +
                           (settings.token == 0 ? "" : " by that token"));
  }
  return take_from_holders(settings, lock, report);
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

bool has_holder(const Settings& settings, const HeldLockName& lock) {
  const Result<admin::Holders> answer = ask_about_holders(settings, lock);
  return answer.ok() &&
         !std::ranges::all_of(holders_left(lock, answer.value()), &HoldLeft::is_only_kept);
}

Result<admin::Begun> order_take_back(const Settings& settings, const HeldLockName& lock,
                                     std::uint64_t token, Nanoseconds grace_ns) {
  const admin::HoldOrder hold{for_cluster<admin::Question>(), lock.namespace_id, lock.key, token};
  return ask_admin(settings, admin::TakeBackOrder{hold, grace_ns / kMillisecond});
}

// A node forgets the order if the hold moves to another node or session, so it is then given again.
// While the answer is incomplete, a kept lock may have a holder that has not reclaimed it yet.
TakenBack take_back(const Settings& settings, const HeldLockName& lock, Nanoseconds grace_ns,
                    const Report& report, const std::function<bool()>& after_move) {
  using Clock = std::chrono::steady_clock;
  std::map<std::uint64_t, decltype(HoldLeft::place)> ordered_at;  // by token
  TakenBack taken;
  auto answered_at = Clock::now();
  auto settled_at = answered_at;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
    const Result<admin::Holders> answer = ask_about_holders(settings, lock);
    if (!answer.ok() && Clock::now() < answered_at + kOutagePatience) continue;
    if (!answer.ok()) {
      report.note(lock.name() + " may still be held: repeat the command when the node is back");
      return {report.fail(answer.error())};
    }
    answered_at = Clock::now();
    const std::vector<HoldLeft> left = holders_left(lock, answer.value());
    if (std::ranges::all_of(left, &HoldLeft::is_only_kept) && answer->is_complete()) {
      for (const HoldLeft& hold : left) taken.kept.push_back(hold.token);
      return taken;
    }
    if (std::ranges::all_of(
            left, [&](const HoldLeft& hold) { return ordered_at[hold.token] == hold.place; }))
      settled_at = answered_at;
    for (const HoldLeft& hold : left) {
      if (hold.is_only_kept || ordered_at[hold.token] == hold.place) continue;
      // The queue is new too, and its waiters come back at their own pace.
      const bool has_moved = ordered_at[hold.token] != decltype(hold.place)();
      if (has_moved && after_move && !after_move() && Clock::now() < settled_at + kOutagePatience)
        continue;
      const Result<admin::Begun> begun = order_take_back(settings, lock, hold.token, grace_ns);
      if (begun.ok()) ordered_at[hold.token] = hold.place;
      taken.has_stopped_any = taken.has_stopped_any || begun.ok();
      if (!may_go_on_after(begun)) return {report.fail(begun.error())};
    }
  }
}

void add_take_back_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "take-back", "tell a lock's holders to stop, and pass the lock on after they have");
  auto& own = line.runs_with(take_back_command);
  line.option("key", own.key, "the lock's name, or NAMESPACE:NAME as lists print it");
  add_grace_option(line, own.grace_ns);
  line.callback(
      "--to", [&own](const std::string& word) { own.candidate = word; },
      "the waiter that gets it next: its --description, host, key, address, process or session");
  line.option("--token", own.token, "only from the holder with this token")
      .translated(
          [](const std::string& word) {
            return word == "0" ? "no holder has the token 0" : check_token_word(word);
          },
          "TOKEN");
}

}  // namespace driftlock::cli
