#include "src/command/run/kept_commands.hpp"

#include <nlohmann/json.hpp>

#include "hw/client/server_names.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/base/printable.hpp"
#include "src/client/blocking/kept.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/left_lease.hpp"

namespace driftlock::cli {
namespace {

struct KeptSettings : HoldSettings {
  std::string handle;
};

const wire::StoreReply& store_reply(const Result<wire::Reply>& answer) {
  return wire::as<wire::StoreReply>(answer.value());
}

bool has_status(const Result<wire::Reply>& answer, wire::Status status) {
  return answer.ok() && answer->status == status;
}

int fail(const Report& report, const Taken& failure) {
  return report.fail(failure.exit_code, failure.reason, failure.message);
}

// A server that the user has named for this command must be one of the service that has the lock.
Status check_server(const DetachedLock& lock, const Settings& settings) {
  const Origin least = settings.has_chosen_file ? Origin::kFile : Origin::kEnvironment;
  if (settings.server_origin < least || lock.server == settings.server) return done();
  const Result<ServerNames> named = ServerNames::resolve(settings.server);
  const Result<ServerNames> saved = ServerNames::resolve(lock.server);
  if (!named.ok() || !saved.ok()) return (named.ok() ? saved : named).error();
  for (const SocketAddress& each : named->addresses()) {
    if (std::ranges::count(saved->addresses(), each.text(), &SocketAddress::text) != 0)
      return done();
  }
  return Error{"nothing was changed: " + printable(lock.key) + " was detached at " + lock.server +
               ", not at " + settings.server + "; give `--server " + lock.server +
               "` if that is meant"};
}

// The lock that the options name: by its handle, or by what `lock --detach` has left here.
Result<DetachedLock> named_lock(const KeptSettings& settings) {
  if (settings.key.empty() == settings.handle.empty())
    return Error{"name the lock either by its name or by --handle"};
  if (settings.handle.empty()) {
    if (KeptHandle::parse(settings.key).ok()) return Error{"give a handle with --handle"};
    if (const Status name = check_lock_name(settings.key); !name.ok()) return name.error();
    Result<DetachedLock> lock = load_detached(settings.namespace_id, settings.key, settings.server);
    const Status same = lock.ok() ? check_server(lock.value(), settings) : done();
    return same.ok() ? lock : same.error();
  }
  const Result<KeptHandle> handle = KeptHandle::parse(settings.handle);
  if (!handle.ok()) return Error{"--handle: " + handle.error().message};
  return DetachedLock{settings.server, handle->name.namespace_id, handle->name.key(),
                      handle->token,   settings.handle,           {}};
}

// Connects to the service that has the lock, and returns ask(client, handle).
template <typename Ask>
Result<wire::Reply> ask_about(const DetachedLock& lock, HoldSettings settings, int& exit_code,
                              const Ask& ask) {
  exit_code = kExitUsage;
  const Result<KeptHandle> handle = KeptHandle::parse(lock.handle);
  if (!handle.ok()) return handle.error();
  settings.server = lock.server;
  settings.term_ns = 0;
  Signals signals;
  const Connection connection = connect(settings, signals);
  exit_code = connection.exit_code;
  if (!connection.client) return Error{connection.message};
  return ask(*connection.client, handle.value());
}

// Another service knows nothing of this hold.
void forget_if_same(const DetachedLock& lock, bool was_released) {
  const Result<DetachedLock> here = load_detached(lock.namespace_id, lock.key, lock.server);
  const bool is_same = here.ok() && here->handle == lock.handle;
  forget_detached(is_same && was_released ? here.value() : lock);
}

// A job whose hold has run out must not act on the hold of the next job. Returns the exit code if
// the name may stand for such an earlier hold.
std::optional<int> refuse_for_earlier_hold(const DetachedLock& lock, const KeptSettings& settings,
                                           bool releases, const Report& report) {
  const MeantHold meant =
      settings.handle.empty() ? find_meant_hold(lock, releases) : MeantHold::kCurrent;
  if (meant == MeantHold::kCurrent) return std::nullopt;
  const std::string key = printable(lock.key);
  if (meant == MeantHold::kLapsed) {
    return report.fail(kExitRefused, "not_held",
                       key +
                           " is not kept any more for this job: its --term ran out, and another "
                           "job has taken the lock since");
  }
  const std::string doubt =
      meant == MeantHold::kUnlocked
          ? "this job has unlocked it before, and another job has taken it"
          : "an earlier job never unlocked it, and this command may be that job's";
  return report.fail(
      kExitRefused, "ambiguous",
      key + " stays held: " + doubt + ". To mean the present hold, " +
          (lock.handle.empty() ? "use `driftlock force-release`" : "give --handle " + lock.handle));
}

int has_ended(const DetachedLock& lock, const Report& report) {
  forget_if_same(lock, false);
  return report.fail(kExitRefused, "not_held",
                     printable(lock.key) + " is not kept any more at " + lock.server +
                         ": its time is over, it was released, or it is another service's");
}

int unlock_command(const KeptSettings& settings, const Report& report) {
  const Result<DetachedLock> lock = named_lock(settings);
  if (!lock.ok()) return report.fail(kExitUsage, "state_file", lock.error().message);
  if (const auto code = refuse_for_earlier_hold(lock.value(), settings, true, report)) return *code;
  if (lock->handle.empty()) return release_lease(lock.value(), settings, report);
  int code = kExitOk;
  const Result<wire::Reply> answer = ask_about(lock.value(), settings, code, release_kept);
  if (code != kExitOk) return report.fail(code, "no_session", answer.error().message);
  if (has_status(answer, wire::Status::kNotHeld)) return has_ended(lock.value(), report);
  if (!is_stored(answer))
    return fail(report, not_stored(printable(lock->key) + " may still be kept", answer));
  forget_if_same(lock.value(), true);
  report.result({{"unlocked", lock->key}, {"token", lock->token}},
                "unlocked " + printable(lock->key) + "  token " + std::to_string(lock->token));
  return kExitOk;
}

int keep_command(const KeptSettings& settings, const Report& report) {
  if (settings.term_ns <= 0)
    return report.fail(kExitUsage, "usage", "say for how long with --term");
  if (settings.term_ns > wire::kKeptSMax * kSecond)
    return report.fail(kExitUsage, "usage", "--term is 30d at most");
  const Result<DetachedLock> lock = named_lock(settings);
  if (!lock.ok()) return report.fail(kExitUsage, "state_file", lock.error().message);
  if (const auto code = refuse_for_earlier_hold(lock.value(), settings, false, report))
    return *code;
  if (lock->handle.empty()) {
    return report.fail(kExitRefused, "bad_version",
                       printable(lock->key) + " was detached as a lease, which cannot be extended");
  }
  int code = kExitOk;
  const Result<wire::Reply> answer =
      ask_about(lock.value(), settings, code, [&](Client& client, const KeptHandle& handle) {
        return extend_kept(client, handle, settings.term_ns);
      });
  if (code != kExitOk) return report.fail(code, "no_session", answer.error().message);
  if (has_status(answer, wire::Status::kNotHeld)) return has_ended(lock.value(), report);
  if (!is_stored(answer))
    return fail(report, not_stored(printable(lock->key) + " may not be extended", answer));
  const Nanoseconds until_ns = store_reply(answer).kept_until_ns;
  report.result({{"kept", lock->key}, {"token", lock->token}, {"kept_until_ns", until_ns}},
                "kept " + printable(lock->key) + "  token " + std::to_string(lock->token) +
                    "  until " + format_until(until_ns - SystemClock().read().tai_ns));
  return kExitOk;
}

void add_kept_options(CommandSyntax& line, KeptSettings& own) {
  line.option("key", own.key, "the name of a lock that was detached here");
  line.option("--handle", own.handle,
              "instead of the name: the handle that `lock --detach` has printed, on any host");
}

}  // namespace

Status check_only_hold_here(Client& client, const HoldSettings& settings) {
  if (!settings.shared && settings.permits_max == 0) return done();
  const Result<DetachedLock> before =
      load_detached(settings.namespace_id, settings.key, settings.server);
  if (!before.ok() || before->server != settings.server) return done();
  const Result<LockClaims> claims = client.who(settings.key);
  if (claims.ok() && claims->holders == 1) return done();  // that is the new hold
  Nanoseconds end_ns = before->session.lease_end_ns;
  if (const Result<KeptHandle> handle = KeptHandle::parse(before->handle); handle.ok()) {
    const Result<wire::Reply> answer = extend_kept(client, handle.value(), 1);  // changes nothing
    end_ns = is_stored(answer) ? store_reply(answer).kept_until_ns : 0;
  }
  const Nanoseconds left_ns = end_ns - SystemClock().read().tai_ns;
  if (left_ns <= 0) return done();
  return Error{"a hold of " + printable(settings.key) + " is detached already, until " +
               format_until(left_ns) +
               ", and a name can stand for only one: give each job a directory of its own in "
               "DRIFTLOCK_DETACHED"};
}

int leave_kept(Client& client, Lock& lock, const HoldSettings& settings, const Report& report) {
  const std::string key = printable(settings.key);
  const Nanoseconds began_ns = client.local_ns();
  Nanoseconds term_ns = settings.term_ns;
  Nanoseconds delay_ns = settings.lock_delay_ns;
  Result<wire::Reply> kept = keep_lock(client, lock, saturating_add(term_ns, delay_ns));
  if (has_status(kept, wire::Status::kTooLong)) {
    const Nanoseconds longest_ns = store_reply(kept).longest_ns;
    if (longest_ns < term_ns)
      report.note("the node gives " + format_duration(longest_ns) +
                  " at most (30 days, or the namespace's hold_max_ms)");
    term_ns = std::min(term_ns, longest_ns);
    delay_ns = longest_ns - term_ns;
    kept = keep_lock(client, lock, longest_ns);
  }
  const DetachedLock detached{settings.server,
                              settings.namespace_id,
                              settings.key,
                              lock.token(),
                              is_stored(kept) ? handle_of(client, lock, kept.value()).text() : "",
                              {}};
  static_cast<void>(client.unlock(lock));
  if (!is_stored(kept))
    return fail(report, not_stored(key + " is not locked, because it cannot be kept", kept));
  const std::string until = format_until(term_ns - (client.local_ns() - began_ns));
  const Result<std::string> path = save_detached(detached);
  if (!path.ok()) {
    return report.fail(kExitUsage, "state_file",
                       path.error().message + "; " + key + " stays held until " + until +
                           ", or until `driftlock unlock --handle " + detached.handle + "`");
  }
  const nlohmann::json object{
      {"locked", settings.key},    {"namespace", settings.namespace_id},
      {"token", detached.token},   {"lease_end_ns", store_reply(kept).kept_until_ns - delay_ns},
      {"term_ns", term_ns},        {"detached", true},
      {"handle", detached.handle}, {"state_file", path.value()}};
  report.result(
      object, "locked " + key + "  token " + std::to_string(detached.token) + "  until " + until +
                  "\ndetached: " + unlock_line(settings.namespace_id, settings.key) +
                  " releases it; on any host: `driftlock unlock --handle " + detached.handle + "`");
  return kExitOk;
}

void add_unlock_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("unlock", "release a lock that was detached");
  add_kept_options(line, line.runs_with(unlock_command));
}

void add_keep_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("keep", "keep a lock that was detached for longer");
  auto& own = line.runs_with(keep_command);
  add_kept_options(line, own);
  line.duration("--term", own.term_ns, "it stays taken for at least this long from now, up to 30d");
}

}  // namespace driftlock::cli
