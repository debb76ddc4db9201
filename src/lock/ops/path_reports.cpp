#include "src/lock/ops/path_reports.hpp"

#include <algorithm>

namespace driftlock {

// A report affects the score of the session that it describes. So the reporter must have that
// session's client key, or its address, which the cookie has proven.
wire::Status PathReports::accept(std::uint32_t session_index, const wire::ProbeReport& report,
                                 const RequestContext& context) {
  const bool in_range = report.clock == wire::kReportClockMonotonic && report.span_ns > 0 &&
                        report.p50_ns <= report.p99_ns &&
                        report.p99_ns <= static_cast<std::uint64_t>(kNever);
  if (!in_range) return wire::Status::kBadRequest;
  const std::uint32_t about = sessions_.find(report.session_id);
  if (about == kNil || sessions_.at(about).state != SessionState::kActive) {
    return wire::Status::kDenied;
  }
  const Session& subject = sessions_.at(about);
  const Session& reporter = sessions_.at(session_index);
  if (subject.client_id != reporter.client_id && !subject.peer.same_host(context.peer)) {
    return wire::Status::kDenied;
  }
  last_ = PathReport{.session_index = about,
                     .session_id = report.session_id,
                     .requests = report.requests,
                     .replies = std::min(report.replies, report.requests),
                     .p50_ns = static_cast<Nanoseconds>(report.p50_ns),
                     .p99_ns = static_cast<Nanoseconds>(report.p99_ns)};
  return wire::Status::kOk;
}

}  // namespace driftlock
