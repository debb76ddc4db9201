#include "src/command/run/hold.hpp"

#include <unistd.h>

#include <algorithm>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>

#include "hw/client/connect.hpp"
#include "hw/client/key_file.hpp"
#include "hw/client/process_description.hpp"
#include "hw/client/udp_transport.hpp"
#include "src/base/printable.hpp"
#include "src/client/refusal.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/detached.hpp"
#include "src/command/run/enclosing.hpp"

namespace driftlock::cli {
namespace {

// One answer, passed from the client's thread to this one. Outlives both.
struct Mailbox {
  std::mutex mutex;
  std::optional<Result<client::Completion>> answer;
};

client::Operation acquire_of(const HoldSettings& settings) {
  client::Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name_lock(settings.namespace_id, settings.key);
  if (settings.shared) operation.mode = wire::Mode::kShared;
  if (settings.permits_max > 0) {
    operation.mode = wire::Mode::kSemaphore;
    operation.permits = settings.permits;
    operation.permits_max = settings.permits_max;
  }
  operation.wait_ns = settings.wait_ns;
  // The grace between SIGTERM and SIGKILL comes after --hold-max.
  operation.hold_max_ns =
      saturating_add(settings.hold_max_ns, std::min(settings.grace_ns, settings.hold_max_ns / 9));
  operation.stands_by = settings.lead;
  operation.patience_ns = settings.timeout_ns;
  return operation;
}

// Names the lock's current holder; "another" if the node does not say.
std::string holder_of(Client& client, const HoldSettings& settings) {
  const Result<LockClaims> claims = client.who(settings.key);
  if (!claims.ok() || claims->holders == 0 || claims->claimants.empty()) return "another";
  return describe_claimant(claims->claimants.front()) +
         (claims->holders > 1 ? " and " + std::to_string(claims->holders - 1) + " more" : "");
}

Taken refused(Client& client, const wire::Reply& reply, const HoldSettings& settings) {
  const wire::Status status = reply.status;
  const std::string key = printable(settings.key);
  Taken taken;
  taken.exit_code = kExitRefused;
  taken.reason = wire::to_string(status);
  taken.is_held_by_another = status == wire::Status::kBusy || status == wire::Status::kTimeout ||
                             status == wire::Status::kNotReady;
  switch (status) {
    case wire::Status::kBusy:
      taken.message = key + " is held by " + holder_of(client, settings);
      break;
    case wire::Status::kTimeout:
      taken.message = key + " was not free in time";
      if (const std::string who = holder_of(client, settings); who != "another")
        taken.message += ": it is held by " + who;
      break;
    case wire::Status::kClockLost:
      taken.message = "the node does not know what time it is, and grants nothing new";
      break;
    case wire::Status::kNotReady:
      taken.message = key +
                      " may still be held from before its node was restarted or took it over "
                      "(not_ready); without --try this waits until those leases are over";
      break;
    case wire::Status::kFull:
      taken.message = "the node's tables are full";
      break;
    case wire::Status::kDenied:
      taken.message = "this client may take no " +
                      std::string(settings.shared ? "" : "exclusive ") + "locks in namespace " +
                      std::to_string(settings.namespace_id) +
                      "; its entry in the node's auth.keys_file says what it may";
      break;
    case wire::Status::kModeConflict:
    case wire::Status::kQuota:
      taken.message =
          key + " is refused: " + taken.reason + " (" + client::explain_refusal(reply) + ")";
      break;
    default:
      taken.message = key + " is refused: " + taken.reason;
  }
  return taken;
}

}  // namespace

Connection connect(const HoldSettings& settings, Signals& signals,
                   std::shared_ptr<client::WillKeeper> agent) {
  if (settings.lock_delay_ns > wire::kLockDelayMsMax * kMillisecond) {
    return {nullptr, kExitUsage, "--lock-delay is 60s at most"};
  }
  if (const Status written = check_servers(settings.server); !written.ok()) {
    return {nullptr, kExitUsage, written.error().message};
  }
  Result<ClientKey> key = load_client_key(settings.key_file, settings.client_id);
  if (!key.ok()) return {nullptr, kExitUsage, key.error().message};
  ClientOptions options;
  use_key(key.value(), settings.key_file, options.session);
  options.session.term_ns = settings.term_ns;
  options.session.fixed_term = settings.detach;  // nobody stays to renew
  options.session.lock_delay_ms = static_cast<std::uint32_t>(settings.lock_delay_ns / kMillisecond);
  options.session.description = describe_process({.what = settings.tell,
                                                  .text = settings.description,
                                                  .program = settings.program,
                                                  .process = settings.process})
                                    .lines();
  options.namespace_id = settings.namespace_id;
  options.patience_ns = settings.timeout_ns;
  options.agent = std::move(agent);
  options.on_event = [&signals](const client::Event&) { signals.wake(); };
  options.is_interrupted = [] { return Signals::ending_signal() != 0; };
  Result<std::unique_ptr<Client>> client = connect_udp(settings.server, std::move(options));
  if (const int signal = Signals::ending_signal(); signal != 0 && !client.ok())
    return {nullptr, kExitSignal + signal, "interrupted"};
  if (!client.ok()) return {nullptr, kExitUnreachable, client.error().message};
  return {std::move(client).value(), kExitOk, ""};
}

namespace {

// Whoever looks on wants to know what takes so long. Asked once, while the request waits on.
void tell_who_holds(Client& client, const HoldSettings& settings, const Report& report) {
  std::string note = "still waiting for " + printable(settings.key);
  const Result<LockClaims> claims = client.who(settings.key);
  if (claims.ok() && !claims->claimants.empty()) {
    note += ", which is held by " + describe_claimant(claims->claimants.front());
  }
  if (claims.ok() && claims->expected_wait_ns > 0)
    note += "; expected wait " + format_duration(claims->expected_wait_ns);
  if (settings.timeout_behind && settings.wait_ns == kNever) {
    note += " (--timeout is for the node's answer; --wait limits the wait for the lock)";
  }
  report.note(note);
}

}  // namespace

Taken take(Client& client, const HoldSettings& settings, Signals& signals, const Report& report) {
  const bool is_enclosed = must_not_wait_for_enclosing_hold(client, settings);
  client::Operation operation = acquire_of(settings);
  if (is_enclosed) operation.wait_ns = 0;
  const auto mailbox = std::make_shared<Mailbox>();
  const client::OperationId id = client.start(
      operation, [mailbox, &signals](client::OperationId, Result<client::Completion> answer) {
        const std::lock_guard held(mailbox->mutex);
        mailbox->answer.emplace(std::move(answer));
        signals.wake();
      });
  int interrupted = 0;
  bool from_terminal = false;
  bool told = report.json() || (!settings.timeout_behind && isatty(STDERR_FILENO) == 0);
  const Nanoseconds tell_at_ns = client.local_ns() + std::min(settings.timeout_ns, 2 * kSecond);
  for (;;) {
    {
      const std::lock_guard held(mailbox->mutex);
      if (mailbox->answer) break;
    }
    const Nanoseconds left = tell_at_ns - client.local_ns();
    if (!told && left <= 0) {
      told = true;
      tell_who_holds(client, settings, report);
      continue;
    }
    const auto signal = signals.wait(told ? -1 : left);
    if (!signal || !ends_program(signal->number) || interrupted != 0) continue;
    interrupted = signal->number;
    from_terminal = !signal->by_process;
    client.cancel(id);
  }
  const Result<client::Completion>& answer = *mailbox->answer;
  if (!answer.ok()) return {std::nullopt, kExitUnreachable, "no_answer", answer.error().message};
  const wire::Status status = answer.value().reply.status;
  if (interrupted != 0) {
    if (status == wire::Status::kOk) static_cast<void>(client.adopt(operation, answer.value()));
    return {std::nullopt, kExitSignal + interrupted, "interrupted", "interrupted", from_terminal};
  }
  if (is_enclosed && status == wire::Status::kBusy) {
    return {std::nullopt, kExitRefused, "enclosed",
            printable(settings.key) + " is held by the `driftlock run` or `lead` that has " +
                "started this command, so a wait for it would never end"};
  }
  if (status != wire::Status::kOk) return refused(client, answer->reply, settings);
  Taken taken;
  taken.lock = client.adopt(operation, answer.value());
  return taken;
}

namespace {

bool await_whole_term(Client& client, const Lock& lock, Nanoseconds timeout_ns) {
  constexpr Nanoseconds kPauseMaxNs = 50 * kMillisecond;
  const Nanoseconds began_ns = client.local_ns();
  for (Nanoseconds pause_ns = kMillisecond; lock.still_held();
       pause_ns = std::min(2 * pause_ns, kPauseMaxNs)) {
    if (client.renew_for_whole_term(lock, began_ns)) return true;
    if (client.local_ns() - began_ns >= timeout_ns) break;
    std::this_thread::sleep_for(std::chrono::nanoseconds(pause_ns));
  }
  return false;
}

int detach(Client& client, Lock& lock, const HoldSettings& settings, const Report& report) {
  if (!await_whole_term(client, lock, settings.timeout_ns)) {
    const std::string left = format_duration(lock.remaining_ns());
    static_cast<void>(client.unlock(lock));
    return report.fail(kExitRefused, "short_lease",
                       printable(settings.key) + " is released again: the node promised only " +
                           left + " of its term within --timeout; `driftlock status` shows " +
                           "whether the node can write to its disk and to etcd");
  }
  const std::string until = format_until(lock.remaining_ns());
  DetachedLock detached;
  detached.server = settings.server;
  detached.namespace_id = settings.namespace_id;
  detached.key = settings.key;
  detached.token = lock.token();
  lock.leave_held();
  detached.session = client.detach();
  const Result<std::string> path = save_detached(detached);
  if (!path.ok()) {
    return report.fail(
        kExitUsage, "state_file",
        path.error().message + "; " + printable(settings.key) + " stays held until " + until);
  }
  if (detached.session.term_ns < settings.term_ns) {
    report.note("the node gives " + format_duration(detached.session.term_ns) +
                " at most (lease.term_max_ms)");
  }
  const nlohmann::json object{{"locked", settings.key},
                              {"namespace", settings.namespace_id},
                              {"token", detached.token},
                              {"lease_end_ns", detached.session.lease_end_ns},
                              {"term_ns", detached.session.term_ns},
                              {"detached", true},
                              {"state_file", path.value()}};
  report.result(object, "locked " + printable(settings.key) + "  token " +
                            std::to_string(detached.token) + "  until " + until +
                            "\ndetached: `driftlock unlock " + printable(settings.key) +
                            "` releases it; nothing renews it");
  return kExitOk;
}

// After a planned restart or a move, the lock is kept for any session of this client's key.
bool release_in_new_session(const DetachedLock& lock, HoldSettings settings, Signals& signals) {
  settings.server = lock.server;
  const Connection connection = connect(settings, signals);
  if (!connection.client) return false;
  client::Operation release;
  release.op = wire::Op::kRelease;
  release.name_lock(lock.namespace_id, lock.key);
  release.token = lock.token;
  release.patience_ns = settings.timeout_ns;
  const Result<client::Completion> answer = connection.client->call(release);
  return answer.ok() && answer->reply.status == wire::Status::kOk && !answer->unheard;
}

int hold(Client& client, Lock& lock, const Report& report, Signals& signals) {
  bool warned = false;
  for (;;) {
    const Nanoseconds left = lock.remaining_ns();
    if (lock.hold_left_ns() <= 0)
      return report.fail(kExitLost, "lost",
                         printable(lock.key()) + " was held for the namespace's hold_max_ms");
    if (left == 0) {
      return report.fail(kExitLost, "lost", "the lease of " + printable(lock.key()) + " was lost");
    }
    const bool jeopardy = lock.state() == client::HolderState::kJeopardy;
    if (jeopardy && !warned) {
      report.note("renewals are not answered; the lease ends in " + format_duration(left));
    }
    warned = jeopardy;
    const auto signal = signals.wait(left);
    if (signal && ends_program(signal->number)) break;
  }
  const std::string key = lock.key();
  const Result<wire::Status> answer = client.unlock(lock);
  if (!answer.ok()) return report.fail(kExitUnreachable, "no_answer", answer.error().message);
  report.result({{"unlocked", key}, {"status", wire::to_string(answer.value())}},
                "unlocked " + printable(key));
  return kExitOk;
}

}  // namespace

int lock_command(const HoldSettings& settings, const Report& report) {
  if (const Status checked = check_lock_options(settings); !checked.ok())
    return report.fail(kExitUsage, "usage", checked.error().message);
  if (settings.detach) {
    const Status possible = check_detachable(settings.namespace_id, settings.key);
    if (!possible.ok()) return report.fail(kExitUsage, "state_file", possible.error().message);
  }
  Signals signals;
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  Client& client = *connection.client;
  Taken taken = take(client, settings, signals, report);
  if (!taken.lock) {
    const int code = report.fail(taken.exit_code, taken.reason, taken.message);
    client.close();
    if (taken.from_terminal) die_of(code - kExitSignal);
    return code;
  }
  if (settings.detach) return detach(client, *taken.lock, settings, report);
  const Lock& lock = *taken.lock;
  const nlohmann::json object{{"locked", settings.key},      {"namespace", settings.namespace_id},
                              {"token", lock.token()},       {"lease_end_ns", lock.lease_end_ns()},
                              {"term_ns", client.term_ns()}, {"detached", false}};
  report.result(
      object, "locked " + printable(settings.key) + "  token " + std::to_string(lock.token()) +
                  "  lease until " + format_until(lock.remaining_ns()) +
                  (lock.hold_left_ns() == kNever ? ", renewed until Ctrl-C"
                                                 : ", renewed up to the namespace's hold_max_ms"));
  return hold(client, *taken.lock, report, signals);
}

int unlock_command(const HoldSettings& settings, const Report& report) {
  Result<DetachedLock> detached =
      load_detached(settings.namespace_id, settings.key, settings.server);
  if (!detached.ok()) return report.fail(kExitUsage, "state_file", detached.error().message);
  Result<std::unique_ptr<UdpTransport>> transport = UdpTransport::open(detached->server);
  if (!transport.ok()) return report.fail(kExitUsage, "server", transport.error().message);
  ClientOptions options;
  options.namespace_id = settings.namespace_id;
  options.patience_ns = settings.timeout_ns;
  options.seed = random_seed();
  options.node_name = detached->server;
  Result<std::unique_ptr<Client>> client =
      Client::resume(std::move(options), detached->session, std::move(transport).value(),
                     std::make_unique<SystemClock>());
  if (!client.ok()) return report.fail(kExitUnreachable, "no_session", client.error().message);
  Result<wire::Status> answer = (*client)->unlock(settings.key, detached->token);
  const Nanoseconds left_ns = detached->session.lease_end_ns - SystemClock().read().tai_ns;
  const bool was_refused =
      answer.ok() ? answer.value() != wire::Status::kOk
                  : (*client)->counters().received + (*client)->counters().sessions_lost > 0;
  if (was_refused && left_ns > 0) {
    Signals signals;
    if (release_in_new_session(*detached, settings, signals)) answer = wire::Status::kOk;
  }
  const bool session_gone = !answer.ok() && (*client)->counters().sessions_lost > 0;
  if (!answer.ok() && !session_gone) {
    detached->session = (*client)->detach();
    static_cast<void>(save_detached(*detached));
    return report.fail(kExitUnreachable, "no_answer", answer.error().message);
  }
  forget_detached(settings.namespace_id, settings.key);
  if (session_gone && left_ns > 0) {
    return report.fail(kExitRefused, "no_session",
                       printable(settings.key) +
                           " cannot be released: the node no longer knows its holder, as after a "
                           "crash; its lease ends " +
                           format_until(left_ns));
  }
  if (session_gone || answer.value() != wire::Status::kOk) {
    return report.fail(kExitRefused, session_gone ? "no_session" : wire::to_string(answer.value()),
                       printable(settings.key) + " was not held any more: its lease had ended");
  }
  report.result(
      {{"unlocked", settings.key}, {"token", detached->token}},
      "unlocked " + printable(settings.key) + "  token " + std::to_string(detached->token));
  return kExitOk;
}

void add_lock_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("lock", "take a lock and hold it until Ctrl-C");
  auto& own = line.runs_with(lock_command);
  add_lock_options(line, own);
  line.flag("--detach,-d", own.detach,
            "leave it held until `driftlock unlock` or the end of --term");
}

void add_unlock_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("unlock", "release a lock that was detached");
  line.lock_name(line.runs_with(unlock_command).key, "the lock's name");
}

}  // namespace driftlock::cli
