// Watchdog: ends the job of `driftlock run` before its lease, whichever process of `run` (see
// run.cpp) is stopped or killed. The front makes it, and the keeper inherits it.
//
//   keeper stopped               a timer of the kernel continues it before the lease ends
//   keeper stuck                 the front kills the job at the deadline that the keeper shares
//   keeper killed                the kernel continues the front, which kills the job
//   front stopped or killed      the keeper ends the job (JobControl)
//   both killed                  a guard kills the control group, the kernel the process group
//   both frozen, or killed       with --cut-off, the kernel drops the job's packets
//
// With --resume-within, the front first freezes the job. It kills the job after that time, or if
// the job works on.
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <ctime>
#include <memory>
#include <optional>

#include "bpf/cut_off.hpp"
#include "hw/os/descriptor.hpp"
#include "src/command/run/hold_settings.hpp"
#include "src/command/run/job_group.hpp"

namespace driftlock::cli {

// CLOCK_BOOTTIME, by which the client counts its lease.
[[nodiscard]] Nanoseconds local_now_ns();

class Watchdog {
 public:
  // An Error if a job could not be ended reliably here.
  [[nodiscard]] static Result<std::unique_ptr<Watchdog>> make(const HoldSettings& settings);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  // Sends SIGKILL to the job's control group and to all below `root`.
  void kill_job(pid_t root) const;
  // Freezes the job's control group, and stops the other processes below `root`.
  void freeze_job(pid_t root);
  // Call it after freeze_job(), and then repeatedly: it compares with its first call.
  [[nodiscard]] job::Freeze check_freeze(pid_t root);
  // `continues`: false if the user has stopped the job, too.
  void thaw_job(pid_t root, bool continues);
  [[nodiscard]] bool is_job_frozen() const { return shared_->is_frozen; }
  [[nodiscard]] bool may_job_run() const { return shared_->front_kills_at_ns != kNever; }
  // Call it when the job is gone, before the lock may go to another.
  void end_job();
  // Removes the control group, if it is empty.
  void clean_up() const;

  // For the keeper.
  [[nodiscard]] Status begin_job(const job::Deadlines& deadlines);
  void move(const job::Deadlines& deadlines);
  void kill_with_both(pid_t process_group) const;
  [[nodiscard]] bool has_front_killed() const { return shared_->has_front_killed; }
  // The bytes that are still in the send queues of the job's TCP sockets. end_job() drops them.
  [[nodiscard]] std::uint64_t unsent_bytes() const;

  // For the job, between fork() and exec(). False if it must not start. A job that could escape by
  // becoming another user loses the means to do so.
  [[nodiscard]] bool enter_job() const;

  // For the front. Call start_guard() after the fork. Call check() then, if descriptor() is
  // readable, and after the time that it returns (< 0: no limit).
  void start_guard();
  [[nodiscard]] int descriptor() const { return news_.get(); }
  [[nodiscard]] Nanoseconds check(pid_t keeper);

 private:
  struct Shared {
    std::atomic<Nanoseconds> front_kills_at_ns{kNever};    // writer: the keeper
    std::atomic<Nanoseconds> front_freezes_at_ns{kNever};  // likewise
    std::atomic<bool> has_front_killed{false};             // writer: the front
    std::atomic<bool> is_frozen{false};                    // both set it, and the keeper clears it
  };
  using Pipe = std::array<Descriptor, 2>;
  Watchdog() = default;
  void forget_freeze();
  [[nodiscard]] Status make_group(bool cuts_off);

  const pid_t front_ = getpid();
  job::Terms terms_;
  bool allows_setuid_ = false;
  bool is_freeze_confirmed_ = false;
  std::optional<Nanoseconds> used_at_freeze_ns_;  // the job's processor time
  Shared* shared_ = nullptr;                      // a page that both processes map
  Descriptor news_;                               // eventfd: the deadline is earlier than before
  Pipe keeper_alive_;                             // only the keeper keeps the end for writing
  Pipe both_alive_;
  Pipe guard_input_;
  pid_t guard_ = 0;
  std::optional<timer_t> alarm_;
  std::optional<JobGroup> group_;
  std::optional<CutOff> cut_off_;
};

}  // namespace driftlock::cli
