// The calls of the C interface by which a program reports on itself.
#include "hw/client/program_reports.hpp"
#include "src/api/c_handles.hpp"

namespace {

int send_if_valid(const driftlock::Result<driftlock::ProgramReport>& report) {
  if (!report.ok()) return driftlock::c_api::fail(DRIFTLOCK_INVALID, report.error().message);
  driftlock::send_report(report.value());
  return DRIFTLOCK_OK;
}

}  // namespace

extern "C" {

int driftlock_report_usage(const char* name, double used, double limit) {
  return send_if_valid(
      driftlock::ProgramReport::of_usage(name != nullptr ? name : "", used, limit));
}

int driftlock_report_progress(int64_t within_ns) {
  return send_if_valid(driftlock::ProgramReport::of_progress(within_ns));
}

}  // extern "C"
