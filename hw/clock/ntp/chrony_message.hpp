// chronyd's command protocol, version 6 (candm.h of chrony 4.0 to 4.8): the requests for its
// tracking report and its sources, and what they answer. Pure: bytes in, values out. Whatever does
// not fit is refused, nothing is trusted.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

struct ChronyTracking {
  std::uint32_t reference_id = 0;  // 0x7F7F0101: its own clock (`local`)
  bool reference_clock = false;    // a device (GPS, PPS, a PHC), not a server
  std::uint16_t stratum = 0;
  std::uint16_t leap_status = 3;  // 3 = not synchronized
  double correction_s = 0.0;      // what it has still to slew away
  double rms_offset_s = 0.0;
  double frequency_ppm = 0.0;
  double skew_ppm = 0.0;
  double root_delay_s = 0.0;
  double root_dispersion_s = 0.0;
  double last_offset_s = 0.0;  // positive: the clock was ahead
  std::string reference{};     // its address, or the name of a reference clock
};

// One server or reference clock of chronyd's.
struct ChronyUpstream {
  bool selected = false;             // chronyd uses it, alone or combined
  int poll_log2_s = 0;               // how often it is asked
  std::uint32_t since_sample_s = 0;  // since it was last heard; largest value: never
  const char* role = "";
  // Its last measurement: the offset from the corrected clock, plus the root distance.
  double measured_error_s = 0.0;
  bool is_device = false;
};

// A request is padded to the length of its longest reply, to prevent amplification.
inline constexpr std::size_t kChronyTrackingBytes = 104;
using ChronyRequest = std::array<std::uint8_t, kChronyTrackingBytes>;
[[nodiscard]] ChronyRequest chrony_tracking_request(std::uint32_t sequence);
[[nodiscard]] ChronyRequest chrony_count_request(std::uint32_t sequence);
[[nodiscard]] ChronyRequest chrony_upstream_request(std::uint32_t sequence, std::uint32_t index);
[[nodiscard]] ChronyRequest chrony_statistics_request(std::uint32_t sequence, std::uint32_t index);

// None if it is no answer to `sequence`, or malformed.
[[nodiscard]] std::optional<ChronyTracking> parse_chrony_tracking(
    std::span<const std::uint8_t> reply, std::uint32_t sequence);
// How many sources there are.
[[nodiscard]] std::optional<std::uint32_t> parse_chrony_count(std::span<const std::uint8_t> reply,
                                                              std::uint32_t sequence);
[[nodiscard]] std::optional<ChronyUpstream> parse_chrony_upstream(
    std::span<const std::uint8_t> reply, std::uint32_t sequence);
// A line of `chronyc sourcestats`; it has no role.
[[nodiscard]] std::optional<ClockUpstream> parse_chrony_statistics(
    std::span<const std::uint8_t> reply, std::uint32_t sequence);

// Hard error of the system clock under chronyd: |correction| + root dispersion + root delay / 2
// (chronyc's manual, "tracking"). An Error, with the reason, if chronyd follows nobody.
[[nodiscard]] Result<Nanoseconds> judge_chrony(const ChronyTracking& tracking);

// The hard error by the sources' last measurements; 0 without any. It may be the larger one:
// chronyd steers by a regression over all measurements, but states the root delay of the best.
[[nodiscard]] Nanoseconds measured_chrony_error(const ChronyTracking& tracking,
                                                std::span<const ChronyUpstream> upstreams);

// chronyd still reports synchronization when its sources fall silent. This tells how long a sample
// from any selected source is overdue, and whether packet loss can explain that.
struct ChronySilence {
  double overdue_s = 0.0;
  bool silent = false;
};
[[nodiscard]] ChronySilence judge_chrony_silence(std::span<const ChronyUpstream> upstreams);

}  // namespace driftlock
