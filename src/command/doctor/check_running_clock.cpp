// The clock by what the running node says. A service may be denied what doctor can read and ask.
#include "hw/clock/clock_keeper.hpp"
#include "src/answers/status.hpp"
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/doctor/finding.hpp"

namespace driftlock::doctor {
namespace {

Finding clock_finding(Level level, const std::string& what, const std::string& why) {
  return {"time_sync", level, what, why, {"driftlock clock", "journalctl -u driftlockd -n 50"}};
}

Finding judge_evidence(const admin::Evidence& evidence, Nanoseconds half_width_ns) {
  const std::string width = "; half width " + cli::format_duration(half_width_ns);
  if (!evidence.stated.empty())
    return {"time_sync", Level::kGood,
            "the node's bound rests on " + printable(evidence.stated) + width, ""};
  return clock_finding(
      Level::kNote, "nobody states the error of the node's clock" + width,
      evidence.assumed.empty() ? "" : "it assumes the " + printable(evidence.assumed));
}

}  // namespace

Findings check_running_clock(const Site& site) {
  cli::Settings settings;
  settings.admin = node_socket(site);
  settings.timeout_ns = 3 * kSecond;
  const Result<admin::NodeStatus> status = cli::ask_admin(settings, admin::StatusQuestion());
  if (!status.ok()) return {};
  const admin::Clock& clock = status->clock;
  Findings findings;
  for (const admin::ListedProblem& problem : status->problems) {
    if (!problem.cause.starts_with("clock_")) continue;
    findings.push_back(clock_finding(
        problem.level == admin::ProblemLevel::kError ? Level::kError : Level::kWarning,
        printable(problem.text), "remedy: " + printable(problem.remedy)));
  }
  const ClockKeeper keeper = find_clock_keeper();
  if (!clock.evidence.unasked.empty() && keeper != ClockKeeper::kUnknown &&
      keeper != ClockKeeper::kTimesyncd) {
    findings.push_back(clock_finding(
        Level::kWarning, to_string(keeper) + " runs, but the node gets no error bound from it",
        printable(clock.evidence.unasked)));
  }
  if (clock.half_width_ns) findings.push_back(judge_evidence(clock.evidence, *clock.half_width_ns));
  return findings;
}

}  // namespace driftlock::doctor
