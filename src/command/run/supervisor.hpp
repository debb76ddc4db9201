// Supervisor: the keeper's side of a job's JobControl (see run.cpp): processes, signals, control
// group and the words for the user. It decides nothing. The kernel gives the keeper every orphan
// below it, so the job is gone exactly if the keeper has no child.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <string>

#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/run/extension.hpp"
#include "src/command/run/leader_check.hpp"
#include "src/command/run/watchdog.hpp"
#include "src/command/signals.hpp"
#include "src/job/job_control.hpp"

namespace driftlock::cli {

// Call it before the acquire: it may lengthen the client's term.
[[nodiscard]] job::Terms plan_job(Client& client, const HoldSettings& settings,
                                  const Report& report);

class Supervisor final : private job::JobHost {
 public:
  // Takes the longest hold over from the library, which would release the lock at that time whether
  // the job is gone or not. `front`: the process that the user has started.
  Supervisor(const HoldSettings& settings, const job::Terms& terms, pid_t front, Client& client,
             Lock& lock, Watchdog& watchdog, const Report& report);

  [[nodiscard]] job::Deadlines deadlines() const { return control_.deadlines(); }
  // Until the job is over. Returns the wait status of `child`, the command.
  int watch(pid_t child, Signals& signals, Extensions& extensions, const LeaderCheck& check);
  [[nodiscard]] bool has_failed_check() const { return *has_failed_check_; }
  // "runs out of memory in ...". Requires that the job steps down.
  [[nodiscard]] std::string cause_of_step_down() const;
  [[nodiscard]] const job::JobOutcome& outcome() const { return control_.outcome(); }

 private:
  [[nodiscard]] UpInstant now() const override { return {local_now_ns()}; }
  [[nodiscard]] job::Lease lease() const override;
  [[nodiscard]] bool has_waiters() override;
  [[nodiscard]] bool has_processes() const override;
  [[nodiscard]] bool is_front_stopped() const override;
  [[nodiscard]] std::uint64_t unsent_bytes() const override { return watchdog_.unsent_bytes(); }
  [[nodiscard]] bool is_frozen() const override { return watchdog_.is_job_frozen(); }
  [[nodiscard]] job::Freeze check_freeze() override { return watchdog_.check_freeze(keeper_); }
  void move(const job::Deadlines& deadlines) override { watchdog_.move(deadlines); }
  void freeze() override { watchdog_.freeze_job(keeper_); }
  void thaw(bool continues) override { watchdog_.thaw_job(keeper_, continues); }
  void signal(const job::Signal& signal, bool to_group) override;
  void signal_step_down() override;
  void terminate(bool spares_group) override;
  void kill() override { watchdog_.kill_job(keeper_); }
  void tell(job::Notice notice) override;

  void reap();
  void step_down_if_another_waits(Signals& signals);
  [[nodiscard]] std::string words_for(job::Notice notice) const;

  const pid_t front_;
  const pid_t keeper_;
  const int step_down_signal_;
  Client& client_;
  const Lock& lock_;
  Watchdog& watchdog_;
  const Report& report_;
  pid_t child_ = 0;  // 0 after the command has ended
  pid_t group_ = 0;  // the command's process group
  int status_ = 0;
  UpInstant suspended_at_;
  bool has_told_of_check_ = false;
  // And a healthy candidate waits. writer: the client's thread.
  const std::shared_ptr<std::atomic<bool>> has_failed_check_ =
      std::make_shared<std::atomic<bool>>();
  job::JobControl control_;
};

}  // namespace driftlock::cli
