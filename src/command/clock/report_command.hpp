// driftlock clock report: a page and a picture of the clocks in some files, or of the running node.
#pragma once

#include "src/command/clock/series.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

struct ReportOptions {
  std::vector<std::string> files;  // if empty, the running node is asked
  SeriesOptions series;
  std::string out = "clock-report.html";
  bool no_png = false;
  std::string font;
  double lease_ms = 100.0;
};
[[nodiscard]] int report_command(const ReportOptions& options, const Settings& settings);

}  // namespace driftlock::cli
