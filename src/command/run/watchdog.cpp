#include "src/command/run/watchdog.hpp"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <new>
#include <string_view>

#include "hw/os/errno_error.hpp"
#include "hw/os/monotonic_time.hpp"
#include "src/command/run/job_sockets.hpp"
#include "src/command/run/process_tree.hpp"

namespace driftlock::cli {
namespace {

constexpr Nanoseconds kRepeatNs = 10 * kMillisecond;

bool open_pipe(std::array<Descriptor, 2>& pipe) {
  std::array<int, 2> ends{-1, -1};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  pipe = {Descriptor(ends[0]), Descriptor(ends[1])};
  return true;
}

// The kernel sends `signal` to `owner` (negative: a process group) once the pipe's other end is
// closed everywhere.
void signal_at_close(const Descriptor& end, pid_t owner, int signal) {
  fcntl(end.get(), F_SETOWN, owner);
  fcntl(end.get(), F_SETSIG, signal);
  fcntl(end.get(), F_SETFL, O_ASYNC);
}

bool may_signal_any_user() {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  return syscall(SYS_capget, &header, sets.data()) == 0 &&
         (sets[0].effective & CAP_TO_MASK(CAP_KILL)) != 0;
}

}  // namespace

Nanoseconds local_now_ns() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return to_ns(now);
}

Result<std::unique_ptr<Watchdog>> Watchdog::make(const HoldSettings& settings) {
  if (const Status found = check_process_tree(); !found.ok()) {
    return Error{"the command is not started, because it could not be stopped in time: " +
                 found.error().message};
  }
  std::unique_ptr<Watchdog> made(new Watchdog());
  void* const page =
      mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return errno_error("mmap");
  made->terms_ = settings.job_terms();
  made->allows_setuid_ = settings.allows_setuid;
  made->shared_ = new (page) Shared();
  made->news_ = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!made->news_.is_open() || !open_pipe(made->keeper_alive_) || !open_pipe(made->both_alive_) ||
      !open_pipe(made->guard_input_))
    return errno_error("pipe");
  if (settings.children == HoldSettings::Children::kLeave) return made;
  if (const Status grouped = made->make_group(settings.cut_off); !grouped.ok() && settings.cut_off)
    return Error{"--cut-off is not available: " + grouped.error().message};
  return made;
}

Status Watchdog::make_group(bool cuts_off) {
  Result<JobGroup> group = JobGroup::make(cuts_off);
  if (!group.ok()) return group.error();
  group_ = std::move(group).value();
  if (!cuts_off) return done();
  Result<CutOff> attached = CutOff::attach(group_->descriptor());
  if (!attached.ok()) return attached.error();
  cut_off_ = std::move(attached).value();
  return done();
}

Watchdog::~Watchdog() {
  if (guard_ != 0 && waitpid(guard_, nullptr, WNOHANG) == 0) {
    kill(guard_, SIGKILL);
    waitpid(guard_, nullptr, 0);
  }
  clean_up();
  if (shared_ != nullptr) munmap(shared_, sizeof(Shared));
}

void Watchdog::clean_up() const {
  if (group_) group_->remove();
}

// A process may have left the control group, as `su` does under systemd.
void Watchdog::kill_job(pid_t root) const {
  if (group_) group_->kill_members();
  signal_descendants(root, SIGKILL);
}

void Watchdog::freeze_job(pid_t root) {
  const bool has_frozen = group_ && group_->set_frozen(true);
  stop_descendants(root, [&](pid_t pid) { return has_frozen && group_->contains(pid); });
  shared_->is_frozen = true;  // last, so that the keeper undoes a freeze that crosses its thaw
}

job::Freeze Watchdog::check_freeze(pid_t root) {
  using job::Freeze;
  // Stopping takes processor time too, and the kernel counts a running thread's time late.
  constexpr Nanoseconds kIdleNs = 5 * kMillisecond;
  constexpr Nanoseconds kIdlePerThreadNs = 100 * kMicrosecond;
  if (is_freeze_confirmed_) return Freeze::kConfirmed;
  const bool has_frozen = group_ && group_->has_frozen();
  const TreeActivity tree =
      activity_below(root, [&](pid_t pid) { return has_frozen && group_->contains(pid); });
  is_freeze_confirmed_ = tree.has_stopped;
  if (is_freeze_confirmed_) return Freeze::kConfirmed;
  used_at_freeze_ns_ = std::min(used_at_freeze_ns_.value_or(kNever), tree.used_ns);
  const bool runs = tree.used_ns - *used_at_freeze_ns_ > kIdleNs + tree.threads * kIdlePerThreadNs;
  return runs || tree.is_amid_call ? Freeze::kWorksOn : Freeze::kPending;
}

void Watchdog::forget_freeze() {
  is_freeze_confirmed_ = false;
  used_at_freeze_ns_.reset();
}

// The command may have been stopped before it entered the group.
void Watchdog::thaw_job(pid_t root, bool continues) {
  forget_freeze();
  if (!shared_->is_frozen.exchange(false)) return;
  const bool has_thawed = group_ && group_->set_frozen(false);
  if (!continues) return;
  continue_descendants(
      root, [&](pid_t pid) { return has_thawed && group_->contains(pid) && !is_stopped(pid); });
}

Status Watchdog::begin_job(const job::Deadlines& deadlines) {
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = SIGCONT;
  timer_t alarm{};
  if (timer_create(CLOCK_BOOTTIME, &event, &alarm) != 0) return errno_error("timer_create");
  alarm_ = alarm;
  signal_at_close(keeper_alive_[0], front_, SIGCONT);
  move(deadlines);
  return done();
}

void Watchdog::move(const job::Deadlines& deadlines) {
  if (cut_off_) cut_off_->allow_until(deadlines.lease_ends.ns);
  // The two clock readings behind a deadline make it jitter.
  const Nanoseconds before_ns = shared_->front_kills_at_ns.exchange(deadlines.front_acts.ns);
  const Nanoseconds freezes_ns = shared_->front_freezes_at_ns.exchange(deadlines.front_freezes.ns);
  if (deadlines.front_acts.ns + kMillisecond < before_ns ||
      deadlines.front_freezes.ns < freezes_ns - kMillisecond)
    eventfd_write(news_.get(), 1);
  const Nanoseconds at_ns = std::max(deadlines.keeper_wakes.ns, local_now_ns() + kRepeatNs);
  const itimerspec times{{0, kRepeatNs}, {at_ns / kSecond, at_ns % kSecond}};
  if (alarm_) timer_settime(*alarm_, TIMER_ABSTIME, &times, nullptr);
}

// Both ends, because a process that dies closes them in any order.
void Watchdog::kill_with_both(pid_t process_group) const {
  for (const Descriptor& end : both_alive_) signal_at_close(end, -process_group, SIGKILL);
}

// The kernel goes on sending what a closed socket had queued.
void Watchdog::end_job() {
  if (cut_off_) {
    cut_off_->allow_until(0);
    reset_unsent_of(group_->descriptor());
  }
  shared_->front_kills_at_ns = shared_->front_freezes_at_ns = kNever;
  for (const int end : {keeper_alive_[0].get(), both_alive_[0].get(), both_alive_[1].get()})
    fcntl(end, F_SETFL, 0);
  if (alarm_) timer_delete(*alarm_);
  alarm_.reset();
}

std::uint64_t Watchdog::unsent_bytes() const {
  return cut_off_ ? unsent_bytes_of(group_->descriptor()) : 0;
}

void Watchdog::start_guard() {
  if (group_) guard_ = group_->start_guard(guard_input_[0].get());
}

bool Watchdog::enter_job() const {
  const bool has_entered = group_ && group_->enter();
  if (!has_entered && cut_off_) {
    constexpr std::string_view kWhy =
        "driftlock: --cut-off is not available: the command cannot enter its control group\n";
    static_cast<void>(!write(STDERR_FILENO, kWhy.data(), kWhy.size()));
    return false;
  }
  const bool is_within_reach = (has_entered && group_->can_kill()) || may_signal_any_user();
  if (!is_within_reach && !allows_setuid_ && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
    return false;
  while (local_now_ns() >= shared_->front_kills_at_ns) {
    if (!terms_.resumes()) return false;
    usleep(kRepeatNs / kMicrosecond);  // the keeper kills this process if the lock is lost
  }
  return true;
}

Nanoseconds Watchdog::check(pid_t keeper) {
  keeper_alive_[1] = {};
  eventfd_t ignored = 0;
  eventfd_read(news_.get(), &ignored);
  const Nanoseconds now_ns = local_now_ns();
  const Nanoseconds at_ns = shared_->front_kills_at_ns;
  if (now_ns < at_ns) {
    forget_freeze();
    if (at_ns == kNever) return -1;
    const Nanoseconds freezes_ns = shared_->front_freezes_at_ns;
    if (now_ns < freezes_ns) return std::min(at_ns, freezes_ns) - now_ns;
    if (!is_job_frozen()) {
      freeze_job(keeper);
      kill(keeper, SIGCHLD);  // its next step thaws the job, if the lease is in order
    }
    return std::min(at_ns - now_ns, kRepeatNs);
  }
  if (const Duration overdue(now_ns - at_ns); terms_.front_freezes(overdue)) {
    freeze_job(keeper);
    if (!terms_.front_gives_up(check_freeze(keeper), overdue)) return kRepeatNs;
    if (shared_->front_kills_at_ns != at_ns) return 0;  // the keeper has thawed the job meanwhile
  }
  shared_->has_front_killed = true;
  kill_job(keeper);
  return kRepeatNs;
}

}  // namespace driftlock::cli
