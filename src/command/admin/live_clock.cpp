#include "src/command/admin/live_clock.hpp"

#include <chrono>

#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/signals.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct ClockWaitSettings : Settings {
  Nanoseconds half_width_ns = kNever;
  Nanoseconds wait_ns = kNever;
};

std::string span(auto time_ns) {
  return time_text(static_cast<double>(time_ns));
}
template <typename Number>
std::string span(std::optional<Number> time_ns) {
  return time_ns ? span(*time_ns) : "-";
}

std::string utc_text(const admin::Clock& clock, Nanoseconds ago_ns, bool fraction) {
  const Nanoseconds utc_ns = *clock.estimate_ns - clock.tai_offset_ns - ago_ns;
  const Nanoseconds seconds = utc_ns / kSecond;
  return date_text(static_cast<double>(seconds), "%F %T") +
         (fraction ? formatted(".{:09} UTC", static_cast<int>(utc_ns % kSecond)) : " UTC");
}

std::string describe_since(const admin::Clock& clock) {
  const bool synchronized = clock.synchronized_age_ns && clock.clock_off.empty();
  const Nanoseconds age_ns = synchronized ? *clock.synchronized_age_ns : *clock.state_age_ns;
  std::string line =
      "\nstate     " + (synchronized ? "synchronized" : clock.state) + " for " + span(age_ns);
  if (clock.estimate_ns) line += ", since " + utc_text(clock, age_ns, false);
  if (!clock.reference) return line;
  const bool ptp = clock.reference->protocol == "PTP";
  return line + (clock.trouble.empty() ? "\nfollows   " : "\nfollowed  ") +
         (ptp ? "grandmaster " : "") + printable(clock.reference->name) +
         (ptp ? ", steps removed " : ", own stratum ") +
         std::to_string(clock.reference->steps_removed) + ", path delay " +
         span(clock.reference->path_delay_ns);
}

std::string describe_choices(const std::vector<admin::SourceChoice>& choices) {
  if (choices.size() < 2) return "";
  std::string lines;
  for (const admin::SourceChoice& source : choices) {
    const bool is_used = source.trouble.empty();
    const char* const role = !is_used ? "unused" : (source.serves == true ? "serving" : "fallback");
    lines += formatted("\n{:<10}{}: {}", role, printable(source.name),
                       is_used ? "within " + span(source.error_ns) : printable(source.trouble));
  }
  return lines;
}

// What keeps the clock from being good enough; empty: nothing.
std::string lack_of(const admin::Clock& clock, Nanoseconds half_width_ns) {
  if (clock.state != to_string(ClockState::kSync) || !clock.trouble.empty())
    return joined({"the clock is " + clock.state, printable(clock.trouble)}, ": ");
  if (clock.half_width_ns.value_or(kNever) <= half_width_ns) return "";
  return "the half width is " + span(clock.half_width_ns) + ", more than " + span(half_width_ns);
}

}  // namespace

std::string describe_synchronization(const admin::Clock& clock) {
  if (!clock.state_age_ns) return "";
  std::string lines;
  if (clock.estimate_ns) {
    lines += "\ntime      " + utc_text(clock, 0, true) + "\n          " +
             format_tai(*clock.estimate_ns) + " (UTC + " + span(clock.tai_offset_ns) + ")";
  }
  lines += describe_since(clock) + describe_choices(clock.choices);
  if (clock.growth_ppb) {
    lines += "\nholdover  without its source the half width grows by " + span(clock.growth_ppb) +
             "/s: valid for " + span(clock.holdover_left_ns) + ", LOST at " +
             span(clock.lost_half_width_ns);
  }
  const auto last = [](std::optional<Nanoseconds> age_ns) {
    return age_ns ? " (last " + span(age_ns) + " ago)" : "";
  };
  lines += formatted("\nsamples   {} accepted{}, {} missed, {} suspicious{}, {}{}", clock.accepted,
                     last(clock.accepted_age_ns), clock.missed, clock.suspicious,
                     last(clock.suspicious_age_ns), counted(clock.steps, "step"),
                     last(clock.step_age_ns));
  if (!clock.recording_trouble.empty())
    lines += "\nrecording fails: " + printable(clock.recording_trouble);
  return lines;
}

std::string describe_sources(const admin::Clock& clock) {
  constexpr const char* kRow = "\n{:<11} {:>10} {:>10} {:>16}  {}";
  std::string rows;
  for (const admin::Source& source : clock.sources) {
    const std::optional<double> ppb = source.frequency_error_ppb;
    rows +=
        formatted(kRow, printable(source.role), span(source.offset_ns), span(source.deviation_ns),
                  ppb ? rate_text(*ppb) : "-", printable(source.name));
  }
  if (rows.empty()) return "";
  return "\n" + formatted(kRow, "role", "offset", "deviation", "frequency error", "source") + rows;
}

// A node that does not answer is waited for as well: at boot it may start later.
int clock_wait_command(const ClockWaitSettings& settings, const Report& report) {
  constexpr Nanoseconds kPauseNs = 100 * kMillisecond;
  Signals signals;
  const auto begun = std::chrono::steady_clock::now();
  for (bool first = true;; first = false) {
    const Result<admin::Clock> answer = ask_admin(settings, admin::ClockQuestion());
    const std::string lack = answer.ok() ? lack_of(answer.value(), settings.half_width_ns)
                                         : printable(answer.error().message);
    if (lack.empty()) {
      report.answer(answer.value(), "clock     SYNC  half width " + span(answer->half_width_ns));
      return kExitOk;
    }
    const Nanoseconds left_ns =
        settings.wait_ns -
        std::chrono::nanoseconds(std::chrono::steady_clock::now() - begun).count();
    if (left_ns <= 0)
      return answer.ok() ? report.fail(kExitRefused, "timeout", lack) : report.fail(answer.error());
    if (first)
      report.note("waiting: " + lack +
                  (settings.timeout_behind
                       ? " (--timeout is for the node's answer; --wait limits the wait)"
                       : ""));
    const auto signal = signals.wait(std::min(kPauseNs, left_ns));
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
}

void add_wait_command(CommandSyntax& clock) {
  CommandSyntax& line = clock.command("wait", "until the node's clock is SYNC and narrow enough");
  auto& own = line.runs_with(clock_wait_command);
  line.duration("--half-width", own.half_width_ns, "of the bound, at most [any]");
  line.duration("--wait,-w", own.wait_ns, "how long; then the exit code is 1 [forever]");
}

}  // namespace driftlock::cli
