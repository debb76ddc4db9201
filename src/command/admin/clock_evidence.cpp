#include "src/command/admin/clock_evidence.hpp"

#include <nlohmann/json.hpp>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {

std::string describe_evidence(const nlohmann::json& clock) {
  const nlohmann::json evidence = member(clock, "evidence");
  std::string lines;
  if (evidence.contains("keeper")) lines += "\nkept by   " + text(evidence, "keeper");
  if (evidence.contains("stated")) lines += "\nstated    " + text(evidence, "stated");
  if (evidence.contains("assumed")) {
    lines += "\nassumed   " + format_duration(number(evidence, "assumed_error_ns")) + ": " +
             text(evidence, "assumed");
  }
  if (evidence.contains("contradiction")) {
    lines += "\nWRONG     " + text(evidence, "contradiction");
  }
  if (clock.contains("clock_off")) lines += "\nWRONG     " + text(clock, "clock_off");
  if (clock.contains("takeover_delay_ns")) {
    lines += "\ncosts     after a holder has died, its locks are free up to " +
             format_duration(number(clock, "takeover_delay_ns")) + " later than by an exact clock";
  }
  if (clock.contains("trouble")) lines += "\ntrouble   " + text(clock, "trouble");
  return lines;
}

}  // namespace driftlock::cli
