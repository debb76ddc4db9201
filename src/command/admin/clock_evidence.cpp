#include "src/command/admin/clock_evidence.hpp"

#include "src/command/words.hpp"

namespace driftlock::cli {

std::string describe_evidence(const admin::Clock& clock) {
  const admin::Evidence& evidence = clock.evidence;
  std::string lines;
  const auto add = [&lines](const std::string& label, const std::string& text) {
    if (!text.empty()) lines += "\n" + label + text;
  };
  add("kept by   ", evidence.keeper);
  add("stated    ", evidence.stated);
  add("assumed   " + format_duration(evidence.assumed_error_ns) + ": ", evidence.assumed);
  add("WRONG     ", evidence.contradiction);
  add("WRONG     ", clock.clock_off);
  if (clock.takeover_delay_ns) {
    add("costs     ", "after a holder has died, its locks are free up to " +
                          format_duration(*clock.takeover_delay_ns) +
                          " later than by an exact clock");
  }
  add("trouble   ", clock.trouble);
  return lines;
}

}  // namespace driftlock::cli
