#include "src/agent/self_reports.hpp"

#include <algorithm>
#include <limits>

namespace driftlock {
namespace {

std::uint32_t saturated_ms(Nanoseconds duration_ns) {
  return static_cast<std::uint32_t>(std::clamp<Nanoseconds>(
      duration_ns / kMillisecond, 0, std::numeric_limits<std::uint32_t>::max()));
}

}  // namespace

ProgramReport::Answer SelfReports::take(const ProgramReport& report, Nanoseconds now_ns) {
  if (report.kind == ProgramReport::Kind::kProgress) {
    if (progress_reports_++ != 0)
      longest_gap_ns_ = std::max(longest_gap_ns_, now_ns - progress_ns_);
    progress_ns_ = now_ns;
    within_ns_ = report.within_ms * kMillisecond;
    return ProgramReport::Answer::kTaken;
  }
  auto* const place = std::ranges::find_if(own_.names, [&](const ResourceName& each) {
    return each.view() == report.name.view() || each.view().empty();
  });
  if (place == own_.names.end()) return ProgramReport::Answer::kTooManyResources;
  *place = report.name;
  own_.amounts[static_cast<std::size_t>(place - own_.names.begin())] = report.amount;
  return ProgramReport::Answer::kTaken;
}

// The inner run may end at any time. So it starts no watch, and shortens no deadline.
void SelfReports::take_inner_progress(const ProgramReport& report, Nanoseconds now_ns) {
  if (progress_reports_ == 0) return;
  progress_ns_ = now_ns;
  if (const Nanoseconds allowed_ns = allowed_silence_ns(); allowed_ns != 0)
    within_ns_ = std::max(allowed_ns, report.within_ms * kMillisecond);
}

// If the program states no deadline, only a silence far beyond its own pace counts.
Nanoseconds SelfReports::allowed_silence_ns() const {
  constexpr std::uint64_t kReportsMin = 3;
  constexpr Nanoseconds kSilenceMinNs = 60 * kSecond;
  if (within_ns_ != 0) return within_ns_;
  return progress_reports_ < kReportsMin ? 0 : std::max(10 * longest_gap_ns_, kSilenceMinNs);
}

void SelfReports::add_to(Usage& usage, Nanoseconds now_ns) const {
  usage.own = own_;
  if (progress_reports_ == 0) return;
  usage.kernel.progress_silent_ms = saturated_ms(now_ns - progress_ns_);
  usage.kernel.progress_allowed_ms = saturated_ms(allowed_silence_ns());
}

}  // namespace driftlock
