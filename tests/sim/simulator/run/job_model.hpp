// JobModel: the processes of a job under `driftlock run`, as the kernel treats them. A process may
// be slow to die, slow to freeze, deaf to SIGTERM, or an inner `run` that has a grace of its own.
#pragma once

#include <algorithm>
#include <vector>

#include "src/base/random.hpp"
#include "src/job/job_terms.hpp"

namespace driftlock::sim {

class JobModel {
 public:
  static constexpr Duration kDiesWithin{4 * kMillisecond};  // after SIGKILL

  // The first process is the command.
  JobModel(Random& random, Duration life_max);

  // A millisecond passes.
  void tick(UpInstant now);

  [[nodiscard]] bool is_command_alive() const { return processes_.front().is_alive; }
  [[nodiscard]] bool was_command_signalled() const { return processes_.front().is_signalled; }
  [[nodiscard]] bool has_processes() const {
    return std::ranges::any_of(processes_, &Process::is_alive);
  }
  // Whether a process can take a step now.
  [[nodiscard]] bool works() const;
  [[nodiscard]] bool is_frozen() const { return frozen_at_ != UpInstant::never(); }
  [[nodiscard]] job::Freeze check_freeze() const;
  // The most SIGTERMs that one process has got.
  [[nodiscard]] int terminations() const {
    return std::ranges::max(processes_, {}, &Process::terminations).terminations;
  }

  // `in_group`, `outside`: which processes get it, by the command's process group.
  void terminate(bool in_group, bool outside);
  void terminate_command() { terminate(processes_.front()); }
  void kill();
  void freeze() { frozen_at_ = std::min(frozen_at_, now_); }
  void thaw() { frozen_at_ = UpInstant::never(); }
  void set_stopped(bool is_stopped) { is_stopped_ = is_stopped; }

 private:
  struct Process {
    Duration work_left;
    Duration stops_in;    // after SIGTERM, while it runs
    Duration freezes_in;  // the length of its system calls
    Duration dies_in;     // after SIGKILL; it does no work if that is long
    bool is_in_group = true;
    bool handles_signals = true;
    bool is_alive = true;
    bool is_signalled = false;
    int terminations = 0;
    UpInstant killed_at = UpInstant::never();
  };

  [[nodiscard]] bool runs(const Process& process) const;
  static void terminate(Process& process);

  std::vector<Process> processes_;
  UpInstant now_{0};
  UpInstant frozen_at_ = UpInstant::never();
  bool is_stopped_ = false;  // by the terminal
};

}  // namespace driftlock::sim
