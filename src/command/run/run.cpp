// `driftlock run KEY -- command`: the command lives inside the lease. Two processes see to that:
//
//   front    what the user has started; has the terminal's signals, and the exit status
//   keeper   its child: has the session with the node, and the command below it
//
// Whichever of them is stopped or killed, the command ends in time with all that it has started
// (watchdog.hpp). At a terminal the command is in the front's process group, as if it had been
// started without this program: so Ctrl-C, Ctrl-Z and `fg` reach both. While it is suspended so,
// the keeper goes on renewing.
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <nlohmann/json.hpp>

#include <sys/eventfd.h>
#include "hw/client/agent_link.hpp"
#include "src/base/printable.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/enclosing.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/run/process_tree.hpp"
#include "src/command/run/readiness.hpp"
#include "src/command/run/supervisor.hpp"

namespace driftlock::cli {
namespace {

// Who looks for processes by this program's name to kill them means the front.
constexpr const char* kKeeperName = "lock-keeper";

struct Front {
  pid_t pid = 0;
  pid_t group = 0;    // of the command; 0: one of its own
  int alive = -1;     // end of a pipe, closed when the front is gone
  int again = -1;     // end of a pipe: a byte says that `lead` is to stand again
  int all_gone = -1;  // for the agent: readable once the keeper and the whole command have ended
  Watchdog* watchdog = nullptr;
  Extensions* extensions = nullptr;
  const LeaderCheck* check = nullptr;
  const Readiness* readiness = nullptr;
};

// An eventfd that the front sets. But as process 1 the front outlives all others, even if it is
// killed.
Descriptor make_all_gone() {
  Descriptor own = getpid() == 1 ? open_pidfd(1) : Descriptor();
  return own.is_open() ? std::move(own) : Descriptor(eventfd(0, EFD_CLOEXEC));
}

// The keeper's exit status cannot say this: the command may end with any status.
void stand_again(const Front& front) {
  static_cast<void>(!write(front.again, "a", 1));
}

// At a terminal the command shares the group of whoever has started this program, or neither the
// keys nor the other programs of a pipeline would find it. Elsewhere it can be signalled as a
// whole.
pid_t command_group() {
  const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY);
  if (terminal < 0) return 0;
  close(terminal);
  return getpgrp();
}

[[noreturn]] void become(const HoldSettings& settings, const Signals& signals, pid_t keeper,
                         const Front& front) {
  setpgid(0, front.group);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (front.group == 0) front.watchdog->kill_with_both(getpid());
  if (!front.watchdog->enter_job() || getppid() != keeper) _exit(kExitRunFailed);
  signals.restore();
  std::vector<char*> arguments;
  for (const std::string& each : settings.command) {
    arguments.push_back(const_cast<char*>(each.c_str()));
  }
  arguments.push_back(nullptr);
  execvp(arguments[0], arguments.data());
  const int code = errno == ENOENT ? kExitRunNotFound : kExitRunNotExecutable;
  dprintf(STDERR_FILENO, "driftlock: %s: %s\n", arguments[0], std::strerror(errno));
  _exit(code);
}

int exit_code_of(int status) {
  return WIFSIGNALED(status) ? kExitSignal + WTERMSIG(status) : WEXITSTATUS(status);
}

// A command that somebody has told to end has not failed.
bool is_failure(int status) {
  const int code = exit_code_of(status);
  return code != 0 && !ends_program(code - kExitSignal);
}

std::string describe_failure(int status) {
  if (!WIFSIGNALED(status))
    return "the command has failed with status " + std::to_string(WEXITSTATUS(status));
  return "the command was killed by signal " + std::to_string(WTERMSIG(status)) +
         (WTERMSIG(status) == SIGKILL ? ", perhaps for lack of memory" : "");
}

// Scripts take kExitRunRefused for "another has the lock", so no other refusal may give it.
int run_code(const Taken& taken, const HoldSettings& settings) {
  if (taken.is_held_by_another) return settings.busy_status.value_or(kExitRunRefused);
  return taken.exit_code >= kExitSignal ? taken.exit_code : kExitRunFailed;
}

// Writes that a stopped job has sent may still be on their way. If a signal ends the wait, the
// lease runs out instead, and the node adds the delay. A hold that is taken back stays taken after
// its loss, until the session closes.
void wait_out_lock_delay(Client& client, Lock& lock, Nanoseconds delay_ns, Signals& signals) {
  const Nanoseconds end_ns = local_now_ns() + delay_ns;
  const bool is_taken_back = lock.view()->is_taken_back();
  for (Nanoseconds left_ns = delay_ns;
       left_ns > 0 && (is_taken_back || lock.standing() != client::Standing::kLost);
       left_ns = end_ns - local_now_ns()) {
    const auto signal = signals.wait(left_ns);
    if (!signal || signal->orphaned || !ends_program(signal->number)) continue;
    lock.leave_held();
    static_cast<void>(client.detach());
  }
}

std::string describe_loss(job::Cause cause, const std::string& key) {
  if (cause == job::Cause::kHeldTooLong)
    return key + " was held for too long (--hold-max, or the namespace's hold_max_ms)";
  return cause == job::Cause::kTakenBack ? "an operator has taken " + key + " back"
                                         : "the lease of " + key + " was lost";
}

// The history and the user learn why the hold ends. An error of a plain job is an ordinary result.
void release_after_job(Client& client, Lock& lock, const HoldSettings& settings,
                       const Supervisor& supervisor, int status, const Report& report) {
  const job::JobOutcome& outcome = supervisor.outcome();
  const bool was_stopped = outcome.stepped_down || outcome.interrupted_by != 0;
  if (outcome.was_orphaned) {
    lock.view()->mark_end(wire::kFailed);
  } else if (is_failure(status) && !was_stopped && (settings.lead || WIFSIGNALED(status))) {
    lock.view()->mark_end(wire::kFailed);
    if (settings.lead) report.note("no longer leads: " + describe_failure(status));
  }
  if (outcome.stepped_down && supervisor.has_failed_check())
    lock.view()->mark_end(wire::kCheckFailed);
  const std::string cause = outcome.stepped_down ? supervisor.cause_of_step_down() : "";
  const Result<wire::Status> answer = client.unlock(lock);
  if (!answer.ok()) report.note(answer.error().message);
  if (answer.ok() && outcome.stepped_down) report_step_down(client, settings, cause, report);
}

void report_start(const HoldSettings& settings, const Lock& lock, pid_t child,
                  const Report& report) {
  nlohmann::json started{{"locked", settings.key},
                         {"namespace", settings.namespace_id},
                         {"token", lock.token()},
                         {"lease_end_ns", lock.lease_end_ns()},
                         {"pid", child}};
  if (!settings.any_of.empty()) started["item"] = lock.item();
  report.result(started, "");
}

int run_with_lock(Client& client, AgentLink& agent, Lock& lock, const HoldSettings& settings,
                  const job::Terms& terms, const Front& front, Signals& signals,
                  const Report& report) {
  setenv("DRIFTLOCK_KEY", (settings.any_of.empty() ? settings.key : lock.key()).c_str(), 1);
  setenv("DRIFTLOCK_TOKEN", std::to_string(lock.token()).c_str(), 1);
  if (!settings.any_of.empty()) setenv("DRIFTLOCK_ITEM", std::string(lock.item()).c_str(), 1);
  note_enclosing_hold(settings, lock.token());
  front.extensions->offer();
  Supervisor supervisor(settings, terms, front.pid, client, lock, *front.watchdog, report);
  // For work, the library renews earlier, and waits until a lengthened lease has come.
  const auto work =
      settings.lead || !terms.resumes()
          ? client.begin_work(lock.view(), {std::max(terms.notice(), terms.kill_ahead()).count()})
          : nullptr;
  const auto fail = [&](const char* reason, const std::string& message) {
    client.end_work(work);
    return report.fail(kExitRunFailed, reason, message);
  };
  if (const Status begun = front.watchdog->begin_job(supervisor.deadlines()); !begun.ok())
    return fail("timer", begun.error().message);
  const pid_t keeper = getpid();
  const pid_t child = fork();
  if (child < 0) return fail("fork", std::strerror(errno));
  if (child == 0) become(settings, signals, keeper, front);
  setpgid(child, front.group);  // here too: whichever of the two is first
  raise_priority(keeper);
  agent.follow(child);
  front.check->begin_checks();
  if (report.json()) report_start(settings, lock, child, report);
  const int status = supervisor.watch(child, signals, *front.extensions, *front.check);
  client.end_work(work);
  const job::JobOutcome& outcome = supervisor.outcome();
  if (is_failure(status) && !outcome.stepped_down && outcome.lost != job::Cause::kTakenBack)
    agent.report_failure();
  const bool is_lost =
      lock.standing() == client::Standing::kLost || outcome.lost != job::Cause::kNone;
  if (is_lost || outcome.was_orphaned)
    wait_out_lock_delay(client, lock, settings.lock_delay_ns, signals);
  if (is_lost || !lock.valid()) {
    lock.view()->mark_end(wire::kGivenUp);
    if (lock.valid()) static_cast<void>(client.unlock(lock));
    stand_again(front);
    return report.fail(
        kExitRunLost, "lost",
        describe_loss(outcome.lost, printable(settings.key)) + "; the command was stopped");
  }
  release_after_job(client, lock, settings, supervisor, status, report);
  if (settings.lead && outcome.stepped_down) {
    stand_again(front);
    return kExitRunLost;
  }
  const int code = exit_code_of(status);
  if (report.json()) report.result({{"unlocked", settings.key}, {"exit", code}}, "");
  return code;
}

int keep(HoldSettings settings, const Front& front, bool persists, Signals& signals,
         const Report& report) {
  const std::string& command = settings.command[0];
  settings.program = std::string(settings.lead ? "driftlock lead " : "driftlock run ") +
                     command.substr(command.rfind('/') + 1);
  settings.process = front.pid;
  setpgid(0, 0);  // the terminal's keys are the front's to hear
  Signals::write_from_background();
  prctl(PR_SET_NAME, kKeeperName);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  signals.follow(front.alive);
  const auto agent = std::make_shared<AgentLink>(front.all_gone);
  Connection connection = connect(settings, signals, agent);
  if (!connection.client) {
    const auto signal = signals.wait(0);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
    if (persists && connection.exit_code == kExitUnreachable) stand_again(front);
    return report.fail(kExitRunFailed, "no_session", connection.message);
  }
  front.readiness->announce(true);
  const job::Terms terms = plan_job(*connection.client, settings, report);
  Taken taken =
      take(*connection.client, settings, signals, report, connection.began_ns, front.readiness);
  if (!taken.lock && persists && (taken.may_pass || taken.exit_code == kExitUnreachable))
    stand_again(front);
  if (!taken.lock) return report.fail(run_code(taken, settings), taken.reason, taken.message);
  front.readiness->announce(true);
  return run_with_lock(*connection.client, *agent, *taken.lock, settings, terms, front, signals,
                       report);
}

// False if a part of the command may still run.
bool end_command(const Watchdog& watchdog) {
  constexpr useconds_t kPauseUs = 500;
  for (const Nanoseconds end_ns = local_now_ns() + job::kKillPatience.count();; usleep(kPauseUs)) {
    const bool is_late = local_now_ns() >= end_ns;
    watchdog.kill_job(getpid());
    while (waitpid(-1, nullptr, WNOHANG | __WALL) > 0) {
    }
    if (!has_children() || is_late) return !has_children();
  }
}

// Until the keeper has ended. As process 1 of a container this one has orphans to wait for, too.
int stand_in_front(const Front& front, pid_t keeper, Signals& signals, const Report& report,
                   bool& told_to_end) {
  int from_terminal = 0;
  for (;;) {
    int status = 0;
    for (pid_t each = 0; (each = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (each != keeper) continue;
      if (WIFEXITED(status)) {
        const int code = WEXITSTATUS(status);
        if (from_terminal != 0 && code == kExitSignal + from_terminal) die_of(from_terminal);
        return code;
      }
      if (!front.watchdog->may_job_run() || end_command(*front.watchdog)) {
        front.watchdog->end_job();
        eventfd_write(front.all_gone, 1);
      }
      return report.fail(kExitRunFailed, "killed",
                         "the process that kept the lock was killed; the command was stopped");
    }
    front.readiness->publish(report);
    const auto signal = signals.wait(front.watchdog->check(keeper), front.watchdog->descriptor());
    if (!signal || signal->number == SIGCHLD) continue;
    told_to_end |= ends_program(signal->number);
    if (!signal->by_process && ends_program(signal->number)) from_terminal = signal->number;
    Signals::pass_on(keeper, *signal);
    if (signal->number == SIGTSTP) {
      Signals::suspend();
      // The real SIGCONT merges with this one at the keeper, so this one must reach the job.
      Signals::pass_on(keeper, {.number = SIGCONT, .by_process = true});
    }
  }
}

}  // namespace

namespace {

struct Round {
  int code = kExitRunFailed;
  bool again = false;
};

Round run_once(const HoldSettings& settings, bool persists, const Readiness& readiness,
               Signals& signals, const Report& report) {
  std::array<int, 2> life{};
  std::array<int, 2> again{};
  const Descriptor all_gone = make_all_gone();
  LeaderCheck check(settings);
  if (!all_gone.is_open() || !check.is_usable() || pipe2(life.data(), O_CLOEXEC) != 0 ||
      pipe2(again.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
    return {report.fail(kExitRunFailed, "pipe", std::strerror(errno))};
  }
  const Result<std::unique_ptr<Watchdog>> watchdog = Watchdog::make(settings);
  if (!watchdog.ok()) return {report.fail(kExitRunFailed, "unguarded", watchdog.error().message)};
  Extensions extensions;
  const Front front{getpid(),        command_group(), life[0], again[1],  all_gone.get(),
                    watchdog->get(), &extensions,     &check,  &readiness};
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t keeper = fork();
  if (keeper < 0) return {report.fail(kExitRunFailed, "fork", std::strerror(errno))};
  if (keeper == 0) {
    close(life[1]);
    const int code = keep(settings, front, persists, signals, report);
    front.watchdog->clean_up();
    extensions.clean_up();
    std::exit(code);
  }
  close(life[0]);
  check.start(keeper, signals);
  front.watchdog->start_guard();
  bool told_to_end = false;
  const int code = stand_in_front(front, keeper, signals, report, told_to_end);
  char byte = 0;
  const bool asked_again = read(again[0], &byte, 1) == 1;
  for (const int each : {life[1], again[0], again[1]}) close(each);
  return {code, asked_again && !told_to_end};
}

}  // namespace

// `lead` waits out any outage. Only --wait limits that, and only before it has led.
int run_command(const HoldSettings& settings, const Report& report) {
  if (const Status checked = check_job_options(settings); !checked.ok())
    return report.fail(kExitUsage, "usage", checked.error().message);
  if (const Status checked = check_no_enclosing_freezer(); !checked.ok())
    return report.fail(kExitRunFailed, "enclosed", checked.error().message);
  Signals signals(true);
  const Readiness readiness(settings);
  for (bool persists = settings.wait_ns == kNever;; persists = true) {
    const Round round = run_once(settings, persists, readiness, signals, report);
    if (!settings.lead || !round.again) return round.code;
    if (round.code != kExitRunLost) readiness.withdraw();
    report.note(round.code == kExitRunLost ? "no longer leads; waits for the lock again"
                                           : "trying again");
    const auto signal =
        round.code == kExitRunLost ? signals.wait(0) : pause_between_attempts(settings, signals);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
}

void add_run_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("run", "hold a lock while a command runs: run KEY -- COMMAND");
  add_job_options(line, line.runs_with(run_command));
}

void add_lead_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command(
      "lead", "run a command while this one leads, anew after each loss: lead KEY -- COMMAND");
  auto& own = line.runs_with(run_command);
  own.lead = true;
  add_job_options(line, own);
  add_lead_options(line, own);
}

}  // namespace driftlock::cli
