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
#include "hw/os/stderr_line.hpp"
#include "src/base/printable.hpp"
#include "src/client/blocking/answer_pages.hpp"
#include "src/client/blocking/kept.hpp"
#include "src/client/refusal.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/detached.hpp"
#include "src/command/run/enclosing.hpp"
#include "src/command/run/kept_commands.hpp"
#include "src/command/run/left_lease.hpp"
#include "src/command/run/process_tree.hpp"
#include "src/command/run/watchdog.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::cli {
namespace {

// One answer, passed from the client's thread to this one. Outlives both.
struct Mailbox {
  std::mutex mutex;
  std::optional<Result<client::Completion>> answer;
};

bool has_limited_wait(const HoldSettings& settings) {
  return settings.wait_ns != 0 && settings.wait_ns != kNever;
}

bool is_passing(wire::Status status) {
  using enum wire::Status;
  return status == kFull || status == kQuota || status == kClockLost || status == kMoving ||
         status == kWrongOwner || status == kNotHeld || status == kNoSession;
}

Taken unanswered(const std::string& message) {
  Taken taken{std::nullopt, kExitUnreachable, "no_answer", message};
  taken.may_pass = true;
  return taken;
}

Taken interrupted_by(const Signals::Arrived& signal) {
  return {std::nullopt, kExitSignal + signal.number, "interrupted", "interrupted",
          !signal.by_process};
}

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
      settings.hold_max_ns == 0
          ? 0
          : saturating_add(settings.hold_max_ns, std::min(settings.grace_ns(), kNever / 2));
  operation.stands_by = settings.lead;
  operation.resizes = settings.resizes;
  operation.patience_ns = client::patience_after(settings.wait_ns, settings.timeout_ns);
  return operation;
}

// No signal is heard meanwhile, so a silent node gets little time.
Result<LockClaims> claims_for_message(Client& client, const HoldSettings& settings) {
  client::Operation query;
  query.op = wire::Op::kQuery;
  query.name_lock(settings.namespace_id, settings.key);
  query.asks_who = true;
  query.patience_ns = std::min(settings.timeout_ns, kSecond);
  const Result<client::Completion> answer = client.call(query);
  if (!answer.ok()) return answer.error();
  if (answer->reply.status != wire::Status::kOk)
    return Error{client::explain_refusal(answer->reply)};
  return claims_in(answer.value());
}

// Names the lock's current holder; "another" if the node does not say.
std::string holder_of(Client& client, const HoldSettings& settings) {
  const Result<LockClaims> claims = claims_for_message(client, settings);
  if (!claims.ok() || claims->holders == 0 || claims->claimants.empty()) return "another";
  return describe_claimant(claims->claimants.front()) +
         (claims->holders > 1 ? " and " + std::to_string(claims->holders - 1) + " more" : "") +
         (claims->kept_until_ns == 0
              ? ""
              : ", and is kept until " +
                    format_until(claims->kept_until_ns - SystemClock().read().tai_ns));
}

Taken refused(Client& client, const wire::Reply& reply, const HoldSettings& settings) {
  const wire::Status status = reply.status;
  const std::string key = printable(settings.key);
  Taken taken;
  taken.exit_code = kExitRefused;
  taken.reason = wire::to_string(status);
  taken.may_pass = is_passing(status);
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
      taken.message =
          "the node does not know what time it is, and grants nothing new; `driftlock clock` on "
          "the node's machine says why";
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
                      "; `driftlock key list`, or its entry in auth.keys_file, says what it may";
      break;
    case wire::Status::kModeConflict:
    case wire::Status::kQuota:
      taken.message =
          key + " is refused: " + taken.reason + " (" + client::explain_refusal(reply) + ")";
      if (status == wire::Status::kModeConflict && settings.permits_max != 0 &&
          wire::as<wire::ConflictReply>(reply).lock_size != kRwPermits)
        taken.message += "; --resize changes its size";
      break;
    default:
      taken.message = key + " is refused: " + taken.reason;
  }
  return taken;
}

// While a host boots, its name server or its route to the nodes may still be missing. A signal that
// ends the program stays pending.
void await_network(const std::string& server, Nanoseconds end_ns) {
  while (!UdpTransport::open(server).ok() && local_now_ns() < end_ns &&
         Signals::ending_signal() == 0)
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
}

}  // namespace

Connection connect(const HoldSettings& settings, Signals& signals,
                   std::shared_ptr<client::WillKeeper> agent) {
  if (const Status written = check_servers(settings.server); !written.ok()) {
    return {nullptr, kExitUsage, written.error().message};
  }
  Result<ClientKey> key = load_client_key(settings.key_file, settings.client_id);
  if (!key.ok()) return {nullptr, kExitUsage, key.error().message};
  ClientOptions options;
  use_key(key.value(), settings.key_file, options.session);
  options.session.term_ns = settings.detach && !settings.as_lease ? 0 : settings.term_ns;
  options.session.fixed_term = settings.as_lease;  // nobody stays to renew
  options.session.offers_aes_gcm = false;
  if (!settings.key.empty()) {
    const client::LockName name(settings.namespace_id, settings.key);
    options.session.first_slot = slot_of({name.namespace_id, {name.bytes.data(), name.length}});
  }
  options.awaits_distant_close = false;
  options.has_grace = false;
  options.session.resume_within_ns = settings.resume_within_ns;
  options.session.lock_delay_ms = static_cast<std::uint32_t>(settings.lock_delay_ns / kMillisecond);
  const ClientDescription description = describe_process({.what = settings.tell,
                                                          .text = settings.description,
                                                          .usual_text = settings.usual_description,
                                                          .program = settings.program,
                                                          .process = settings.process});
  if (const Status fits = check_description(description); !fits.ok())
    return {nullptr, kExitUsage, fits.error().message};
  options.session.description = description.lines();
  options.is_described = true;
  options.namespace_id = settings.namespace_id;
  options.patience_ns = settings.timeout_ns;
  const Nanoseconds began_ns = local_now_ns();
  if (has_limited_wait(settings)) {
    const Nanoseconds end_ns = saturating_add(began_ns, settings.wait_ns);
    await_network(settings.server, end_ns);
    options.connect_ns =
        saturating_add(std::max<Nanoseconds>(end_ns - local_now_ns(), 0),
                       client::patience_after(settings.wait_ns, settings.timeout_ns));
  }
  options.agent = std::move(agent);
  options.on_event = [&signals](const client::Event& event) {
    if (event.kind == client::EventKind::kCannotResume) warn_if_room(client::kCannotResumeText);
    signals.wake();
  };
  options.is_interrupted = [] { return Signals::ending_signal() != 0; };
  Result<std::unique_ptr<Client>> client = connect_udp(settings.server, std::move(options));
  if (const int signal = Signals::ending_signal(); signal != 0 && !client.ok())
    return {nullptr, kExitSignal + signal, "interrupted"};
  if (!client.ok()) return {nullptr, kExitUnreachable, client.error().message};
  return {std::move(client).value(), kExitOk, "", began_ns};
}

namespace {

// The value and the least hold are stored before the lock is used.
Taken with_terms(Client& client, Lock lock, const HoldSettings& settings) {
  const std::string key = printable(settings.key);
  if (!settings.value.empty()) {
    const Result<wire::Reply> set = set_value(client, settings.key, lock.token(), settings.value);
    if (!is_stored(set)) return not_stored(key + " cannot get its --value", set);
  }
  if (settings.hold_min_ns != 0) {
    const Result<wire::Reply> kept = keep_lock(client, lock, settings.hold_min_ns);
    if (!is_stored(kept)) return not_stored(key + " cannot be kept for --hold-min", kept);
    // The job will not run here, so another host must get its turn.
    if (const int signal = Signals::ending_signal(); signal != 0) {
      static_cast<void>(release_kept(client, handle_of(client, lock, kept.value())));
      return interrupted_by({signal, true});
    }
  }
  Taken taken;
  taken.lock = std::move(lock);
  return taken;
}

// Whoever looks on wants to know what takes so long. Asked once, while the request waits on.
void tell_who_holds(Client& client, const HoldSettings& settings, const Report& report) {
  std::string note = "still waiting for " + printable(settings.key);
  const Result<LockClaims> claims = claims_for_message(client, settings);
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

bool is_front_stopped(const HoldSettings& settings) {
  return settings.process != 0 && is_stopped(static_cast<pid_t>(settings.process));
}

// Ctrl-Z interrupts an attempt too: a suspended program leaves the queue.
Taken take_once(Client& client, const HoldSettings& settings, Signals& signals,
                const Report& report) {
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
    if (!signal || ends_program(interrupted)) continue;
    if (!ends_program(signal->number) && signal->number != SIGTSTP) continue;
    interrupted = signal->number;
    from_terminal = !signal->by_process;
    client.cancel(id);
  }
  const Result<client::Completion>& answer = *mailbox->answer;
  Lock lock = answer.ok() && answer->reply.status == wire::Status::kOk
                  ? client.adopt(operation, answer.value())
                  : Lock();
  if (interrupted != 0) return interrupted_by({interrupted, !from_terminal});
  if (!answer.ok()) return unanswered(answer.error().message);
  if (lock.valid() && is_front_stopped(settings)) return interrupted_by({SIGTSTP});
  const wire::Status status = answer.value().reply.status;
  if (is_enclosed && status == wire::Status::kBusy) {
    return {std::nullopt, kExitRefused, "enclosed",
            printable(settings.key) + " is held by the `driftlock run` or `lead` that has " +
                "started this command, so a wait for it would never end"};
  }
  if (status != wire::Status::kOk) return refused(client, answer->reply, settings);
  return with_terms(client, std::move(lock), settings);
}

}  // namespace

std::optional<Signals::Arrived> pause_between_attempts(const HoldSettings& settings,
                                                       Signals& signals) {
  constexpr Nanoseconds kPauseNs = 250 * kMillisecond;
  const Nanoseconds end_ns = local_now_ns() + kPauseNs;
  while (local_now_ns() < end_ns || is_front_stopped(settings)) {
    const auto signal = signals.wait(kPauseNs);
    if (signal && ends_program(signal->number)) return signal;
  }
  return std::nullopt;
}

void report_step_down(Client& client, const HoldSettings& settings, const std::string& cause,
                      const Report& report) {
  const Result<LockClaims> claims = claims_for_message(client, settings);
  const bool is_held = claims.ok() && claims->holders != 0 && !claims->claimants.empty();
  const std::string successor = is_held ? describe_claimant(claims->claimants.front()) : "";
  report.note("stepped down: " + cause + (is_held ? "; the lock went to " + successor : ""));
}

Taken take(Client& client, const HoldSettings& settings, Signals& signals, const Report& report,
           Nanoseconds began_ns) {
  const bool is_limited = has_limited_wait(settings);
  const Nanoseconds end_ns = saturating_add(began_ns, is_limited ? settings.wait_ns : 0);
  for (HoldSettings attempt = settings;;) {
    if (is_limited) attempt.wait_ns = std::max<Nanoseconds>(end_ns - local_now_ns(), 1);
    Taken taken = take_once(client, attempt, signals, report);
    const bool is_suspended = taken.exit_code == kExitSignal + SIGTSTP;
    if (!is_suspended && (!taken.may_pass || local_now_ns() >= end_ns)) return taken;
    if (const auto signal = pause_between_attempts(settings, signals))
      return interrupted_by(*signal);
  }
}

Taken not_stored(const std::string& what, const Result<wire::Reply>& answer) {
  if (!answer.ok()) return unanswered(what + ": " + answer.error().message);
  const wire::Status status = answer->status;
  const bool may_pass = status == wire::Status::kNotStored || status == wire::Status::kClockLost ||
                        status == wire::Status::kMoving || status == wire::Status::kWrongOwner;
  std::string why = client::explain_refusal(answer.value());
  if (status == wire::Status::kNotHeld) why = "it is not held any more";
  if (status == wire::Status::kDenied)
    why = "this client may not take such a lock in its namespace";
  if (status == wire::Status::kFull) why += " (limits.kept_max)";
  Taken taken{std::nullopt, may_pass ? kExitUnreachable : kExitRefused, wire::to_string(status),
              what + ": " + why};
  taken.may_pass = may_be_stored_later(answer) || is_passing(status);
  return taken;
}

namespace {

int hold(Client& client, Lock& lock, const Report& report, Signals& signals) {
  bool warned = false;
  for (bool was_suspended = false;;) {
    const Nanoseconds left = lock.remaining_ns();
    if (lock.hold_left_ns() <= 0)
      return report.fail(kExitLost, "lost",
                         printable(lock.key()) + " was held for the namespace's hold_max_ms");
    if (lock.view()->is_taken_back()) {
      return report.fail(kExitLost, "lost",
                         "an operator has taken " + printable(lock.key()) + " back");
    }
    if (lock.standing() == client::Standing::kLost) {
      return report.fail(kExitLost, "lost", "the lease of " + printable(lock.key()) + " was lost");
    }
    if (const bool is_suspended = left == 0;
        std::exchange(was_suspended, is_suspended) != is_suspended) {
      const std::string word = is_suspended ? "suspended" : "resumed";
      report.result({{word, lock.key()}, {"token", lock.token()}},
                    word + " " + printable(lock.key()) + "  token " + std::to_string(lock.token()));
    }
    const bool jeopardy = lock.state() == client::HolderState::kJeopardy;
    if (jeopardy && !warned) {
      report.note("renewals are not answered; the lease ends in " + format_duration(left));
    }
    warned = jeopardy;
    const auto signal = signals.wait(was_suspended ? kSecond : left);
    if (signal && ends_program(signal->number)) break;
  }
  const std::string key = lock.key();
  const Result<wire::Status> answer = client.unlock(lock);
  if (!answer.ok()) return report.fail(kExitUnreachable, "no_answer", answer.error().message);
  report.result({{"unlocked", key}, {"status", wire::to_string(answer.value())}},
                "unlocked " + printable(key));
  return kExitOk;
}

int take_and_hold(const HoldSettings& settings, Signals& signals, const Report& report) {
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  Client& client = *connection.client;
  Taken taken = take(client, settings, signals, report, connection.began_ns);
  if (!taken.lock) {
    const int code = report.fail(taken.exit_code, taken.reason, taken.message);
    client.close();
    if (taken.from_terminal) die_of(code - kExitSignal);
    return code;
  }
  if (const Status alone = settings.detach ? check_only_hold_here(client, settings) : done();
      !alone.ok()) {
    static_cast<void>(client.unlock(*taken.lock));
    return report.fail(kExitUsage, "state_file", alone.error().message);
  }
  if (settings.as_lease) return leave_lease(client, *taken.lock, settings, report);
  if (settings.detach) return leave_kept(client, *taken.lock, settings, report);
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

}  // namespace

int lock_command(const HoldSettings& settings, const Report& report) {
  if (const Status checked = check_lock_options(settings); !checked.ok())
    return report.fail(kExitUsage, "usage", checked.error().message);
  if (settings.detach) {
    const Status possible = check_detachable(settings.namespace_id, settings.key, settings.server);
    if (!possible.ok()) return report.fail(kExitUsage, "state_file", possible.error().message);
  }
  Signals signals;
  return take_and_hold(settings, signals, report);
}

int fail_question(const Report& report, const Error& error) {
  return error.code == ErrorCode::kDenied
             ? report.fail(kExitRefused, "denied", error.message)
             : report.fail(kExitUnreachable, "no_answer", error.message);
}

void add_lock_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("lock", "take a lock and hold it until Ctrl-C");
  auto& own = line.runs_with(lock_command);
  add_lock_options(line, own);
  line.flag("--detach,-d", own.detach,
            "leave it held until `driftlock unlock` or the end of --term, which must be given, and "
            "may be up to 30d");
  line.flag("--as-lease", own.as_lease,
            "with --detach: leave a lease that nobody renews, instead of a kept lock");
}

}  // namespace driftlock::cli
