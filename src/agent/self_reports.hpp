// SelfReports: what one watched program has reported about itself. Pure; times are of a clock that
// never steps.
#pragma once

#include "src/wire/program_report.hpp"

namespace driftlock {

class SelfReports {
 public:
  [[nodiscard]] ProgramReport::Answer take(const ProgramReport& report, Nanoseconds now_ns);
  // A report of progress from a watched run that this program has started.
  void take_inner_progress(const ProgramReport& report, Nanoseconds now_ns);
  // Fills in the program's own resources and its progress.
  void add_to(Usage& usage, Nanoseconds now_ns) const;

 private:
  [[nodiscard]] Nanoseconds allowed_silence_ns() const;

  OwnUsage own_;
  std::uint64_t progress_reports_ = 0;
  Nanoseconds progress_ns_ = 0;     // the last report of progress
  Nanoseconds within_ns_ = 0;       // as that report stated it
  Nanoseconds longest_gap_ns_ = 0;  // between two reports
};

}  // namespace driftlock
