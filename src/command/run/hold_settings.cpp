#include "src/command/run/hold_settings.hpp"

#include "hw/client/process_description.hpp"
#include "src/client/blocking/kept.hpp"

namespace driftlock::cli {

job::Terms HoldSettings::job_terms() const {
  job::Terms terms;
  terms.children = children.value_or(lead ? Children::kStop : Children::kWait);
  if (lead && !step_down_signal) terms.step_down = job::StepDown::kStop;
  if (step_down_signal.value_or(0) != 0) terms.step_down = job::StepDown::kSignal;
  terms.grace = Duration(grace_ns());
  terms.resume_within = Duration(resume_within_ns);
  terms.lock_delay = Duration(lock_delay_ns);
  return terms;
}

void add_lock_options(CommandSyntax& line, HoldSettings& own) {
  line.lock_name(own.key, "the lock's name, 1 to 1024 bytes");
  line.duration("--wait,-w", own.wait_ns, "how long to wait for the lock [forever]");
  line.flag(
      "--try", [&own] { own.wait_ns = 0; }, "do not wait: --wait 0");
  line.flag("--shared,-s", own.shared, "a shared lock");
  line.option("--permits-max", own.permits_max,
              "take permits of a semaphore of this size instead of a lock");
  line.option("--permits", own.permits, "number of permits to take [1]");
  line.flag("--resize", own.resizes,
            "if the semaphore is in use with another size, give it this one");
  line.duration("--hold-min", own.hold_min_ns,
                "keep the lock taken for at least this long after its grant, even if this program "
                "ends or dies; 30d at most");
  line.option("--value", own.value, "the lock's value for `watch` and `value`, up to 1024 bytes");
  line.duration("--term", own.term_ns, "lease term wanted [the node's default]");
  line.duration(
      "--resume-within", own.resume_within_ns,
      "if the lease runs out, pause for up to this time, and go on if nobody else has had "
      "the lock; 1h at most [0]");
  line.duration("--lock-delay", own.lock_delay_ns,
                "extra time for which the lock stays taken if the lease runs out, 60s at most [0]");
}

Status check_lock_options(const HoldSettings& settings) {
  if (settings.shared && settings.permits_max > 0)
    return Error{"--shared and --permits-max exclude each other"};
  if (settings.permits_max == 0 && settings.permits != 1)
    return Error{"--permits is of a semaphore: say its size with --permits-max"};
  if (settings.permits_max > 0 &&
      (settings.permits == 0 || settings.permits > settings.permits_max))
    return Error{"--permits is 1 to --permits-max"};
  if (settings.resizes && settings.permits_max == 0)
    return Error{"--resize needs the semaphore's new size in --permits-max"};
  if (settings.lock_delay_ns > wire::kLockDelayMsMax * kMillisecond)
    return Error{"--lock-delay is 60s at most"};
  if (settings.hold_min_ns > wire::kKeptSMax * kSecond) return Error{"--hold-min is 30d at most"};
  if (settings.detach && settings.term_ns > wire::kKeptSMax * kSecond && settings.term_ns != kNever)
    return Error{"with --detach, --term is 30d at most"};
  if (settings.detach && settings.hold_min_ns != 0)
    return Error{"--hold-min does not go with --detach, whose lock lasts for --term"};
  if (!check_resume_within(settings.resume_within_ns).ok())
    return Error{"--resume-within is 1h at most"};
  if (settings.detach && settings.resume_within_ns != 0)
    return Error{"--resume-within does not go with --detach, which leaves no program to resume"};
  if (settings.as_lease && !settings.detach) return Error{"--as-lease goes with --detach"};
  if (settings.detach && settings.term_ns <= 0) {
    return Error{
        "nothing renews a detached lock: say with --term how long the work may take at most, as in "
        "--term 1h"};
  }
  ClientDescription description;
  description.text = settings.description;
  if (Status fits = check_description(description); !fits.ok()) return fits;
  return check_value(settings.value);
}

}  // namespace driftlock::cli
