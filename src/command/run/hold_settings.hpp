// The options of the commands that hold a lock: `lock`, `unlock`, `run` and `lead`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/client/operation.hpp"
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
  std::uint16_t priority = 0;
  bool asks_to_yield = false;
  std::vector<std::string> any_of;  // `key` names a pool of these items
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
  std::optional<int> busy_status;

  // For `lead`.
  std::string check;  // a line for the shell
  Nanoseconds check_every_ns = kSecond;
  Nanoseconds check_start_ns = 30 * kSecond;
  bool notifies = false;
  std::string ready_file;

  [[nodiscard]] Nanoseconds grace_ns() const {
    return asked_grace_ns < 0 ? kSecond : asked_grace_ns;
  }
  // Without what the node decides: the term and the longest hold.
  [[nodiscard]] job::Terms job_terms() const;
  [[nodiscard]] Result<client::Operation> acquire() const;
};

void add_lock_options(CommandSyntax& line, HoldSettings& own);
[[nodiscard]] Status check_lock_options(const HoldSettings& settings);
// Those of `run` and `lead`, which include the former.
void add_job_options(CommandSyntax& line, HoldSettings& own);
[[nodiscard]] Status check_job_options(const HoldSettings& settings);
void add_lead_options(CommandSyntax& line, HoldSettings& own);

}  // namespace driftlock::cli
