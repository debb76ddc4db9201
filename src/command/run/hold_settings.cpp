#include "src/command/run/hold_settings.hpp"

#include <filesystem>

#include "hw/client/process_description.hpp"
#include "src/base/printable.hpp"
#include "src/base/text_lists.hpp"
#include "src/client/blocking/kept.hpp"
#include "src/command/signals.hpp"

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

Result<client::Operation> HoldSettings::acquire() const {
  client::Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name_lock(namespace_id, key);
  if (shared) operation.mode = wire::Mode::kShared;
  if (permits_max > 0) {
    operation.mode = wire::Mode::kSemaphore;
    operation.permits = permits;
    operation.permits_max = permits_max;
  }
  operation.wait_ns = wait_ns;
  // The grace between SIGTERM and SIGKILL comes after --hold-max.
  operation.hold_max_ns =
      hold_max_ns == 0 ? 0 : saturating_add(hold_max_ns, std::min(grace_ns(), kNever / 2));
  operation.stands_by = lead;
  operation.resizes = resizes;
  operation.patience_ns = client::patience_after(wait_ns, timeout_ns);
  const Status ranked = set_rank(operation, priority, asks_to_yield, any_of);
  if (!ranked.ok()) return ranked.error();
  return operation;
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
  line.option("--priority", own.priority, "a wait with a higher one is served first, 0 to 100 [0]");
  line.flag("--ask-to-yield", own.asks_to_yield, "ask a holder of a lower priority to step down");
  line.callback(
      "--any-of", [&own](const std::string& list) { own.any_of = split(list, ','); },
      "the name is a pool: take whichever of these items is free, such as 0,1,2,3");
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
  if (const auto asked = settings.acquire(); !asked.ok()) return asked.error();
  ClientDescription description;
  description.text = settings.description;
  if (Status fits = check_description(description); !fits.ok()) return fits;
  return check_value(settings.value);
}

void add_job_options(CommandSyntax& line, HoldSettings& own) {
  add_lock_options(line, own);
  line.duration("--grace", own.asked_grace_ns,
                "the time between SIGTERM and SIGKILL if driftlock ends the job [1s]");
  line.duration("--hold-max", own.hold_max_ns,
                "stop the command and release the lock after this time without `driftlock extend` "
                "[no limit]");
  line.option("--step-down", own.step_down_signal,
              "the signal for a command that is asked to step down [run: none; "
              "lead: stop it]")
      .translated(signal_to_number, "SIGNAL");
  const auto take_children = [&own](const std::string& word) {
    using enum job::Children;
    own.children = word == "wait" ? kWait : (word == "stop" ? kStop : kLeave);
  };
  line.callback("--children", take_children,
                "processes that outlive the command: wait for them, stop them, or leave them "
                "running without the lock [run: wait; lead: stop]")
      .one_of({"wait", "stop", "leave"});
  line.flag("--cut-off", own.cut_off,
            "the kernel drops the command's packets once the lease is over, even if driftlock is "
            "frozen; needs root");
  line.flag("--allow-setuid", own.allows_setuid,
            "let the command use sudo and the like even if driftlock cannot stop it then");
  line.option("--conflict-exit-code,-E", own.busy_status,
              "the exit status if another has the lock, or no item is free [124]")
      .between(0, 255);
  // arrange() takes these words out before the options are read.
  line.option("command", own.command, "the command and its arguments");
  line.suggest({"--"});
}

Status check_job_options(const HoldSettings& settings) {
  if (Status checked = check_lock_options(settings); !checked.ok()) return checked;
  if (settings.cut_off && settings.children == HoldSettings::Children::kLeave)
    return Error{"--cut-off and --children leave exclude each other"};
  if (settings.check_every_ns < 10 * kMillisecond || settings.check_every_ns > 3600 * kSecond)
    return Error{"--check-every is 10ms to 1h"};
  if (const HoldSettings usual;
      settings.check.empty() && (settings.check_every_ns != usual.check_every_ns ||
                                 settings.check_start_ns != usual.check_start_ns))
    return Error{"--check-every and --check-start need --check"};
  if (!settings.check.empty() && settings.step_down_signal == 0)
    return Error{"--check and --step-down none exclude each other"};
  std::error_code absent;
  if (std::filesystem::file_size(settings.ready_file, absent) != 0 && !absent)
    return Error{"--ready-file names a file with contents, which is not removed"};
  if (!settings.command.empty()) return done();
  return Error{std::string("what is to run while the lock is held? driftlock ") +
               (settings.lead ? "lead " : "run ") + printable(settings.key) + " -- COMMAND"};
}

void add_lead_options(CommandSyntax& line, HoldSettings& own) {
  line.option("--check", own.check,
              "a shell command that tests the leader; if it keeps failing and a healthy candidate "
              "waits, the leader steps down");
  line.duration("--check-every", own.check_every_ns,
                "the interval of --check; three intervals without a success count as failing [1s]");
  line.duration("--check-start", own.check_start_ns,
                "the time that a new leader gets for its first successful --check [30s]");
  line.flag("--notify", own.notifies,
            "tell systemd that this candidate is ready, for a unit with Type=notify");
  line.option("--ready-file", own.ready_file,
              "keep this empty file while this candidate is ready, for a readiness probe");
}

}  // namespace driftlock::cli
