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

using nlohmann::json;

std::string span(const json& object, const char* name) {
  return object.contains(name) ? time_text(static_cast<double>(number(object, name))) : "-";
}

std::string utc_text(const json& clock, Nanoseconds ago_ns, bool fraction) {
  const Nanoseconds utc_ns = number(clock, "estimate_ns") - number(clock, "tai_offset_ns") - ago_ns;
  const Nanoseconds seconds = utc_ns / kSecond;
  return date_text(static_cast<double>(seconds), "%F %T") +
         (fraction ? formatted(".{:09} UTC", static_cast<int>(utc_ns % kSecond)) : " UTC");
}

std::string describe_since(const json& clock) {
  const bool synchronized = clock.contains("synchronized_age_ns") && !clock.contains("clock_off");
  const char* age = synchronized ? "synchronized_age_ns" : "state_age_ns";
  std::string line = "\nstate     " + (synchronized ? "synchronized" : text(clock, "state")) +
                     " for " + span(clock, age);
  if (clock.contains("estimate_ns"))
    line += ", since " + utc_text(clock, number(clock, age), false);
  if (!clock.contains("reference")) return line;
  const json reference = member(clock, "reference");
  const bool ptp = text(reference, "protocol") == "PTP";
  return line + (clock.contains("trouble") ? "\nfollowed  " : "\nfollows   ") +
         (ptp ? "grandmaster " : "") + shown(reference, "name") +
         (ptp ? ", steps removed " : ", own stratum ") + text(reference, "steps_removed") +
         ", path delay " + span(reference, "path_delay_ns");
}

std::string describe_choices(const json& choices) {
  std::string lines;
  for (const json& source : choices.size() > 1 ? choices : json()) {
    const char* const role = source.contains("trouble")         ? "unused    "
                             : member(source, "serves") == true ? "serving   "
                                                                : "fallback  ";
    lines += "\n" + (role + shown(source, "name")) + ": " +
             (source.contains("trouble") ? shown(source, "trouble")
                                         : "within " + span(source, "error_ns"));
  }
  return lines;
}

// What keeps the clock from being good enough; empty: nothing.
std::string lack_of(const json& clock, Nanoseconds half_width_ns) {
  if (text(clock, "state") != "SYNC" || clock.contains("trouble")) {
    return "the clock is " + text(clock, "state") +
           (clock.contains("trouble") ? ": " + shown(clock, "trouble") : "");
  }
  if (number(clock, "half_width_ns") <= half_width_ns) return "";
  return "the half width is " + span(clock, "half_width_ns") + ", more than " +
         time_text(static_cast<double>(half_width_ns));
}

}  // namespace

std::string describe_synchronization(const json& clock) {
  if (!clock.contains("state_age_ns")) return "";
  std::string lines;
  if (clock.contains("estimate_ns")) {
    lines += "\ntime      " + utc_text(clock, 0, true) + "\n          " +
             format_tai(number(clock, "estimate_ns")) + " (UTC + " + span(clock, "tai_offset_ns") +
             ")";
  }
  lines += describe_since(clock) + describe_choices(member(clock, "choices"));
  if (clock.contains("growth_ppb")) {
    lines += "\nholdover  without its source the half width grows by " + span(clock, "growth_ppb") +
             "/s: valid for " + span(clock, "holdover_left_ns") + ", LOST at " +
             span(clock, "lost_half_width_ns");
  }
  const auto last = [&](const char* age) {
    return clock.contains(age) ? " (last " + span(clock, age) + " ago)" : "";
  };
  lines += "\nsamples   " + text(clock, "accepted") + " accepted" + last("accepted_age_ns") + ", " +
           text(clock, "missed") + " missed, " + text(clock, "suspicious") + " suspicious" +
           last("suspicious_age_ns") + ", " + counted(number(clock, "steps"), "step") +
           last("step_age_ns");
  if (clock.contains("recording_trouble"))
    lines += "\nrecording fails: " + shown(clock, "recording_trouble");
  return lines;
}

std::string describe_sources(const json& clock) {
  constexpr const char* kRow = "\n{:<11} {:>10} {:>10} {:>16}  {}";
  std::string rows;
  for (const json& source : member(clock, "sources")) {
    const json ppb = member(source, "frequency_error_ppb");
    rows += formatted(
        kRow, shown(source, "role"), span(source, "offset_ns"), span(source, "deviation_ns"),
        ppb.is_number() ? rate_text(ppb.get<double>()).c_str() : "-", shown(source, "name"));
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
    const AdminAnswer answer = ask_admin(settings, {{"command", "clock"}});
    const std::string lack = answer.ok() ? lack_of(answer.value(), settings.half_width_ns)
                                         : printable(answer.error().message);
    if (lack.empty()) {
      report.result(answer.value(),
                    "clock     SYNC  half width " + span(answer.value(), "half_width_ns"));
      return kExitOk;
    }
    const Nanoseconds left_ns =
        settings.wait_ns -
        std::chrono::nanoseconds(std::chrono::steady_clock::now() - begun).count();
    if (left_ns <= 0)
      return answer.ok() ? report.fail(kExitRefused, "timeout", lack) : answer.fail(report);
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
