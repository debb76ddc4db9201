// `driftlock force-release`: `take-back`, and then the release of what stays kept. With --now it
// does not wait for the holders, and so breaks mutual exclusion. It refuses a name that fits
// several held locks, and says whose lock it took. It takes many locks only with --yes.
#include <deque>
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

struct ForceReleaseSettings : HoldersFilter {
  std::uint64_t token = 0;  // of the holder meant; 0: all
  bool is_confirmed = false;
  bool is_immediate = false;
  Nanoseconds grace_ns = kUsualGraceNs;
};

struct ListedHold : admin::NamedLock {
  std::uint64_t token = 0;
  std::string held_by{};
  bool only_kept = false;
  bool stopped = false;  // its holder has stopped, and it does not stay kept

  void fields(auto& f) {
    admin::NamedLock::fields(f);
    f("token", token, admin::kId);
    f("held_by", held_by);
    f("only_kept", only_kept, admin::kUnlessEmpty);
    f("stopped", stopped, admin::kUnlessEmpty);
  }
};

struct HoldsReleased : admin::Ordered, admin::Listing {
  std::vector<ListedHold> holds{};
  std::size_t released = 0;

  void fields(auto& f) {
    admin::Ordered::fields(f);
    admin::Listing::fields(f);
    f("holds", holds);
    f("released", released);
  }
};

// An order with this token releases nothing. Its refusal says what the node knows of the lock.
constexpr std::uint64_t kNobodysToken = INT64_MAX;

Result<admin::Released> order_release(const Settings& settings, std::uint16_t namespace_id,
                                      const std::string& key, std::uint64_t token,
                                      bool awaits_store = true) {
  const admin::HoldOrder hold{for_cluster<admin::Question>(), namespace_id, key, token};
  return ask_admin(settings, admin::ForceReleaseOrder{hold, awaits_store});
}

int fail_unstored(const admin::Released& answer, const Report& report) {
  return report.fail(kExitUnreachable, "not_stored", answer.warning);
}

// A node lists a lock with all its holders, also if the client only waits.
std::vector<ListedHold> holds_of(const std::string& client, const admin::Holders& answer) {
  const std::optional<std::uint64_t> id = client_id_in(client);
  std::vector<ListedHold> holds;
  for (const admin::ShownLock& lock : answer.locks) {
    for (const admin::Holder& holder : lock.holders) {
      if (!client.empty() && (id ? holder.client_id != *id : holder.name != client)) continue;
      if (holder.token == 0) continue;  // in an order, that means all holders
      holds.push_back({lock, holder.token, name_claimant(holder), holder.is_only_kept()});
    }
  }
  return holds;
}

std::string describe_holds(const std::vector<ListedHold>& holds) {
  std::string lines;
  for (const ListedHold& hold : holds)
    lines += formatted("{}  {}  token {}\n", lock_label(hold), hold.held_by, hold.token);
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

HeldLockName lock_of(const ListedHold& hold) {
  return {.namespace_id = hold.namespace_id, .key = hold.key, .tokens = {hold.token}};
}

// The holders stop side by side. A node follows only a limited number of orders, so after a refusal
// the command waits for the oldest order, and tries again.
int stop_holders(const ForceReleaseSettings& settings, HoldsReleased& result,
                 const Report& report) {
  std::deque<ListedHold*> ordered;
  const auto await_oldest = [&] {
    ListedHold& oldest = *ordered.front();
    ordered.pop_front();
    const TakenBack taken = take_back(settings, lock_of(oldest), settings.grace_ns, report);
    oldest.stopped = taken.exit_code == kExitOk && taken.kept.empty();
    if (taken.exit_code != kExitOk) {
      const auto left = std::ranges::count(result.holds, false, &ListedHold::stopped);
      report.note(formatted("{} of {} holds may be left", left, result.holds.size()));
    }
    return taken.exit_code;
  };
  for (ListedHold& hold : result.holds) {
    if (hold.only_kept && result.incomplete.empty()) continue;
    const auto order = [&] {
      return order_take_back(settings, lock_of(hold), hold.token, settings.grace_ns);
    };
    Result<admin::Begun> begun = order();
    while (fails_with(begun, ErrorCode::kNotHeld) && !ordered.empty() &&
           has_holder(settings, lock_of(hold))) {
      if (const int code = await_oldest(); code != kExitOk) return code;
      begun = order();
    }
    if (!may_go_on_after(begun)) return report.fail(begun.error());
    if (begun.ok()) result.done_at = begun->done_at;
    ordered.push_back(&hold);
    // Waiting outlasts an outage of the node, or ends the command.
    if (const int code = fails_with(begun, ErrorCode::kNoAnswer) ? await_oldest() : kExitOk;
        code != kExitOk)
      return code;
  }
  while (!ordered.empty()) {
    if (const int code = await_oldest(); code != kExitOk) return code;
  }
  return kExitOk;
}

std::string with_rest(const HoldsReleased& result, const std::string& lines,
                      const std::string& nothing = "") {
  return with_unknown(result, lines, nothing) +
         (result.truncated ? "\nthere may be more: the list was cut" : "");
}

// Each order names a token, so a lock that has got another holder meanwhile is left alone. The
// releases are stored in batches, so only a second round of orders waits for the store.
int release_holds(const ForceReleaseSettings& settings, HoldsReleased result,
                  const Report& report) {
  if (const int code = settings.is_immediate ? kExitOk : stop_holders(settings, result, report);
      code != kExitOk)
    return code;
  std::vector<ListedHold> released;
  for (const ListedHold& hold : result.holds) {
    if (!hold.stopped) {
      const auto answer = order_release(settings, hold.namespace_id, hold.key, hold.token, false);
      if (fails_with(answer, ErrorCode::kNotHeld)) continue;
      if (!answer.ok() && !released.empty())
        report.note("stopped after these holds were released:\n" + describe_holds(released));
      if (!answer.ok()) return report.fail(answer.error());
      result.done_at = answer->done_at;
    }
    released.push_back(hold);
  }
  for (const ListedHold& hold : released) {
    const auto answer = order_release(settings, hold.namespace_id, hold.key, kNobodysToken);
    if (fails_with(answer, ErrorCode::kNotHeld)) continue;
    report.note("these holds were released:\n" + describe_holds(released));
    return answer.ok() ? fail_unstored(answer.value(), report) : report.fail(answer.error());
  }
  std::string lines = describe_holds(released) +
                      formatted("released: {} of {}", released.size(), result.holds.size());
  if (released.size() != result.holds.size()) lines += "; the others had ended or were moving";
  result.released = released.size();
  result.holds = std::move(released);
  report.answer(result, with_rest(result, lines));
  return result.is_complete() ? kExitOk : kExitRefused;
}

int release_many(ForceReleaseSettings settings, const Report& report) {
  if (!settings.key.empty() || settings.token != 0)
    return report.fail(kExitUsage, "usage", "--prefix and --client take no name and no --token");
  settings.limit = UINT32_MAX;
  const Result<admin::Holders> answer = ask_holders(settings);
  if (!answer.ok()) return report.fail(answer.error());
  HoldsReleased result{{}, answer.value(), holds_of(settings.of_client, answer.value())};
  for (const ListedHold& hold : result.holds) {
    if (!settings.of_client.empty() || hold.namespace_id == settings.namespace_id) continue;
    return report.fail(kExitRefused, "ambiguous",
                       "nothing was released: give the namespace with -n, since the prefix fits " +
                           lock_label(hold));
  }
  if (result.holds.empty())
    return report.fail(kExitRefused, result.is_complete() ? "not_held" : "unknown",
                       with_rest(result, "", nothing_fits(settings)));
  if (settings.is_confirmed) return release_holds(settings, std::move(result), report);
  const std::string advice = "nothing was released; with --yes the command takes the above, " +
                             std::to_string(result.holds.size()) + " in all";
  report.answer(result, with_rest(result, describe_holds(result.holds) + advice));
  return kExitRefused;
}

// Each entry of `tokens` is one order, and 0 means all holders.
int release_lock(const ForceReleaseSettings& settings, const HeldLockName& lock,
                 const std::vector<std::uint64_t>& tokens, const Report& report) {
  const bool has_waited = !settings.is_immediate && !lock.tokens.empty();
  LockReleased result{{}, 0, lock.namespace_id, lock.key, lock.holders};
  for (const std::uint64_t token : tokens) {
    const auto answer = order_release(settings, lock.namespace_id, lock.key, token);
    if (has_waited && fails_with(answer, ErrorCode::kNotHeld)) continue;
    if (!answer.ok()) return report.fail(answer.error());
    if (!answer->warning.empty()) return fail_unstored(answer.value(), report);
    result.done_at = answer->done_at;
    result.released = answer->released;
  }
  if (has_waited) result.released = lock.tokens.size();
  report.answer(result, "released " + lock.name() +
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
