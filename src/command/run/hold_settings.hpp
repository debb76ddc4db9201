// The options of the commands that hold a lock: `lock`, `unlock`, `run` and `lead`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/command/command_syntax.hpp"
#include "src/job/job_terms.hpp"

namespace driftlock::cli {

struct HoldSettings : Settings {
  std::string key;
  Nanoseconds wait_ns = kNever;
  Nanoseconds term_ns = 0;
  Nanoseconds lock_delay_ns = 0;
  Nanoseconds resume_within_ns = 0;
  bool shared = false;
  std::uint16_t permits_max = 0;  // a semaphore of that size
  std::uint16_t permits = 1;
  bool resizes = false;
  Nanoseconds hold_min_ns = 0;
  std::string value;
  bool detach = false;
  bool as_lease = false;  // the detached lock is a lease that nobody renews

  // For a job.
  bool lead = false;                // compete for the lock again after losing the lease
  Nanoseconds asked_grace_ns = -1;  // negative without --grace
  Nanoseconds hold_max_ns = 0;
  // The signal for the job if a node asks it to step down; 0: none. If unset, `lead` ends its job.
  std::optional<int> step_down_signal;
  // The option --children. If it is unset, `run` waits for them and `lead` stops them.
  using Children = job::Children;
  std::optional<Children> children;
  bool cut_off = false;        // the kernel drops the job's packets once the lease is over
  bool allows_setuid = false;  // even if this process could then not kill the job

  [[nodiscard]] Nanoseconds grace_ns() const {
    return asked_grace_ns < 0 ? kSecond : asked_grace_ns;
  }
  // Without what the node decides: the term and the longest hold.
  [[nodiscard]] job::Terms job_terms() const;
};

void add_lock_options(CommandSyntax& line, HoldSettings& own);
[[nodiscard]] Status check_lock_options(const HoldSettings& settings);

}  // namespace driftlock::cli
