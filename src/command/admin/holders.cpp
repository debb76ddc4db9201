// `driftlock holders` and `driftlock watch`: who has which lock, and who waits for it. The first
// asks at the node's admin socket, or with --mine by the protocol; the second works for any client.
#include "src/command/admin/holders.hpp"

#include <nlohmann/json.hpp>
#include <thread>
#include <unordered_set>

#include "hw/client/election.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/base/printable.hpp"
#include "src/client/refusal.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct HoldersSettings : HoldersFilter {
  bool by_protocol = false;
  bool has_limit = false;  // --mine has none by default
};
struct WatchSettings : Settings {
  std::string key;
  bool once = false;
};

using nlohmann::json;

std::string priority_of(const admin::ListedClaimant& claimant) {
  return claimant.priority == 0 ? "" : "  priority " + std::to_string(claimant.priority);
}

void describe_holder(const admin::Holder& holder, std::string& lines) {
  using enum admin::KeptFor;
  lines += formatted("\n  {}  session {}  token {}  held {}{}", name_claimant(holder),
                     holder.session_id, holder.token, holder.may_be_older ? "at least " : "",
                     format_duration(holder.since_ms * kMillisecond));
  lines += priority_of(holder);
  if (holder.kept_for == kSuspendedHolder) lines += "  suspended";
  if (holder.kept_for == kSuspendedHolder && holder.kept_until_ns == 0) return;
  if (holder.remaining_ms) {
    lines += holder.kept_until_ns != 0 ? "  kept for " : "  lease ends in ";
    lines += format_duration(*holder.remaining_ms * kMillisecond);
  }
  if (holder.kept_for == kGroup) lines += "  kept for a group that waits for other locks";
  if (holder.kept_for == kEarlyGrant) lines += "  granted early, not known to be used";
}

void describe_claims(const admin::ShownLock& lock, std::string& lines) {
  lines += formatted("{}{}  {}  waiting {}", lines.empty() ? "" : "\n", lock_label(lock), lock.mode,
                     lock.waiters);
  if (lock.node != 0) lines += "  at node " + std::to_string(lock.node);
  if (lock.permits_max != 0) lines += "  size " + std::to_string(lock.permits_max);
  if (lock.expected_wait_ns != 0)
    lines += "  expected wait " + format_duration(lock.expected_wait_ns);
  if (lock.rising == true) lines += "  contention is rising";
  for (const admin::Holder& holder : lock.holders) describe_holder(holder, lines);
  if (!lock.queue) return;
  for (const admin::Waiter& waiter : *lock.queue) {
    lines += formatted("\n  waiting: {}  session {}  for {}", name_claimant(waiter),
                       waiter.session_id, format_duration(waiter.waited_ms * kMillisecond)) +
             priority_of(waiter);
  }
}

// Nodes list a client's locks by their keys, and the key of a long name keeps only its beginning.
Status check_own_filters(const HoldersSettings& settings) {
  constexpr std::size_t kKeptBytes = 28;
  if (settings.prefix.size() > kKeptBytes)
    return Error{"with --mine, --prefix has " + std::to_string(kKeptBytes) + " bytes at most"};
  if (settings.waiting || settings.local ||
      !(settings.of_client + settings.of_host + settings.search).empty())
    return Error{"--mine does not go with --waiting, --local, --client, --host or --search"};
  return done();
}

// Returns whether --limit has cut the list.
bool filter_own(const HoldersSettings& settings, std::vector<OwnLock>& locks) {
  const std::string key = settings.key.empty() ? "" : client::LockName(0, settings.key).key();
  std::erase_if(locks, [&](const OwnLock& lock) {
    const bool is_named = key.empty() || is_meant_by(key_of_name(lock.key), key) ||
                          std::to_string(lock.namespace_id) + ":" + lock.key == settings.key;
    return !is_named || !lock.key.starts_with(settings.prefix) ||
           (settings.has_namespace && lock.namespace_id != settings.namespace_id);
  });
  std::ranges::stable_sort(
      locks, {}, [](const OwnLock& lock) { return std::tie(lock.namespace_id, lock.key); });
  locks.erase(locks.begin(),
              locks.begin() + std::min<std::ptrdiff_t>(settings.skip, std::ssize(locks)));
  const bool is_cut = settings.has_limit && locks.size() > settings.limit;
  if (is_cut) locks.resize(settings.limit);
  return is_cut;
}

// The list of held locks has a long name in its short form. The namespace's list has it whole.
void complete_names(Client& client, std::uint16_t namespace_id, std::vector<OwnLock>& locks) {
  const auto may_be_short = [namespace_id](const OwnLock& lock) {
    return lock.namespace_id == namespace_id && lock.key.find('~') != std::string::npos;
  };
  if (std::ranges::none_of(locks, may_be_short)) return;
  const Result<std::vector<LockInUse>> listed = client.list("");
  if (!listed.ok()) return;
  std::map<std::string, std::string> names;
  for (const LockInUse& each : listed.value()) names[key_of_name(each.name)] = each.name;
  for (OwnLock& lock : locks) {
    if (may_be_short(lock) && names.contains(lock.key)) lock.key = names[lock.key];
  }
}

int own_locks(const HoldersSettings& settings, const Report& report) {
  if (const Status checked = check_own_filters(settings); !checked.ok())
    return report.fail(kExitUsage, "usage", checked.error().message);
  Signals signals;
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  Result<std::vector<OwnLock>> locks = connection.client->held();
  if (!locks.ok()) return fail_question(report, locks.error());
  complete_names(*connection.client, settings.namespace_id, locks.value());
  const bool holds_any = !locks->empty();
  const bool is_cut = filter_own(settings, locks.value());
  const Nanoseconds now_ns = SystemClock().read().tai_ns;
  json found = json::array();
  std::string lines;
  for (const OwnLock& lock : locks.value()) {
    found.push_back({{"namespace", lock.namespace_id},
                     {"key", lock.key},
                     {"mode", to_string(lock.mode)},
                     {"permits", lock.permits},
                     {"permits_max", lock.permits_max},
                     {"token", lock.token},
                     {"session_id", lock.session_id},
                     {"lease_end_ns", lock.lease_end_ns}});
    lines += (lines.empty() ? "" : "\n") + std::to_string(lock.namespace_id) + ":" +
             printable(lock.key) + "  " + to_string(lock.mode) + "  token " +
             std::to_string(lock.token) + "  session " + std::to_string(lock.session_id) +
             "  lease ends " + format_until(lock.lease_end_ns - now_ns);
  }
  if (lines.empty())
    lines = holds_any ? "this client holds no such lock" : "this client holds nothing";
  if (is_cut) lines += "\n... there are more: --limit shows more, --skip shows later ones";
  report.result({{"locks", found}, {"truncated", is_cut}, {"complete", !is_cut}}, lines);
  return kExitOk;
}

admin::HoldersQuestion holders_question(const HoldersFilter& settings) {
  admin::HoldersQuestion question{search_of(settings)};
  question.prefix = settings.prefix;
  question.waiting = settings.waiting;
  question.queues = !settings.key.empty();
  return question;
}

std::string nothing_found(const HoldersSettings& settings) {
  std::string which;
  if (!settings.key.empty()) which = " for " + printable(settings.key);
  const bool anyone =
      settings.of_client.empty() && settings.of_host.empty() && settings.search.empty();
  if (settings.skip != 0) return "the list ends before this page";
  if (!anyone || !settings.prefix.empty()) return "no such lock is held or waited for";
  if (settings.waiting) return "nobody waits" + which;
  if (!settings.key.empty()) return printable(settings.key) + " is free";
  return settings.namespace_id == 0 ? "nothing is locked" : "no such lock is held or waited for";
}

// What has changed since the last line of `watch`.
json change_of(const std::string& key, const Result<LockClaims>& claims) {
  json change{{"key", key}, {"known", claims.ok()}};
  if (!claims.ok()) {
    change["reason"] = claims.error().message;
    return change;
  }
  change["follows_gap"] = claims->follows_gap;
  change["holders"] = claims->holders;
  change["waiters"] = claims->waiters;
  change["token"] = claims->token;
  change["value"] = claims->value;
  change["suspended"] = claims->is_suspended;
  if (claims->kept_until_ns != 0) change["kept_until_ns"] = claims->kept_until_ns;
  for (const Claimant& each : claims->claimants) {
    if (each.kind == wire::ClaimantKind::kWaits || each.token != claims->token) continue;
    change["client_id"] = each.client_id;
    change["who"] = each.description.for_people();
    change["address"] = address_text(each.address);
  }
  return change;
}

std::string describe_change(const std::string& key, const Result<LockClaims>& claims) {
  const std::string name = printable(key);
  if (!claims.ok()) return name + ": " + claims.error().message;
  if (claims->holders == 0) return name + " is free";
  std::string hold = "  token " + std::to_string(claims->token);
  if (claims->is_suspended) hold += "  suspended";
  if (claims->kept_until_ns != 0)
    hold += "  kept until " + format_until(claims->kept_until_ns - SystemClock().read().tai_ns);
  if (!claims->value.empty()) hold += "  value " + printable(claims->value);
  for (const Claimant& each : claims->claimants) {
    if (each.kind == wire::ClaimantKind::kWaits || each.token != claims->token) continue;
    return (name + " is held by ").append(describe_claimant(each)).append(hold);
  }
  return name + " is held" + hold;
}

}  // namespace

// A node answers one question at a time, and its peers must answer within seconds. So a long list
// is asked for in pages. They have each lock that stays at its node meanwhile.
Result<admin::Holders> ask_holders(const HoldersFilter& settings) {
  constexpr std::uint32_t kPageLocks = 1000;
  admin::HoldersQuestion question = holders_question(settings);
  const std::size_t wanted = std::size_t{settings.skip} + settings.limit;
  if (wanted <= kPageLocks || !settings.key.empty())
    return ask_about_lock(settings, question, &admin::Holders::locks);
  question.limit = kPageLocks;
  question.skip = 0;
  question.skips.emplace();
  admin::Holders whole;
  std::unordered_set<std::string> seen;
  for (bool goes_on = true; goes_on;) {
    Result<admin::Holders> page = ask_admin(settings, question);
    if (!page.ok()) return page;
    for (admin::ShownLock& lock : page->locks) {
      const bool is_new = seen.insert(std::to_string(lock.namespace_id) + ":" + lock.key).second;
      if (is_new && seen.size() > settings.skip && seen.size() <= wanted)
        whole.locks.push_back(std::move(lock));
    }
    goes_on = page->truncated && seen.size() < wanted && page->skips != question.skips;
    question.skips = page->skips;
    whole.truncated = page->truncated || seen.size() > wanted;
    if (!page->incomplete.empty()) whole.incomplete = page->incomplete;
    whole.deadlocks = page->deadlocks;
  }
  return whole;
}

std::string describe_claimant(const Claimant& claimant) {
  const std::string key = "client " + std::to_string(claimant.client_id);
  const std::string address =
      claimant.address.udp_port == 0 ? "" : " at " + address_text(claimant.address);
  return claimant.description.empty()
             ? key + address
             : claimant.description.for_people() + " (" + key + address + ")";
}

int holders_command(const HoldersSettings& settings, const Report& report) {
  if (settings.by_protocol) return own_locks(settings, report);
  const Result<admin::Holders> answer = ask_holders(settings);
  if (!answer.ok()) return report.fail(answer.error());
  std::string lines;
  for (const admin::ShownLock& lock : answer->locks) {
    if (!report.json()) describe_claims(lock, lines);
  }
  lines = with_unknown(answer.value(), lines, nothing_found(settings));
  lines += describe_deadlocks(answer.value());
  if (answer->truncated) {
    lines +=
        "\n... there are more: --limit shows more, --skip shows later ones, and a name, "
        "--prefix or --client filters them";
  }
  report.answer(answer.value(), lines);
  return kExitOk;
}

int watch_command(const WatchSettings& settings, const Report& report) {
  Signals signals;
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  std::atomic<int> write_error = 0;
  const auto show = [&](const Result<LockClaims>& claims) {
    const bool gap = claims.ok() && claims->follows_gap;
    report.result(change_of(settings.key, claims),
                  describe_change(settings.key, claims) +
                      (gap ? "  (earlier changes may have been missed)" : ""));
    if (std::ferror(stdout) != 0) write_error = errno;
    return write_error == 0;
  };
  if (settings.once) {
    // who() would wait for a holder that may still reclaim the lock. A watch calls it unknown.
    const auto first = connection.client->next_change(settings.key, 0, {});
    if (!first.ok()) return fail_question(report, first.error());
    const bool is_unknown = first->reply.status == wire::Status::kNotReady;
    const Result<LockClaims> claims =
        is_unknown ? Error{"unknown: " + client::explain_refusal(first->reply)}
                   : connection.client->who(settings.key);
    if (!claims.ok() && !is_unknown) return fail_question(report, claims.error());
    show(claims);
    return claims.ok() ? kExitOk : kExitUnreachable;
  }
  std::jthread watcher([&](const std::stop_token& stop) {
    watch(*connection.client, settings.key, show, stop, SuspensionNews::kTold);
  });
  while (write_error == 0) {
    const auto signal = signals.wait(kSecond);
    if (signal && ends_program(signal->number)) return kExitOk;
  }
  watcher.join();
  connection.client.reset();
  errno = write_error;  // for after_output()
  return kExitOutput;
}

void add_holders_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("holders", "who holds what, from the admin socket");
  auto& own = line.runs_with(holders_command);
  line.option("name", own.key, "one lock or pool alone");
  line.option("--prefix", own.prefix, "only locks whose names begin with this text");
  line.option("--limit", own.limit, "locks shown at most [100]")
      .between(1, 100'000)
      .translated(
          [&own](const std::string&) {
            own.has_limit = true;
            return std::string();
          },
          "");
  line.option("--skip", own.skip, "number of matches to skip [0]");
  line.flag("--waiting", own.waiting, "who waits for whom");
  line.flag("--mine", own.by_protocol,
            "what this client's key holds, asked by the protocol, in a cluster of all nodes");
  add_search_options(line, own);
}

void add_watch_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("watch", "who has a lock, and from then on every change");
  auto& own = line.runs_with(watch_command);
  line.lock_name(own.key, "the lock's name");
  line.flag("--once", own.once, "print the present state and exit");
}

}  // namespace driftlock::cli
