#include "src/job/job_control.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::job {
namespace {

using Meaning = Signal::Meaning;

constexpr Duration kKillAgain{2 * kMillisecond};
constexpr Duration kFrozenCheck{10 * kMillisecond};
constexpr Duration kSendCheck{20 * kMillisecond};
constexpr Duration kSendPatience{10 * kSecond};
// One request to stop can reach both processes of `run`, or reach the front twice.
constexpr Duration kSameRequest{kSecond};

}  // namespace

JobControl::JobControl(const Terms& terms, Duration hold_left, JobHost& host)
    : terms_(terms), host_(host), hold_ends_(host.now() + hold_left), lease_ends_(host.now()) {}

bool JobControl::advance(JobEvent event) {
  const JobPhase before = std::exchange(phase_, after(phase_, event));
  return phase_ != before;
}

void JobControl::stop() {
  if (!advance(JobEvent::kMustStop)) return;
  kill_at_ = std::min(kill_at_, host_.now() + terms_.grace);
  host_.terminate(terminated_at_ != UpInstant::long_ago());
}

void JobControl::lose(Cause cause) {
  if (is_lost()) return;
  outcome_.lost = cause;
  host_.tell(Notice::kLost);
  stop();
}

void JobControl::lose_at_once(Cause cause) {
  lose(cause);
  kill_at_ = std::min(kill_at_, host_.now());
}

void JobControl::command_ended(bool by_signal) {
  command_ = by_signal ? Command::kSignalled : Command::kExited;
}

void JobControl::front_died() {
  outcome_.was_orphaned = true;
  stop();
}

void JobControl::front_killed_job() {
  if (!is_lost()) outcome_.lost = Cause::kKeeperLate;
  advance(JobEvent::kMustDie);  // or Children::kLeave would not wait for the killed children
  kill_at_ = std::min(kill_at_, host_.now());
}

void JobControl::heed(const Signal& signal) {
  if (signal.meaning == Meaning::kSuspend || signal.meaning == Meaning::kContinue) {
    is_stopped_by_user_ = signal.meaning == Meaning::kSuspend;
    front_stopped_at_ = UpInstant::never();
  }
  if (!signal.is_from_terminal) pass_on(signal);
  if (!signal.ends_program()) return;
  // If the command dies of SIGHUP, the job is ended all the same.
  const bool may_reload = signal.meaning == Meaning::kHangUp;
  is_asked_to_end_ = is_asked_to_end_ || !may_reload || command_ != Command::kRuns;
  if (phase_ == JobPhase::kLingering && outcome_.interrupted_by == 0)
    outcome_.interrupted_by = signal.number;
  if (unsent_.bytes != 0) stop();
  // A frozen job cannot handle the signal.
  if (host_.is_frozen() && !may_reload)
    suspension_.thaws_by = std::min(suspension_.thaws_by, host_.now() + terms_.grace);
}

void JobControl::pass_on(const Signal& signal) {
  if (signal.meaning == Meaning::kContinue && host_.is_frozen()) return;
  if (signal.meaning == Meaning::kTerminate) {
    if (is_ending() || host_.now() < terminated_at_ + kSameRequest) return;
    terminated_at_ = host_.now();
  }
  const bool is_for_command =
      signal.meaning == Meaning::kHangUp || signal.meaning == Meaning::kForCommand;
  host_.signal(signal, command_ != Command::kRuns || !is_for_command);
}

Deadlines JobControl::deadlines() const {
  const UpInstant now = host_.now();  // first, so that a pause makes the end earlier
  const UpInstant end = now + host_.lease().left;
  Deadlines due{end - std::max(terms_.notice(), freeze_ahead()), end - terms_.kill_ahead() / 2,
                end};
  // A job that starves the keeper seldom starves both processes at the same moment.
  if (terms_.resumes()) due.front_freezes = due.keeper_wakes + kKillAhead / 2;
  return due;
}

Duration JobControl::step() {
  host_.move(deadlines());
  check_end();
  if (phase_ == JobPhase::kOver) return {};
  check_requests();
  check_front();
  check_hold();
  terms_.resumes() ? freeze_or_thaw() : check_lease();
  check_kill();
  return next_step();
}

void JobControl::check_end() {
  outcome_.is_abandoned = host_.lease().left == Duration::zero() && advance(JobEvent::kLeaseIsGone);
  if (outcome_.is_abandoned || command_ == Command::kRuns) return;
  const bool is_made_to_end = is_asked_to_end_ || is_ending() || command_ == Command::kSignalled;
  if (!host_.has_processes() || (terms_.children == Children::kLeave && !is_made_to_end)) {
    if (!is_sending()) advance(JobEvent::kIsGone);
  } else if (is_made_to_end || terms_.children == Children::kStop) {
    stop();
  } else if (advance(JobEvent::kLeavesChildren)) {
    host_.tell(Notice::kWaitsForChildren);
  }
}

// The cut-off would drop what the kernel still has to send for the job. So the lock stays held for
// as long as the peers take that data.
bool JobControl::is_sending() {
  const std::uint64_t bytes = is_lost() ? 0 : host_.unsent_bytes();
  if (bytes != unsent_.bytes)
    unsent_ = {bytes, host_.now() + std::max(terms_.grace, kSendPatience)};
  if (bytes == 0) return false;
  if (host_.now() < std::min(unsent_.dropped_at, kill_at_)) return true;
  host_.tell(Notice::kDropsUnsent);
  return false;
}

void JobControl::check_requests() {
  const Lease lease = host_.lease();
  if (lease.is_taken_back) return lose(Cause::kTakenBack);
  const bool may_step_down = terms_.step_down != StepDown::kIgnore && !is_ending();
  if (!may_step_down || !lease.should_step_down || std::exchange(outcome_.stepped_down, true))
    return;
  host_.tell(Notice::kStepsDown);
  if (terms_.step_down == StepDown::kStop) return stop();
  is_asked_to_end_ = true;
  // The programs that a script has started do not know the signal, and would die of it.
  if (command_ == Command::kRuns) host_.signal_step_down();
}

// If the front is stopped other than by Ctrl-Z, it counts as failed after one term, like any paused
// holder.
void JobControl::check_front() {
  if (is_stopped_by_user_ || is_lost() || !host_.is_front_stopped()) {
    front_stopped_at_ = UpInstant::never();
    return;
  }
  front_stopped_at_ = std::min(front_stopped_at_, host_.now());
  if (!terms_.resumes() && front_overdue() > Duration::zero()) lose(Cause::kFrontStopped);
}

// The time by which the front has been stopped for longer than a term.
Duration JobControl::front_overdue() const {
  if (front_stopped_at_ == UpInstant::never()) return {};
  return host_.now() - front_stopped_at_ - terms_.term;
}

void JobControl::check_hold() {
  if (is_lost() || host_.now() < hold_ends_ - terms_.hold_grace) return;
  lose(Cause::kHeldTooLong);
  kill_at_ = std::min(kill_at_, host_.now() + terms_.hold_grace);
}

void JobControl::check_lease() {
  const Lease lease = host_.lease();
  if (lease.left <= terms_.kill_ahead() || (!lease.is_safe && lease.left <= terms_.notice()))
    lose(Cause::kLeaseEnds);
}

void JobControl::check_kill() {
  const UpInstant now = host_.now();
  // A job that may resume is frozen at the end of the lease, and keeps the rest of its grace.
  const bool may_resume = terms_.resumes() && !is_lost();
  if (is_ending() && !may_resume && host_.lease().left <= terms_.kill_ahead() && now < kill_at_) {
    if (outcome_.lost == Cause::kTakenBack) host_.tell(Notice::kGraceIsCut);
    kill_at_ = now;
  }
  if (now < kill_at_) return;
  advance(JobEvent::kMustDie);
  host_.kill();
  if (now - kill_at_ >= kKillPatience && advance(JobEvent::kSurvivesKill))
    host_.tell(Notice::kSurvivesKill);
}

// The time between a freeze and the end of the lease. Half of it is for the kernel to confirm the
// freeze, and the rest to kill a job that works on.
Duration JobControl::freeze_ahead() const {
  if (!terms_.resumes()) return terms_.kill_ahead();
  return std::min(kKillAhead * 2 + slowest_ * 4, terms_.term / 3);
}

void JobControl::freeze_or_thaw() {
  const UpInstant now = host_.now();
  const Lease lease = host_.lease();
  const bool is_front_away = front_overdue() > Duration::zero();
  const bool is_killed = now >= kill_at_;
  if (lease.left > Duration::zero()) lease_ends_ = now + lease.left;
  if (lease.left > freeze_ahead() && !is_front_away && !(is_killed && host_.is_frozen()))
    return thaw();
  host_.freeze();
  if (is_killed) return;
  if (cannot_freeze()) {
    host_.kill();  // SIGKILL ends the system call that the freeze waits for
    return lose_at_once(Cause::kCannotFreeze);
  }
  if (is_lost()) return;
  // The keeper renews for a stopped front, so it decides what the node does for a silent holder.
  const bool gives_way =
      is_front_away && (front_overdue() > terms_.resume_within || host_.has_waiters());
  // A job that is being stopped has the end of its grace as its only deadline.
  const bool is_overdue = !is_ending() && now >= suspension_.thaws_by;
  if (lease.is_lost || is_overdue || gives_way) return lose_at_once(Cause::kNotResumed);
  if (suspension_.since != UpInstant::never()) return;
  suspension_.since = now;
  host_.tell(is_front_away ? Notice::kSuspendedWithFront : Notice::kSuspended);
}

void JobControl::thaw() {
  host_.move(deadlines());  // first, or the cut-off would drop the job's packets
  host_.thaw(!is_stopped_by_user_ || is_ending());
  if (std::exchange(suspension_, {}).since != UpInstant::never()) host_.tell(Notice::kResumed);
}

bool JobControl::cannot_freeze() {
  const UpInstant now = host_.now();
  const Freeze freeze = host_.check_freeze();
  const bool was_unconfirmed =
      std::exchange(suspension_.is_unconfirmed, freeze != Freeze::kConfirmed);
  if (was_unconfirmed && suspension_.since != UpInstant::never())
    note_delay(now - suspension_.since);
  const UpInstant last =
      lease_ends_ - std::min(freeze_ahead() / 2, kKillAhead) + terms_.freeze_overtime();
  return freeze == Freeze::kWorksOn && now >= last;
}

Duration JobControl::next_step() const {
  const UpInstant now = host_.now();
  if (now >= kill_at_) return phase_ == JobPhase::kUnkillable ? terms_.kill_ahead() : kKillAgain;
  if (suspension_.is_unconfirmed) return kKillAgain;
  if (suspension_.since != UpInstant::never()) return kFrozenCheck;
  const Duration ahead = std::max(is_lost() ? Duration() : terms_.notice(), freeze_ahead());
  const UpInstant due = std::min({now + (host_.lease().left - ahead), kill_at_,
                                  is_lost() ? UpInstant::never() : hold_ends_ - terms_.hold_grace,
                                  now + (unsent_.bytes != 0 ? kSendCheck : terms_.term / 4)});
  return std::max(due - now, Duration(kMillisecond));
}

}  // namespace driftlock::job
