// The clock by what the running node says. A service may be denied what doctor can read and ask.
#include "hw/clock/clock_keeper.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/doctor/finding.hpp"

namespace driftlock::doctor {
namespace {

Finding clock_finding(Level level, const std::string& what, const std::string& why) {
  return {"time_sync", level, what, why, {"driftlock clock", "journalctl -u driftlockd -n 50"}};
}

Finding judge_evidence(const nlohmann::json& clock) {
  const nlohmann::json evidence = cli::member(clock, "evidence");
  const std::string width =
      "; half width " + cli::format_duration(cli::number(clock, "half_width_ns"));
  if (evidence.contains("stated")) {
    return {"time_sync", Level::kGood,
            "the node's bound rests on " + cli::shown(evidence, "stated") + width, ""};
  }
  return clock_finding(
      Level::kNote, "nobody states the error of the node's clock" + width,
      evidence.contains("assumed") ? "it assumes the " + cli::shown(evidence, "assumed") : "");
}

}  // namespace

Findings check_running_clock(const Site& site) {
  cli::Settings settings;
  settings.admin = node_socket(site);
  settings.timeout_ns = 3 * kSecond;
  const cli::AdminAnswer answer = cli::ask_admin(settings, {{"command", "status"}});
  if (!answer.ok()) return {};
  const nlohmann::json clock = cli::member(answer.value(), "clock");
  const nlohmann::json evidence = cli::member(clock, "evidence");
  Findings findings;
  for (const nlohmann::json& problem : cli::member(answer.value(), "problems")) {
    if (!cli::text(problem, "cause").starts_with("clock_")) continue;
    findings.push_back(
        clock_finding(cli::text(problem, "level") == "error" ? Level::kError : Level::kWarning,
                      cli::shown(problem, "text"), "remedy: " + cli::shown(problem, "remedy")));
  }
  const ClockKeeper keeper = find_clock_keeper();
  if (evidence.contains("unasked") && keeper != ClockKeeper::kUnknown &&
      keeper != ClockKeeper::kTimesyncd) {
    findings.push_back(clock_finding(
        Level::kWarning, to_string(keeper) + " runs, but the node gets no error bound from it",
        cli::shown(evidence, "unasked")));
  }
  if (clock.contains("half_width_ns")) findings.push_back(judge_evidence(clock));
  return findings;
}

}  // namespace driftlock::doctor
