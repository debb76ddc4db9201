#include "src/wire/program_report.hpp"

#include <algorithm>
#include <string>

#include "src/wire/wire.hpp"

namespace driftlock {

Result<ProgramReport> ProgramReport::of_usage(std::string_view name, double used, double limit) {
  constexpr double kLargest = 1e30;
  ProgramReport report;
  report.kind = Kind::kUsage;
  if (name.empty() || name.size() > report.name.bytes.size() ||
      name.find('\0') != std::string_view::npos) {
    return Error{"the name of a resource has 1 to " + std::to_string(report.name.bytes.size()) +
                 " bytes, none of them zero"};
  }
  const bool are_valid = used >= 0.0 && used <= kLargest && limit >= 1e-30 && limit <= kLargest;
  if (!are_valid) return Error{"a resource's use is from 0 to 1e30, and its limit is above 0"};
  std::ranges::copy(name, report.name.bytes.begin());
  report.amount = {static_cast<float>(used), static_cast<float>(limit)};
  return report;
}

Result<ProgramReport> ProgramReport::of_progress(Nanoseconds within_ns) {
  constexpr Nanoseconds kLongestNs = 7 * (86'400 * kSecond);
  if (within_ns != 0 && (within_ns < kSecond || within_ns > kLongestNs))
    return Error{"the time to the next report of progress is from 1 s to 7 days"};
  ProgramReport report;
  report.within_ms = static_cast<std::uint32_t>(within_ns / kMillisecond);
  return report;
}

std::optional<ProgramReport> ProgramReport::decode(std::span<const std::uint8_t> bytes) {
  if (bytes.size() != sizeof(ProgramReport)) return std::nullopt;
  const auto report = wire::load<ProgramReport>(bytes.data());
  const bool is_known = report.kind == Kind::kProgress ||
                        (report.kind == Kind::kUsage && !report.name.view().empty());
  if (report.magic != wire::kReportMagic || !is_known) return std::nullopt;
  return report;
}

}  // namespace driftlock
