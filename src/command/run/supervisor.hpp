// Supervisor: the job of `driftlock run` while it has the lock: the command and all that it starts.
// It belongs to the keeper (see run.cpp), to which the kernel gives every orphan below it. So the
// job is gone exactly if the keeper has no child.
//
// Invariant: while the lease lasts, watch() returns only after the job, unless the user has chosen
// to leave its children running.
#pragma once

#include <sys/types.h>

#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/run/extension.hpp"
#include "src/command/run/watchdog.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

struct LeaseTimes {
  Nanoseconds term_ns = 0;        // without what is added for the grace
  Nanoseconds notice_ns = 0;      // between SIGTERM and the end of the lease
  Nanoseconds kill_ahead_ns = 0;  // between SIGKILL and the end of the lease
};
// Call it before the acquire: it may lengthen the client's term.
[[nodiscard]] LeaseTimes plan_lease(Client& client, const HoldSettings& settings,
                                    const Report& report);

class Supervisor {
 public:
  // Takes the longest hold over from the library, which would release the lock at that time whether
  // the job is gone or not. `front`: the process that the user has started.
  Supervisor(const HoldSettings& settings, const LeaseTimes& times, pid_t front, Client& client,
             Lock& lock, Watchdog& watchdog, const Report& report);

  [[nodiscard]] Watchdog::Deadlines deadlines() const;
  // Until the job is gone. Returns the wait status of `child`, the command.
  int watch(pid_t child, Signals& signals, Extensions& extensions);
  [[nodiscard]] bool lost_lease() const { return lost_lease_; }
  [[nodiscard]] bool was_overlong() const { return was_overlong_; }
  [[nodiscard]] bool was_orphaned() const { return was_orphaned_; }
  [[nodiscard]] bool stepped_down() const { return stepped_down_; }

 private:
  void heed(const Signals::Arrived& signal);
  void pass_on(int signal);
  void end_all();
  void lose_lease(const std::string& why);
  void check_front();
  void check_lease();
  void freeze_or_thaw();
  [[nodiscard]] bool kill_unless_frozen(Nanoseconds now_ns);
  [[nodiscard]] Nanoseconds freeze_ahead_ns() const;
  void step_down_if_asked();
  void kill_if_due();
  void reap();
  void note(const std::string& text) const;
  [[nodiscard]] Nanoseconds front_overdue_ns() const;
  [[nodiscard]] bool must_give_way();
  [[nodiscard]] bool is_over();
  [[nodiscard]] bool is_sending();
  [[nodiscard]] Nanoseconds next_check_ns() const;

  const pid_t front_;
  Client& client_;
  const Lock& lock_;
  Watchdog& watchdog_;
  const Report& report_;
  const HoldSettings::Children children_;
  const std::optional<int> step_down_signal_;  // 0: none; unset: the job is ended
  const Nanoseconds resume_within_ns_;
  const Nanoseconds term_ns_;
  const Nanoseconds grace_ns_;  // between SIGTERM and SIGKILL
  const Nanoseconds notice_ns_;
  const Nanoseconds kill_ahead_ns_;
  Nanoseconds hold_ends_at_ns_;  // local, as all times here
  const Nanoseconds hold_max_ns_;
  const Nanoseconds hold_grace_ns_;  // the part of the longest hold that follows SIGTERM
  pid_t child_ = 0;
  pid_t group_ = 0;  // the command's process group
  int status_ = 0;
  bool ended_ = false;         // the command itself
  bool waits_ = false;         // for the command's children
  bool asked_ = false;         // to end, by a signal
  bool ending_ = false;        // the whole job is being stopped
  bool out_of_reach_ = false;  // SIGKILL has not ended it
  bool suspended_ = false;     // by Ctrl-Z, as the front reported
  bool lost_lease_ = false;
  bool was_overlong_ = false;
  bool was_orphaned_ = false;
  bool stepped_down_ = false;
  Nanoseconds told_at_ns_ = kLongAgo;  // when the command's process group last got SIGTERM
  std::uint64_t unsent_bytes_ = 0;     // of a job that has ended under --cut-off
  Nanoseconds sends_until_ns_ = kNever;
  Nanoseconds kill_at_ns_ = kNever;
  Nanoseconds frozen_at_ns_ = kNever;
  bool is_freezing_ = false;    // the kernel has not confirmed the freeze yet
  Nanoseconds slowest_ns_ = 0;  // the longest delay of a wake-up, or of a freeze
  Nanoseconds lease_ends_at_ns_ = 0;
  Nanoseconds thaws_by_ns_ = kNever;  // or else the frozen job, which was asked to end, is killed
  Nanoseconds front_stopped_at_ns_ = kNever;
};

// How long a job may survive SIGKILL before it counts as out of reach.
inline constexpr Nanoseconds kKillPatienceNs = 5 * kSecond;

}  // namespace driftlock::cli
