// Supervisor: the command of `driftlock run` while it has the lock. It belongs to the keeper (see
// run.cpp), to which the kernel gives every orphan below it: so nothing that the command has
// started is out of reach.
#pragma once

#include <sys/types.h>

#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/run/extension.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

class Supervisor {
 public:
  struct Limits {
    Nanoseconds term_ns = 0;                  // of the lease
    Nanoseconds grace_ns = 0;                 // between being asked to end and being made to
    std::optional<int> step_down_signal = 0;  // unset: the command is ended
  };
  // `front`: the process that the user has started; `child`: the command.
  Supervisor(pid_t front, pid_t child, const Lock& lock, const Limits& limits,
             const Report& report);

  // Until the command has ended, and with it whatever of it was to end. Returns its wait status.
  int watch(Signals& signals, Extensions& extensions);
  [[nodiscard]] bool lost_lease() const { return lost_lease_; }
  [[nodiscard]] bool was_overlong() const { return was_overlong_; }
  [[nodiscard]] bool stepped_down() const { return stepped_down_; }

 private:
  void heed(const Signals::Arrived& signal);
  void tell_command(int signal) const;  // also signals its process group
  void end_all();
  void lose_lease(const std::string& why);
  void look_at_front();
  void look_at_lease();
  void step_down_if_asked();
  void kill_where_due();
  void reap();
  [[nodiscard]] bool is_over();
  [[nodiscard]] Nanoseconds next_look_ns() const;

  const pid_t front_;
  const pid_t child_;
  const pid_t group_;  // the command's
  const Lock& lock_;
  const Limits limits_;
  const Report& report_;
  int status_ = 0;
  bool ended_ = false;         // the command itself
  bool asked_ = false;         // to end, by a signal
  bool ending_ = false;        // the whole tree is being stopped
  bool killing_ = false;       // all of it is made to
  bool out_of_reach_ = false;  // this user may not signal the remaining processes
  bool suspended_ = false;     // by Ctrl-Z, as the front reported
  bool lost_lease_ = false;
  bool was_overlong_ = false;
  bool stepped_down_ = false;
  Nanoseconds kill_at_ns_ = kNever;           // local
  Nanoseconds front_stopped_at_ns_ = kNever;  // local
};

}  // namespace driftlock::cli
