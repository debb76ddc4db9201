#include "src/command/run/supervisor.hpp"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "src/base/printable.hpp"
#include "src/command/run/process_tree.hpp"

namespace driftlock::cli {
namespace {

// Others may have the lock when the lease is over: by then nothing may run any more.
constexpr Nanoseconds kKillAheadNs = 100 * kMillisecond;
constexpr Nanoseconds kKillAgainNs = 2 * kMillisecond;
// One request to stop can reach both processes of `run`, or reach the front twice.
constexpr Nanoseconds kSameRequestNs = kSecond;
constexpr Nanoseconds kFrozenCheckNs = 10 * kMillisecond;
constexpr Nanoseconds kSendCheckNs = 20 * kMillisecond;
constexpr Nanoseconds kSendPatienceNs = 10 * kSecond;

// The grace follows --hold-max. A namespace's limit includes the grace, and gives it a tenth.
Nanoseconds grace_within(Nanoseconds limit_ns, const HoldSettings& settings) {
  const Nanoseconds spare_ns = settings.hold_max_ns == 0 ? 0 : limit_ns - settings.hold_max_ns;
  return std::min(settings.grace_ns(), std::max(spare_ns, limit_ns / 10));
}

// A program gives these signals a meaning, such as a reload. Its workers would die of them.
bool is_for_command_alone(int signal) {
  return signal == SIGHUP || signal == SIGUSR1 || signal == SIGUSR2 || signal == SIGALRM;
}

}  // namespace

// Only a grace that the user has asked for lengthens the term, since any job is killed in time.
LeaseTimes plan_lease(Client& client, const HoldSettings& settings, const Report& report) {
  const Nanoseconds term_ns = client.term_ns();
  const Nanoseconds kill_ahead_ns = std::min(kKillAheadNs, term_ns / 3);
  if (settings.resume_within_ns != 0) return {term_ns, 0, kill_ahead_ns};
  const Nanoseconds notice_ns = saturating_add(settings.grace_ns(), kill_ahead_ns);
  const LeaseTimes plain{term_ns, std::min(notice_ns, term_ns / 3), kill_ahead_ns};
  if (settings.asked_grace_ns <= 0) return plain;
  const std::optional<Nanoseconds> longest_ns = client.prepare_work(notice_ns);
  if (!longest_ns) return {term_ns, notice_ns, kill_ahead_ns};
  report.note(explain_long_grace(settings.grace_ns(), *longest_ns - kill_ahead_ns) +
              ". If renewals go unanswered, the command gets only " +
              format_duration(plain.notice_ns - kill_ahead_ns));
  return plain;
}

Supervisor::Supervisor(const HoldSettings& settings, const LeaseTimes& times, pid_t front,
                       Client& client, Lock& lock, Watchdog& watchdog, const Report& report)
    : front_(front),
      client_(client),
      lock_(lock),
      watchdog_(watchdog),
      report_(report),
      children_(settings.children.value_or(settings.lead ? HoldSettings::Children::kStop
                                                         : HoldSettings::Children::kWait)),
      step_down_signal_(settings.lead ? settings.step_down_signal
                                      : settings.step_down_signal.value_or(0)),
      resume_within_ns_(settings.resume_within_ns),
      term_ns_(times.term_ns),
      grace_ns_(settings.grace_ns()),
      notice_ns_(times.notice_ns),
      kill_ahead_ns_(times.kill_ahead_ns),
      hold_ends_at_ns_(saturating_add(local_now_ns(), lock.hold_left_ns())),
      hold_max_ns_(lock.lift_longest_hold()),
      hold_grace_ns_(grace_within(hold_max_ns_, settings)) {}

Watchdog::Deadlines Supervisor::deadlines() const {
  const Nanoseconds now_ns = local_now_ns();  // first, so that a pause makes the end earlier
  const Nanoseconds end_ns = now_ns + lock_.remaining_ns();
  return {end_ns - std::max(notice_ns_, freeze_ahead_ns()), end_ns - kill_ahead_ns_ / 2, end_ns};
}

// The time between a freeze and the end of the lease. Half of it is for the kernel to confirm the
// freeze, and the rest to kill a job that works on.
Nanoseconds Supervisor::freeze_ahead_ns() const {
  if (resume_within_ns_ == 0) return kill_ahead_ns_;
  return std::min(2 * kKillAheadNs + 4 * slowest_ns_, term_ns_ / 3);
}

int Supervisor::watch(pid_t child, Signals& signals, Extensions& extensions) {
  child_ = child;
  group_ = getpgid(child);
  for (;;) {
    watchdog_.move(deadlines());
    reap();
    if (is_over()) return status_;
    if (extensions.take()) hold_ends_at_ns_ = saturating_add(local_now_ns(), hold_max_ns_);
    step_down_if_asked();
    check_front();
    check_lease();
    kill_if_due();
    const Nanoseconds wait_ns = next_check_ns();
    const Nanoseconds due_ns = local_now_ns() + wait_ns;
    const auto signal = signals.wait(wait_ns, extensions.descriptor());
    slowest_ns_ = std::max(slowest_ns_, local_now_ns() - due_ns);
    if (signal && signal->number != SIGCHLD) heed(*signal);
  }
}

void Supervisor::reap() {
  int status = 0;
  for (pid_t each = 0; (each = waitpid(-1, &status, WNOHANG | __WALL)) > 0;) {
    if (each != child_ || ended_) continue;  // an orphan
    ended_ = true;
    status_ = status;
  }
  lost_lease_ |= watchdog_.has_front_killed();
}

bool Supervisor::is_over() {
  if (out_of_reach_ && !lock_.still_held()) return true;
  if (!ended_) return false;
  const bool made_to_end = asked_ || ending_ || WIFSIGNALED(status_);
  if (!has_children() || (children_ == HoldSettings::Children::kLeave && !made_to_end)) {
    if (is_sending()) return false;
    watchdog_.end_job();
    watchdog_.thaw_job(getpid(), true);  // children that are left running
    return true;
  }
  if (made_to_end || children_ == HoldSettings::Children::kStop) {
    end_all();
  } else if (!std::exchange(waits_, true)) {
    note("the command has ended; " + printable(lock_.key()) +
         " stays held until its background processes end (see --children)");
  }
  return false;
}

// The cut-off would drop what the kernel still has to send for the job. So the lock stays held for
// as long as the peers take that data.
bool Supervisor::is_sending() {
  const std::uint64_t bytes = lost_lease_ ? 0 : watchdog_.unsent_bytes();
  const Nanoseconds now_ns = local_now_ns();
  if (std::exchange(unsent_bytes_, bytes) != bytes)
    sends_until_ns_ = saturating_add(now_ns, std::max(grace_ns_, kSendPatienceNs));
  if (bytes == 0) return false;
  if (now_ns < std::min(sends_until_ns_, kill_at_ns_)) return true;
  note("--cut-off drops " + std::to_string(bytes) +
       " bytes of the command that its peers have not taken");
  return false;
}

void Supervisor::heed(const Signals::Arrived& signal) {
  was_orphaned_ |= signal.orphaned;
  if (signal.orphaned) return end_all();
  if (signal.number == SIGTSTP || signal.number == SIGCONT) {
    suspended_ = signal.number == SIGTSTP;
    front_stopped_at_ns_ = kNever;
  }
  // A command may take SIGHUP for a reload. If it dies of that signal, the job is ended all the
  // same.
  asked_ |= ends_program(signal.number) && (signal.number != SIGHUP || ended_);
  // The command has succeeded, but not the job.
  if (waits_ && ends_program(signal.number) && status_ == 0) status_ = W_EXITCODE(0, signal.number);
  if (signal.by_process) pass_on(signal.number);  // the terminal signals the command directly
  if (unsent_bytes_ != 0 && ends_program(signal.number)) end_all();
  // A frozen job cannot handle the signal.
  if (watchdog_.is_job_frozen() && ends_program(signal.number) && signal.number != SIGHUP)
    thaws_by_ns_ = std::min(thaws_by_ns_, saturating_add(local_now_ns(), grace_ns_));
}

void Supervisor::pass_on(int signal) {
  if (signal == SIGCONT && watchdog_.is_job_frozen()) return;
  if (signal == SIGTERM) {
    if (ending_ || local_now_ns() < told_at_ns_ + kSameRequestNs) return;
    told_at_ns_ = local_now_ns();
  }
  const bool is_for_group = ended_ || !is_for_command_alone(signal);
  if (is_for_group) signal_descendants(getpid(), signal, group_);
  if (!ended_ && (!is_for_group || getpgid(child_) != group_)) kill(child_, signal);
}

void Supervisor::end_all() {
  if (std::exchange(ending_, true)) return;
  kill_at_ns_ = saturating_add(local_now_ns(), grace_ns_);
  signal_descendants(getpid(), SIGTERM, told_at_ns_ == kLongAgo ? 0 : -group_);
  // A stopped process handles no signal.
  if (!watchdog_.is_job_frozen()) signal_descendants(getpid(), SIGCONT);
}

void Supervisor::lose_lease(const std::string& why) {
  lost_lease_ = true;
  note(why + ": stopping the command");
  end_all();
}

// A reader that has stopped reading must not keep the keeper from its deadlines.
void Supervisor::note(const std::string& text) const {
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  if (poll(&output, 1, 0) == 1 && output.revents == POLLOUT) report_.note(text);
}

// If the front is stopped other than by Ctrl-Z, it counts as failed after one term, like any paused
// holder.
void Supervisor::check_front() {
  if (suspended_ || lost_lease_ || !is_stopped(front_)) {
    front_stopped_at_ns_ = kNever;
    return;
  }
  front_stopped_at_ns_ = std::min(front_stopped_at_ns_, local_now_ns());
  if (resume_within_ns_ == 0 && front_overdue_ns() > 0)
    lose_lease("this program has been stopped for longer than its lease");
}

// The time by which the front has been stopped for longer than a term.
Nanoseconds Supervisor::front_overdue_ns() const {
  return front_stopped_at_ns_ == kNever ? 0 : local_now_ns() - front_stopped_at_ns_ - term_ns_;
}

// The keeper renews for a stopped front, so it decides what the node does for a silent holder.
// The query blocks: call this only while the job is frozen.
bool Supervisor::must_give_way() {
  if (front_overdue_ns() > resume_within_ns_) return true;
  const Result<wire::Reply> state = client_.query(lock_.key());
  return state.ok() && state->waiters != 0;
}

void Supervisor::step_down_if_asked() {
  if (stepped_down_ || ending_ || step_down_signal_ == 0 || !lock_.should_step_down()) return;
  stepped_down_ = true;
  note("the command seems about to fail, and another waits for " + printable(lock_.key()) +
       ": stepping down");
  if (!step_down_signal_) return end_all();
  asked_ = true;
  // The programs that a script has started do not know the signal, and would die of it.
  if (!ended_) kill(child_, *step_down_signal_);
}

void Supervisor::check_lease() {
  if (!lost_lease_ && local_now_ns() >= hold_ends_at_ns_ - hold_grace_ns_) {
    was_overlong_ = true;
    lock_.mark_overlong();
    lose_lease("the longest hold of " + printable(lock_.key()) + " is ending");
    kill_at_ns_ = std::min(kill_at_ns_, saturating_add(local_now_ns(), hold_grace_ns_));
  }
  if (resume_within_ns_ != 0) return freeze_or_thaw();
  const Nanoseconds left_ns = lock_.remaining_ns();
  const bool is_safe = lock_.state() == client::HolderState::kSafe;
  if (lost_lease_ || (left_ns > kill_ahead_ns_ && (is_safe || left_ns > notice_ns_))) return;
  lose_lease("the lease of " + printable(lock_.key()) + " is being lost");
}

void Supervisor::freeze_or_thaw() {
  const Nanoseconds now_ns = local_now_ns();
  const std::string key = printable(lock_.key());
  const bool is_front_away = front_overdue_ns() > 0;
  const bool is_killed = now_ns >= kill_at_ns_ && watchdog_.is_job_frozen();
  const Nanoseconds left_ns = lock_.remaining_ns();
  if (left_ns > 0) lease_ends_at_ns_ = now_ns + left_ns;
  if (left_ns > freeze_ahead_ns() && !is_front_away && !is_killed) {
    is_freezing_ = false;
    watchdog_.move(deadlines());  // first, or the cut-off would drop the job's packets
    watchdog_.thaw_job(getpid(), !suspended_ || ending_);
    thaws_by_ns_ = kNever;
    if (const Nanoseconds since_ns = std::exchange(frozen_at_ns_, kNever); since_ns != kNever)
      note("resumed " + key + " after " + format_duration(now_ns - since_ns));
    return;
  }
  watchdog_.freeze_job(getpid());
  if (kill_unless_frozen(now_ns) || lost_lease_) return;
  if (lock_.standing() == client::Standing::kLost || now_ns >= thaws_by_ns_ ||
      (is_front_away && must_give_way())) {
    lose_lease(key + " is not resumed");
    kill_at_ns_ = now_ns;
  } else if (frozen_at_ns_ == kNever) {
    frozen_at_ns_ = now_ns;
    note("suspended " + key +
         (is_front_away ? ": this program is stopped" : ": renewals are not answered") +
         ", so the command is frozen");
  }
}

// SIGKILL ends a system call that a freeze waits for. Returns whether the job is to be killed.
bool Supervisor::kill_unless_frozen(Nanoseconds now_ns) {
  if (now_ns >= kill_at_ns_) return true;
  const Watchdog::Freeze freeze = watchdog_.check_freeze(getpid());
  const bool was_freezing = std::exchange(is_freezing_, freeze != Watchdog::Freeze::kConfirmed);
  if (was_freezing && frozen_at_ns_ != kNever)
    slowest_ns_ = std::max(slowest_ns_, now_ns - frozen_at_ns_);
  const Nanoseconds last_ns = lease_ends_at_ns_ - std::min(freeze_ahead_ns() / 2, kKillAheadNs) +
                              watchdog_.freeze_overtime_ns();
  if (freeze != Watchdog::Freeze::kWorksOn || now_ns < last_ns) return false;
  watchdog_.kill_job(getpid());
  lose_lease("a system call of the command does not let it freeze before " +
             printable(lock_.key()) + " can go to another (--lock-delay gives it more time)");
  kill_at_ns_ = now_ns;
  return true;
}

void Supervisor::kill_if_due() {
  if (!ending_ && !lost_lease_) return;
  const Nanoseconds now_ns = local_now_ns();
  if (!ending_ || lock_.remaining_ns() <= kill_ahead_ns_)
    kill_at_ns_ = std::min(kill_at_ns_, now_ns);
  if (now_ns < kill_at_ns_) return;
  ending_ = true;
  watchdog_.kill_job(getpid());
  if (now_ns - kill_at_ns_ < kKillPatienceNs || std::exchange(out_of_reach_, true)) return;
  note("a process of the command survives SIGKILL: it is another user's, or it hangs in the " +
       std::string(lock_.still_held() ? "kernel; the lock stays held until it ends" : "kernel"));
}

Nanoseconds Supervisor::next_check_ns() const {
  const Nanoseconds now_ns = local_now_ns();
  if (now_ns >= kill_at_ns_) return out_of_reach_ ? kill_ahead_ns_ : kKillAgainNs;
  if (is_freezing_) return kKillAgainNs;
  if (frozen_at_ns_ != kNever) return kFrozenCheckNs;
  const Nanoseconds notice_ns = lost_lease_ ? 0 : notice_ns_;
  const Nanoseconds hold_left_ns =
      lost_lease_ ? kNever : hold_ends_at_ns_ - hold_grace_ns_ - now_ns;
  const Nanoseconds due_ns =
      std::min({lock_.remaining_ns() - std::max(notice_ns, freeze_ahead_ns()), hold_left_ns,
                kill_at_ns_ - now_ns, unsent_bytes_ != 0 ? kSendCheckNs : term_ns_ / 4});
  return std::max(due_ns, kMillisecond);
}

}  // namespace driftlock::cli
