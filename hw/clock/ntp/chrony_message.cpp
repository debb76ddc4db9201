#include "hw/clock/ntp/chrony_message.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cmath>

#include "src/base/printable.hpp"

namespace driftlock {
namespace {

constexpr double kHopeless_s = 16.0;  // NTP's own limit
constexpr std::uint8_t kVersion = 6;
constexpr std::uint8_t kRequest = 1;
constexpr std::uint8_t kReply = 2;
constexpr std::uint16_t kCommandCount = 14;
constexpr std::uint16_t kCommandUpstream = 15;
constexpr std::uint16_t kCommandTracking = 33;
constexpr std::uint16_t kCommandStatistics = 34;
constexpr std::uint16_t kReplyCount = 2;
constexpr std::uint16_t kReplyUpstream = 3;
constexpr std::uint16_t kReplyTracking = 5;
constexpr std::uint16_t kReplyStatistics = 6;
constexpr std::uint16_t kSuccess = 0;
constexpr std::uint32_t kOwnClock = 0x7F7F0101;
constexpr std::uint16_t kUnsynchronized = 3;

// Byte positions: a reply's header is 28 bytes, then the report.
constexpr std::size_t kReplySequenceAt = 16;
constexpr std::size_t kReportAt = 28;
constexpr std::size_t kIndexAt = 20;  // in a request

using Bytes = std::span<const std::uint8_t>;

std::uint32_t u32(Bytes bytes, std::size_t at) {
  return static_cast<std::uint32_t>(bytes[at]) << 24 |
         static_cast<std::uint32_t>(bytes[at + 1]) << 16 |
         static_cast<std::uint32_t>(bytes[at + 2]) << 8 | bytes[at + 3];
}

std::uint16_t u16(Bytes bytes, std::size_t at) {
  return static_cast<std::uint16_t>(bytes[at] << 8 | bytes[at + 1]);
}

void put_u32(ChronyRequest& out, std::size_t at, std::uint32_t value) {
  for (std::size_t i = 0; i < 4; ++i)
    out[at + i] = static_cast<std::uint8_t>(value >> (24 - 8 * i));
}

// chrony's own floating point: 7 bits of exponent, 25 of coefficient, both in two's complement.
double chrony_float(Bytes bytes, std::size_t at) {
  const std::uint32_t word = u32(bytes, at);
  auto exponent = static_cast<std::int32_t>(word >> 25);
  if (exponent >= 64) exponent -= 128;
  auto coefficient = static_cast<std::int32_t>(word & 0x01FFFFFF);
  if (coefficient >= 1 << 24) coefficient -= 1 << 25;
  return std::ldexp(static_cast<double>(coefficient), exponent - 25);
}

ChronyRequest request(std::uint16_t command, std::uint32_t sequence) {
  ChronyRequest out{};
  out[0] = kVersion;
  out[1] = kRequest;
  out[5] = static_cast<std::uint8_t>(command);
  put_u32(out, 8, sequence);
  return out;
}

bool answers(Bytes reply, std::size_t least_bytes, std::uint16_t command, std::uint16_t kind,
             std::uint32_t sequence) {
  return reply.size() >= least_bytes && reply[0] == kVersion && reply[1] == kReply &&
         u16(reply, 4) == command && u16(reply, 6) == kind && u16(reply, 8) == kSuccess &&
         u32(reply, kReplySequenceAt) == sequence;
}

// A report that begins with a reference id (4 bytes), an address (16) and its family (2).
std::string source_name(Bytes reply) {
  const std::uint16_t family = u16(reply, kReportAt + 20);
  std::array<char, INET6_ADDRSTRLEN> name{};
  if (family == 0) {
    std::copy_n(&reply[kReportAt], 4, name.begin());
  } else if (family <= 2) {
    inet_ntop(family == 1 ? AF_INET : AF_INET6, &reply[kReportAt + 4], name.data(), name.size());
  }
  return name[0] == '\0' ? "unresolved" : printable(name.data());
}

}  // namespace

ChronyRequest chrony_tracking_request(std::uint32_t sequence) {
  return request(kCommandTracking, sequence);
}

ChronyRequest chrony_count_request(std::uint32_t sequence) {
  return request(kCommandCount, sequence);
}

ChronyRequest chrony_upstream_request(std::uint32_t sequence, std::uint32_t index) {
  ChronyRequest out = request(kCommandUpstream, sequence);
  put_u32(out, kIndexAt, index);
  return out;
}

ChronyRequest chrony_statistics_request(std::uint32_t sequence, std::uint32_t index) {
  ChronyRequest out = request(kCommandStatistics, sequence);
  put_u32(out, kIndexAt, index);
  return out;
}

std::optional<ClockUpstream> parse_chrony_statistics(Bytes reply, std::uint32_t sequence) {
  // reference id 4, address 20, samples 4, runs 4, span 4, then deviation, frequency, skew, offset
  constexpr std::size_t kNumbersAt = kReportAt + 36;
  if (!answers(reply, kNumbersAt + 16, kCommandStatistics, kReplyStatistics, sequence))
    return std::nullopt;
  ClockUpstream upstream{source_name(reply)};
  if (u32(reply, kReportAt + 24) < 3) return upstream;  // too few samples for a line
  upstream.deviation_ns = chrony_float(reply, kNumbersAt) * 1e9;
  upstream.frequency_ppb = chrony_float(reply, kNumbersAt + 4) * 1e3;
  upstream.offset_ns = chrony_float(reply, kNumbersAt + 12) * 1e9;
  return upstream;
}

std::optional<std::uint32_t> parse_chrony_count(Bytes reply, std::uint32_t sequence) {
  if (!answers(reply, kReportAt + 4, kCommandCount, kReplyCount, sequence)) return std::nullopt;
  return u32(reply, kReportAt);
}

std::optional<ChronyUpstream> parse_chrony_upstream(Bytes reply, std::uint32_t sequence) {
  // address 20, poll 2, stratum 2, state 2, mode 2, flags 2, reachability 2, since the sample 4,
  // original offset 4, adjusted offset 4, error 4
  constexpr std::size_t kAddressBytes = 20;
  constexpr std::uint16_t kSelected = 0;
  constexpr std::uint16_t kCombined = 4;
  constexpr std::uint16_t kReferenceClock = 2;  // a mode
  if (!answers(reply, kReportAt + kAddressBytes + 28, kCommandUpstream, kReplyUpstream, sequence)) {
    return std::nullopt;
  }
  const std::size_t at = kReportAt + kAddressBytes;
  const std::uint16_t state = u16(reply, at + 4);
  constexpr std::array kRoles{"followed", "unusable", "falseticker",
                              "jittery",  "combined", "spare"};
  ChronyUpstream upstream;
  upstream.role = state < kRoles.size() ? kRoles[state] : "unusable";
  upstream.selected = state == kSelected || state == kCombined;
  upstream.is_device = u16(reply, at + 6) == kReferenceClock;
  upstream.poll_log2_s = static_cast<std::int16_t>(u16(reply, at));
  upstream.since_sample_s = u32(reply, at + 12);
  upstream.measured_error_s =
      std::fabs(chrony_float(reply, at + 20)) + std::fabs(chrony_float(reply, at + 24));
  return upstream;
}

std::optional<ChronyTracking> parse_chrony_tracking(Bytes reply, std::uint32_t sequence) {
  if (!answers(reply, kChronyTrackingBytes, kCommandTracking, kReplyTracking, sequence)) {
    return std::nullopt;
  }
  // reference id 4, its address 20, stratum 2, leap 2, reference time 12, then nine numbers.
  constexpr std::size_t kNumbersAt = kReportAt + 40;
  const auto number = [&](std::size_t i) { return chrony_float(reply, kNumbersAt + 4 * i); };
  ChronyTracking tracking;
  tracking.reference_id = u32(reply, kReportAt);
  tracking.reference_clock = u16(reply, kReportAt + 20) == 0 && tracking.reference_id != kOwnClock;
  tracking.stratum = u16(reply, kReportAt + 24);
  tracking.leap_status = u16(reply, kReportAt + 26);
  tracking.correction_s = number(0);
  tracking.last_offset_s = number(1);
  tracking.reference = source_name(reply);
  tracking.rms_offset_s = number(2);
  tracking.frequency_ppm = number(3);
  tracking.skew_ppm = number(5);
  tracking.root_delay_s = number(6);
  tracking.root_dispersion_s = number(7);
  return tracking;
}

Result<Nanoseconds> judge_chrony(const ChronyTracking& tracking) {
  if (tracking.leap_status == kUnsynchronized || tracking.reference_id == 0) {
    return Error{"chronyd is not synchronized: `chronyc sources` tells what it lacks"};
  }
  if (tracking.reference_id == kOwnClock) {
    return Error{"chronyd follows its own clock (`local`), and so no reference"};
  }
  const double error_s =
      std::fabs(tracking.correction_s) + tracking.root_dispersion_s + tracking.root_delay_s / 2;
  if (!(error_s >= 0.0 && error_s < kHopeless_s)) {
    return Error{"chronyd admits to an error of more than 16 s"};
  }
  return static_cast<Nanoseconds>(std::ceil(error_s * 1e9));
}

Nanoseconds measured_chrony_error(const ChronyTracking& tracking,
                                  std::span<const ChronyUpstream> upstreams) {
  std::optional<double> least_s;
  for (const ChronyUpstream& each : upstreams) {
    if (!each.selected || each.measured_error_s == 0.0) continue;
    const double drifted_s = std::fabs(tracking.skew_ppm) * 1e-6 * (each.since_sample_s + 1.0);
    least_s = std::min(least_s.value_or(kHopeless_s),
                       std::fabs(tracking.correction_s) + each.measured_error_s + drifted_s);
  }
  return static_cast<Nanoseconds>(std::ceil(least_s.value_or(0.0) * 1e9));
}

ChronySilence judge_chrony_silence(std::span<const ChronyUpstream> upstreams) {
  constexpr double kPollsMissed = 3.0;
  constexpr double kSlack_s = 2.0;  // the age is told in whole seconds
  const bool any_selected = std::any_of(upstreams.begin(), upstreams.end(),
                                        [](const ChronyUpstream& each) { return each.selected; });
  ChronySilence best{1e9, !upstreams.empty()};
  for (const ChronyUpstream& each : upstreams) {
    if (each.selected != any_selected) continue;
    const double poll_s = std::ldexp(1.0, std::clamp(each.poll_log2_s, -8, 24));
    const double overdue_s = std::max(each.since_sample_s - poll_s, 0.0);
    if (overdue_s > best.overdue_s) continue;
    best = {overdue_s, overdue_s > kPollsMissed * poll_s + kSlack_s};
  }
  return upstreams.empty() ? ChronySilence{} : best;
}

}  // namespace driftlock
