#include "src/command/run/hold_settings.hpp"

namespace driftlock::cli {

void add_lock_options(CommandSyntax& line, HoldSettings& own) {
  line.lock_name(own.key, "the lock's name, 1 to 1024 bytes");
  line.duration("--wait,-w", own.wait_ns, "how long to wait for the lock [forever]");
  line.flag(
      "--try", [&own] { own.wait_ns = 0; }, "do not wait: --wait 0");
  line.flag("--shared,-s", own.shared, "a shared lock");
  line.option("--permits-max", own.permits_max,
              "take permits of a semaphore of this size instead of a lock");
  line.option("--permits", own.permits, "number of permits to take [1]");
  line.duration("--term", own.term_ns, "lease term wanted [the node's default]");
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
  return done();
}

}  // namespace driftlock::cli
