// The programs that keep the kernel's clock, and what the process table shows of them. A program
// that only measures (chronyd -x, a ptp4l in free running), that keeps another clock (phc2sys on a
// PHC) or that feeds another daemon is not a keeper. The packaged service and containers see no
// such process: keeper_search.hpp asks the daemons.
#pragma once

#include <string>
#include <vector>

namespace driftlock {

enum class ClockKeeper {
  kUnknown,    // none is seen
  kChronyd,    // states its errors when asked
  kNtpd,       // ntpd, ntpsec: state their errors when asked; ntpd-rs and openntpd do not answer
  kTimesyncd,  // states nothing
  kPhc2sys,    // states nothing; ptp4l knows of the clock that it copies
  kPtp4l,      // with software time stamps; states its errors when asked
};
[[nodiscard]] std::string to_string(ClockKeeper keeper);

// What one process keeps, by its name (as /proc/PID/comm has it, 15 characters) and arguments.
[[nodiscard]] ClockKeeper keeper_of(const std::string& name,
                                    const std::vector<std::string>& arguments);

// If several run, returns the one to ask first. They fight over the clock, which `driftlock doctor`
// reports.
[[nodiscard]] ClockKeeper find_clock_keeper(const std::string& proc = "/proc");

[[nodiscard]] bool is_running(const std::string& name, const std::string& proc);

}  // namespace driftlock
