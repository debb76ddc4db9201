// JobControl: all decisions about a job under a lock: when it is signalled, frozen, thawed and
// killed, and when its lock may go. The job is the command of `driftlock run`, and every process
// that the command starts. The keeper of `run` and the simulator both run this class, and each
// implements JobHost.
//
// Invariant: while the lease lasts, the job is over only if all its processes are gone, unless the
// user has chosen to leave its children running.
#pragma once

#include <cstdint>

#include "src/job/job_phase.hpp"
#include "src/job/job_terms.hpp"

namespace driftlock::job {

struct Lease {
  Duration left;
  bool is_safe = false;  // renewals are answered
  bool is_lost = false;  // for good; a suspended lease has no time left, but is not lost
  bool should_step_down = false;
  bool is_taken_back = false;  // by an operator
};

struct Signal {
  enum class Meaning : std::uint8_t {
    kTerminate,
    kInterrupt,   // ends a program too, but is passed on each time
    kHangUp,      // ends a program, unless that takes it for a reload
    kForCommand,  // the command gives it a meaning, and its children would die of it
    kSuspend,     // Ctrl-Z
    kContinue,
    kOther,
  };
  int number = 0;
  Meaning meaning = Meaning::kOther;
  bool is_from_terminal = false;  // the job has got it too

  [[nodiscard]] bool ends_program() const { return meaning <= Meaning::kHangUp; }
};

// Why driftlock has ended the job. The first cause counts.
enum class Cause : std::uint8_t {
  kNone,
  kLeaseEnds,
  kHeldTooLong,
  kFrontStopped,
  kNotResumed,
  kCannotFreeze,
  kKeeperLate,  // the front has killed the job
  kTakenBack,
};

enum class Notice : std::uint8_t {
  kLost,  // see JobOutcome::lost
  kWaitsForChildren,
  kStepsDown,
  kSuspended,
  kSuspendedWithFront,
  kResumed,
  kSurvivesKill,
  kDropsUnsent,
  kGraceIsCut,
};

struct JobOutcome {
  Cause lost = Cause::kNone;
  bool was_orphaned = false;  // the front has died
  bool stepped_down = false;
  bool is_abandoned = false;  // a process has survived SIGKILL and the lease
  int interrupted_by = 0;     // the signal that has ended the wait for the command's children
};

// The processes and the lock around a JobControl. Only has_waiters() may block.
class JobHost {
 public:
  virtual ~JobHost() = default;
  [[nodiscard]] virtual UpInstant now() const = 0;
  [[nodiscard]] virtual Lease lease() const = 0;
  [[nodiscard]] virtual bool has_waiters() = 0;
  [[nodiscard]] virtual bool has_processes() const = 0;
  [[nodiscard]] virtual bool is_front_stopped() const = 0;
  // In the send queues of the job's sockets, if the end of the job would drop them.
  [[nodiscard]] virtual std::uint64_t unsent_bytes() const = 0;
  // By this control or by the front.
  [[nodiscard]] virtual bool is_frozen() const = 0;
  // Call it after freeze(), and then repeatedly.
  [[nodiscard]] virtual Freeze check_freeze() = 0;

  virtual void move(const Deadlines& deadlines) = 0;
  virtual void freeze() = 0;
  // `continues`: false if the user has stopped the job, too.
  virtual void thaw(bool continues) = 0;
  virtual void signal(const Signal& signal, bool to_group) = 0;
  virtual void signal_step_down() = 0;
  // SIGTERM to all. `spares_group`: the command's process group has got it already.
  virtual void terminate(bool spares_group) = 0;
  virtual void kill() = 0;
  virtual void tell(Notice notice) = 0;
};

class JobControl {
 public:
  // `hold_left`: until the longest hold ends.
  JobControl(const Terms& terms, Duration hold_left, JobHost& host);

  // The host reports events by these calls, and calls step() after each.
  void command_ended(bool by_signal);
  void heed(const Signal& signal);
  void front_died();
  void front_killed_job();
  void extend_hold() { hold_ends_ = host_.now() + terms_.hold_max; }
  // The host has called step() that much later than it was due.
  void note_delay(Duration delay) { slowest_ = std::max(slowest_, delay); }

  // Returns the time until the next step is due.
  [[nodiscard]] Duration step();
  [[nodiscard]] Deadlines deadlines() const;
  [[nodiscard]] JobPhase phase() const { return phase_; }
  [[nodiscard]] const JobOutcome& outcome() const { return outcome_; }

 private:
  enum class Command : std::uint8_t { kRuns, kExited, kSignalled };
  struct Suspension {
    UpInstant since = UpInstant::never();     // never: the job is not suspended
    UpInstant thaws_by = UpInstant::never();  // or else the job, which was asked to end, is killed
    bool is_unconfirmed = false;
  };
  struct Unsent {
    std::uint64_t bytes = 0;
    UpInstant dropped_at = UpInstant::never();
  };

  // False if the phase stays.
  bool advance(JobEvent event);
  [[nodiscard]] bool is_lost() const { return outcome_.lost != Cause::kNone; }
  [[nodiscard]] bool is_ending() const { return phase_ >= JobPhase::kStopping; }
  void stop();
  void lose(Cause cause);
  void lose_at_once(Cause cause);
  void pass_on(const Signal& signal);

  void check_end();
  [[nodiscard]] bool is_sending();
  void check_requests();
  void check_front();
  void check_hold();
  void check_lease();
  void check_kill();

  void freeze_or_thaw();
  void thaw();
  [[nodiscard]] bool cannot_freeze();
  [[nodiscard]] Duration freeze_ahead() const;
  [[nodiscard]] Duration front_overdue() const;
  [[nodiscard]] Duration next_step() const;

  const Terms terms_;
  JobHost& host_;
  JobPhase phase_ = JobPhase::kRunning;
  Command command_ = Command::kRuns;
  JobOutcome outcome_;
  bool is_asked_to_end_ = false;  // by a signal
  bool is_stopped_by_user_ = false;
  UpInstant terminated_at_ = UpInstant::long_ago();  // when a SIGTERM was last passed on
  UpInstant kill_at_ = UpInstant::never();
  UpInstant hold_ends_;
  UpInstant lease_ends_;  // as last seen before it had ended
  UpInstant front_stopped_at_ = UpInstant::never();
  Duration slowest_;  // the longest delay of a step, or of a freeze
  Suspension suspension_;
  Unsent unsent_;
};

}  // namespace driftlock::job
