#include "src/command/run/supervisor.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "src/base/printable.hpp"
#include "src/command/run/process_tree.hpp"

namespace driftlock::cli {
namespace {

// Others may have the lock when the lease is over: by then nothing may run any more.
constexpr Nanoseconds kKillAheadNs = 100 * kMillisecond;
constexpr Nanoseconds kKillAgainNs = 2 * kMillisecond;

Nanoseconds local_now_ns() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * kSecond + now.tv_nsec;
}

}  // namespace

Supervisor::Supervisor(pid_t front, pid_t child, const Lock& lock, const Limits& limits,
                       const Report& report)
    : front_(front),
      child_(child),
      group_(getpgid(child)),
      lock_(lock),
      limits_(limits),
      report_(report) {}

int Supervisor::watch(Signals& signals, Extensions& extensions) {
  for (;;) {
    reap();
    if (is_over()) return status_;
    if (extensions.take() && !lost_lease_) lock_.extend();
    step_down_if_asked();
    look_at_front();
    look_at_lease();
    kill_where_due();
    const auto signal = signals.wait(next_look_ns(), extensions.descriptor());
    if (signal && signal->number != SIGCHLD) heed(*signal);
  }
}

void Supervisor::reap() {
  int status = 0;
  for (pid_t each = 0; (each = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (each != child_) continue;  // an orphan
    ended_ = true;
    status_ = status;
  }
}

// If the command exits by itself, its background processes keep running without the lock. If it was
// stopped, they are stopped too.
bool Supervisor::is_over() {
  if (!ended_) return false;
  const bool made_to_end = asked_ || ending_ || WIFSIGNALED(status_);
  if (!made_to_end || out_of_reach_ || !has_children() || descendants_of(getpid()).empty())
    return true;
  end_all();
  return false;
}

void Supervisor::heed(const Signals::Arrived& signal) {
  if (signal.orphaned) return end_all();
  if (signal.number == SIGTSTP || signal.number == SIGCONT) {
    suspended_ = signal.number == SIGTSTP;
    front_stopped_at_ns_ = kNever;
  }
  if (!signal.by_process) return;  // the terminal signals the command directly
  asked_ |= ends_program(signal.number);
  tell_command(signal.number);
}

void Supervisor::tell_command(int signal) const {
  for (const ProcessEntry& each : descendants_of(getpid())) {
    if (each.pid == child_ || each.group == group_) kill(each.pid, signal);
  }
}

void Supervisor::end_all() {
  if (ending_) return;
  ending_ = true;
  kill_at_ns_ = local_now_ns() + limits_.grace_ns;
  for (const ProcessEntry& each : descendants_of(getpid())) {
    kill(each.pid, SIGTERM);
    kill(each.pid, SIGCONT);  // a stopped process handles no signal
  }
}

void Supervisor::lose_lease(const std::string& why) {
  lost_lease_ = true;
  report_.note(why + ": stopping the command");
  end_all();
}

// If the front is stopped other than by Ctrl-Z, it counts as failed after one term, like any paused
// holder.
void Supervisor::look_at_front() {
  if (suspended_ || lost_lease_ || process_state(front_) != 'T') {
    front_stopped_at_ns_ = kNever;
    return;
  }
  const Nanoseconds now = local_now_ns();
  front_stopped_at_ns_ = std::min(front_stopped_at_ns_, now);
  if (now - front_stopped_at_ns_ < limits_.term_ns) return;
  lose_lease("this program has been stopped for longer than its lease");
}

void Supervisor::step_down_if_asked() {
  if (stepped_down_ || ending_ || limits_.step_down_signal == 0 || !lock_.should_step_down())
    return;
  stepped_down_ = true;
  report_.note("the command seems about to fail, and another waits for " + printable(lock_.key()) +
               ": stepping down");
  if (!limits_.step_down_signal) return end_all();
  asked_ = true;
  // The programs that a script has started do not know the signal, and would die of it.
  if (!ended_) kill(child_, *limits_.step_down_signal);
}

void Supervisor::look_at_lease() {
  if (!lost_lease_ && lock_.hold_left_ns() <= limits_.grace_ns) {
    was_overlong_ = true;
    lose_lease("the longest hold of " + printable(lock_.key()) + " is ending");
  }
  if (lost_lease_ || lock_.state() == client::HolderState::kSafe) return;
  if (lock_.remaining_ns() > limits_.grace_ns) return;
  lose_lease("the lease of " + printable(lock_.key()) + " is being lost");
}

void Supervisor::kill_where_due() {
  const bool lease_ends = lock_.remaining_ns() <= std::min(kKillAheadNs, limits_.grace_ns);
  killing_ |= lease_ends || local_now_ns() >= kill_at_ns_;
  if (!killing_) return;
  ending_ = true;
  if (kill_descendants() != Killed::kNotAllowed || out_of_reach_) return;
  out_of_reach_ = true;
  report_.note("some of what the command has started may not be ended by this user, and runs on");
}

Nanoseconds Supervisor::next_look_ns() const {
  if (killing_) return out_of_reach_ ? kSecond : kKillAgainNs;
  const Nanoseconds left = lock_.remaining_ns();
  const Nanoseconds due = std::min({lost_lease_ ? left - kKillAheadNs : left - limits_.grace_ns,
                                    kill_at_ns_ - local_now_ns(), limits_.term_ns / 4});
  return std::max<Nanoseconds>(due, kMillisecond);
}

}  // namespace driftlock::cli
