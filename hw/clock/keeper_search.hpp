// Finds the program that keeps the kernel's clock by asking chronyd, ntpd and ptp4l. This works
// even if their processes are hidden (ProtectProc=invisible, a container). The process table adds
// only what no protocol tells. Owned by the caller's thread. Invariant: a daemon that answers
// counts as the keeper only if its answer is about the kernel's clock.
#pragma once

#include <string>

#include "hw/clock/clock_keeper.hpp"
#include "hw/clock/ntp/chrony_source.hpp"
#include "hw/clock/ntp/ntpd_source.hpp"
#include "hw/clock/ptp/ptp4l_source.hpp"

namespace driftlock {

struct KeeperPlaces {
  ChronyOptions chrony;
  NtpdOptions ntpd;
  Ptp4lOptions ptp4l;
  bool needs_ptp4l = false;  // the operator has named the socket of the ptp4l that keeps the clock
  bool ignores_ptp4l = false;  // it only measures the clock, and is a source of its own
  std::string proc = "/proc";
};

struct FoundKeeper {
  ClockKeeper keeper = ClockKeeper::kUnknown;
  bool answered = false;  // the keeper itself has answered
  std::string trouble{};  // if no daemon states the clock's error: the reason for each of them
};

// Waits at most 100 ms for each daemon that is there but silent.
[[nodiscard]] FoundKeeper search_keeper(const KeeperPlaces& places, TimeHost& host = this_host());

}  // namespace driftlock
