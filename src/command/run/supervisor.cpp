#include "src/command/run/supervisor.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "hw/os/stderr_line.hpp"
#include "src/base/printable.hpp"
#include "src/command/run/process_tree.hpp"

namespace driftlock::cli {
namespace {

job::Signal::Meaning meaning_of(int signal) {
  using enum job::Signal::Meaning;
  if (signal == SIGTERM) return kTerminate;
  if (signal == SIGHUP) return kHangUp;
  if (ends_program(signal)) return kInterrupt;
  if (signal == SIGUSR1 || signal == SIGUSR2 || signal == SIGALRM) return kForCommand;
  if (signal == SIGTSTP) return kSuspend;
  return signal == SIGCONT ? kContinue : kOther;
}

// The grace follows --hold-max. A namespace's limit includes the grace, and gives it a tenth.
job::JobControl control_for(job::Terms terms, const HoldSettings& settings, Lock& lock,
                            job::JobHost& host) {
  const Duration hold_left(lock.hold_left_ns());
  terms.hold_max = Duration(lock.lift_longest_hold());
  const Duration spare =
      settings.hold_max_ns == 0 ? Duration() : terms.hold_max - Duration(settings.hold_max_ns);
  terms.hold_grace = std::min(terms.grace, std::max(spare, terms.hold_max / 10));
  return {terms, hold_left, host};
}

std::string words_for_loss(job::Cause cause, const std::string& key) {
  switch (cause) {
    case job::Cause::kHeldTooLong:
      return "the longest hold of " + key + " is ending";
    case job::Cause::kFrontStopped:
      return "this program has been stopped for longer than its lease";
    case job::Cause::kNotResumed:
      return key + " is not resumed";
    case job::Cause::kCannotFreeze:
      return "a system call of the command does not let it freeze before " + key +
             " can go to another (--lock-delay gives it more time)";
    case job::Cause::kTakenBack:
      return "an operator takes " + key + " back";
    default:
      return "the lease of " + key + " is being lost";
  }
}

}  // namespace

// Only a grace that the user has asked for lengthens the term, since any job is killed in time.
job::Terms plan_job(Client& client, const HoldSettings& settings, const Report& report) {
  job::Terms plain = settings.job_terms();
  plain.term = Duration(client.term_ns());
  if (settings.term_ns != kNever && settings.term_ns >= plain.term.count() + kMillisecond) {
    report.note("--term is above the node's lease.term_max_ms, so the term is " +
                format_duration(plain.term.count()));
  }
  if (plain.resumes() || settings.asked_grace_ns <= 0) return plain;
  job::Terms lengthened = plain;
  lengthened.lease_fits_grace = true;
  const std::optional<Nanoseconds> longest_ns = client.prepare_work(lengthened.notice().count());
  if (!longest_ns) return lengthened;
  report.note(explain_long_grace(settings.grace_ns(), *longest_ns - plain.kill_ahead().count()) +
              ". If renewals go unanswered, the command gets only " +
              format_duration((plain.notice() - plain.kill_ahead()).count()));
  return plain;
}

Supervisor::Supervisor(const HoldSettings& settings, const job::Terms& terms, pid_t front,
                       Client& client, Lock& lock, Watchdog& watchdog, const Report& report)
    : front_(front),
      keeper_(getpid()),
      step_down_signal_(settings.step_down_signal.value_or(0)),
      client_(client),
      lock_(lock),
      watchdog_(watchdog),
      report_(report),
      control_(control_for(terms, settings, lock, *this)) {}

int Supervisor::watch(pid_t child, Signals& signals, Extensions& extensions,
                      const LeaderCheck& check) {
  child_ = child;
  group_ = getpgid(child);
  for (;;) {
    reap();
    if (extensions.take()) control_.extend_hold();
    if (check.take_failure()) step_down_if_another_waits(signals);
    const Duration wait = control_.step();
    if (control_.phase() == job::JobPhase::kOver) break;
    const UpInstant due = now() + wait;
    const auto arrived = signals.wait(wait.count(), extensions.descriptor());
    control_.note_delay(now() - due);
    if (!arrived || arrived->number == SIGCHLD) continue;
    if (arrived->orphaned) {
      control_.front_died();
    } else {
      control_.heed({arrived->number, meaning_of(arrived->number), !arrived->by_process});
    }
  }
  // If a process has survived SIGKILL, the cut-off and the front go on guarding the job.
  if (!outcome().is_abandoned) {
    watchdog_.end_job();
    thaw(true);  // children that are left running
  }
  // The command has succeeded, but not the job.
  const int signal = outcome().interrupted_by;
  return status_ == 0 && signal != 0 ? W_EXITCODE(0, signal) : status_;
}

void Supervisor::reap() {
  int status = 0;
  for (pid_t each = 0; (each = waitpid(-1, &status, WNOHANG | __WALL)) > 0;) {
    if (each != child_) continue;  // an orphan
    child_ = 0;
    status_ = status;
    control_.command_ended(WIFSIGNALED(status));
  }
  if (watchdog_.has_front_killed()) control_.front_killed_job();
}

void Supervisor::step_down_if_another_waits(Signals& signals) {
  if (!std::exchange(has_told_of_check_, true) && stderr_has_room())
    report_.note(
        "the command keeps failing its check; it steps down once a healthy candidate waits");
  client::Operation query;
  query.op = wire::Op::kQuery;
  query.name_lock(client_.namespace_id(), lock_.key());
  query.patience_ns = kSecond;
  client_.start(query, [verdict = has_failed_check_, &signals](
                           client::OperationId, const Result<client::Completion>& answer) {
    if (!answer.ok() || wire::as<wire::QueryReply>(answer->reply).has_healthy_waiter == 0) return;
    *verdict = true;
    signals.wake();
  });
}

job::Lease Supervisor::lease() const {
  return {.left = Duration(lock_.remaining_ns()),
          .is_safe = lock_.state() == client::HolderState::kSafe,
          .is_lost = lock_.standing() == client::Standing::kLost,
          .should_step_down = lock_.should_step_down() || has_failed_check(),
          .is_taken_back = lock_.view()->is_taken_back()};
}

bool Supervisor::has_waiters() {
  const Result<wire::Reply> state = client_.query(lock_.key());
  return state.ok() &&
         (state->waiters != 0 || wire::as<wire::QueryReply>(state.value()).has_healthy_waiter != 0);
}

bool Supervisor::has_processes() const {
  return has_children();
}

bool Supervisor::is_front_stopped() const {
  return is_stopped(front_);
}

void Supervisor::signal(const job::Signal& signal, bool to_group) {
  if (to_group) signal_descendants(keeper_, signal.number, group_);
  if (child_ != 0 && (!to_group || getpgid(child_) != group_)) ::kill(child_, signal.number);
}

void Supervisor::signal_step_down() {
  ::kill(child_, step_down_signal_);
}

void Supervisor::terminate(bool spares_group) {
  signal_descendants(keeper_, SIGTERM, spares_group ? -group_ : 0);
  // A stopped process handles no signal.
  if (!is_frozen()) signal_descendants(keeper_, SIGCONT);
}

void Supervisor::tell(job::Notice notice) {
  using enum job::Notice;
  if (notice == kSuspended || notice == kSuspendedWithFront) suspended_at_ = now();
  if (notice == kLost && outcome().lost == job::Cause::kHeldTooLong) lock_.mark_overlong();
  if (stderr_has_room()) report_.note(words_for(notice));
}

std::string Supervisor::cause_of_step_down() const {
  if (has_failed_check()) return "keeps failing its check";
  const std::string& cause = lock_.view()->step_down_cause();
  return cause.empty() ? "seems about to fail" : printable(cause);
}

std::string Supervisor::words_for(job::Notice notice) const {
  const std::string key = printable(lock_.key());
  switch (notice) {
    case job::Notice::kLost:
      return words_for_loss(outcome().lost, key) + ": stopping the command";
    case job::Notice::kWaitsForChildren:
      return "the command has ended; " + key +
             " stays held until its background processes end (see --children)";
    case job::Notice::kStepsDown:
      return "the command " + cause_of_step_down() + ", and another waits for " + key +
             ": stepping down";
    case job::Notice::kSuspended:
      return "suspended " + key + ": renewals are not answered, so the command is frozen";
    case job::Notice::kSuspendedWithFront:
      return "suspended " + key + ": this program is stopped, so the command is frozen";
    case job::Notice::kResumed:
      return "resumed " + key + " after " + format_duration((now() - suspended_at_).count());
    case job::Notice::kSurvivesKill:
      return "a process of the command survives SIGKILL: it is another user's, or it hangs in "
             "the " +
             std::string(lock_.still_held() ? "kernel; the lock stays held until it ends"
                                            : "kernel");
    case job::Notice::kGraceIsCut:
      return key +
             " is lost before the command's grace is over: killing the command (`driftlock "
             "take-back --grace` gives it more time)";
    case job::Notice::kDropsUnsent:
      return "--cut-off drops " + std::to_string(unsent_bytes()) +
             " bytes of the command that its peers have not taken";
  }
  return "";
}

}  // namespace driftlock::cli
