#include "hw/clock/clockbound_source.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <ctime>
#include <fstream>
#include <vector>

#include "hw/os/monotonic_time.hpp"
#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace {

using Bytes = std::span<const std::uint8_t>;

constexpr std::size_t kHeaderBytes = 16;
constexpr std::size_t kLayout2Bytes = 80;
constexpr std::size_t kLayout3Bytes = 104;
constexpr std::size_t kGenerationAt = 14;
constexpr const char* kNewerPlace = "/var/run/clockbound/shm1";
constexpr const char* kOlderPlace = "/var/run/clockbound/shm0";

// In the machine's byte order.
template <typename T>
T value_at(Bytes bytes, std::size_t at) {
  T value{};
  std::memcpy(&value, bytes.data() + at, sizeof(value));
  return value;
}

Nanoseconds time_at(Bytes bytes, std::size_t at) {
  constexpr std::int64_t kMostSeconds = std::int64_t{1} << 33;
  const auto seconds = value_at<std::int64_t>(bytes, at);
  const auto ns = value_at<std::int64_t>(bytes, at + 8);
  if (seconds < 0 || seconds > kMostSeconds || ns < 0 || ns >= kSecond) return -1;
  return seconds * kSecond + ns;
}

// A fraction in units of 2^-(64 + shift).
double fraction(std::uint64_t value, std::uint8_t shift) {
  return std::ldexp(static_cast<double>(value), -64 - int{shift});
}

ClockBound read_layout_2(Bytes segment) {
  ClockBound bound;
  bound.layout = 2;
  bound.as_of_ns = time_at(segment, 16);
  bound.void_after_ns = time_at(segment, 32);
  bound.bound_ns = value_at<std::int64_t>(segment, 48);
  bound.max_drift_ppb = value_at<std::uint32_t>(segment, 64);
  bound.status = value_at<std::int32_t>(segment, 68);
  return bound;
}

ClockBound read_layout_3(Bytes segment) {
  ClockBound bound;
  bound.layout = 3;
  bound.as_of_tsc = value_at<std::uint64_t>(segment, 16);
  bound.as_of_ns = time_at(segment, 24);
  bound.void_after_ns = time_at(segment, 40);
  bound.period_s = fraction(value_at<std::uint64_t>(segment, 56), segment[97]);
  bound.period_error = fraction(value_at<std::uint64_t>(segment, 64), segment[98]);
  bound.bound_ns = value_at<std::int64_t>(segment, 72);
  bound.max_drift_ppb = value_at<std::uint32_t>(segment, 88);
  bound.status = value_at<std::int32_t>(segment, 92);
  return bound;
}

std::vector<std::uint8_t> contents(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::vector<std::uint8_t> bytes(kLayout3Bytes);
  file.read(reinterpret_cast<char*>(bytes.data()), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(std::max<std::streamsize>(file.gcount(), 0)));
  return bytes;
}

}  // namespace

Result<ClockBound> parse_clockbound(Bytes segment) {
  constexpr std::array<std::uint32_t, 2> kMagic{0x414D5A4E, 0x43420200};
  if (segment.size() < kHeaderBytes || value_at<std::uint32_t>(segment, 0) != kMagic[0] ||
      value_at<std::uint32_t>(segment, 4) != kMagic[1]) {
    return Error{"is no segment of ClockBound's"};
  }
  const auto version = value_at<std::uint16_t>(segment, 12);
  constexpr std::uint16_t kVersion2 = 2;
  // Since layout 3 the two bytes are the oldest and the newest layout whose readers can read it.
  const bool fits_layout_3 = version >> 8 <= 3 && 3 <= (version & 0xFF);
  const std::size_t wanted = version == kVersion2 ? kLayout2Bytes : kLayout3Bytes;
  if (version != kVersion2 && !fits_layout_3) {
    return Error{"has layout " + std::to_string(version & 0xFF) + "; 2 and 3 are understood"};
  }
  if (segment.size() < wanted) return Error{"is cut off"};
  ClockBound bound = version == kVersion2 ? read_layout_2(segment) : read_layout_3(segment);
  bound.generation = value_at<std::uint16_t>(segment, kGenerationAt);
  const bool possible = bound.as_of_ns >= 0 && bound.void_after_ns >= 0 && bound.bound_ns >= 0 &&
                        bound.bound_ns < 3600 * kSecond && bound.max_drift_ppb < 1'000'000'000;
  if (!possible || (bound.layout == 3 && !(bound.period_s > 1e-12 && bound.period_s < 1e-3))) {
    return Error{"has impossible values"};
  }
  return bound;
}

Result<Nanoseconds> judge_clockbound(const ClockBound& bound, Nanoseconds now_ns) {
  constexpr std::int32_t kSynchronized = 1;
  constexpr std::int32_t kDisrupted = 3;
  if (bound.status == kDisrupted) return Error{"ClockBound says that the clock was disrupted"};
  if (bound.status != kSynchronized) return Error{"ClockBound's clock is not synchronized"};
  // A daemon that dies leaves its status behind, and `void_after` is 1,000 s away. ClockBound
  // itself calls a bound of this age free running: its clients in version 2, its daemon in 3.
  const Nanoseconds stale_ns = (bound.layout == 2 ? 5 : 60) * kSecond;
  if (now_ns < bound.as_of_ns) return Error{"ClockBound's segment is of an earlier boot"};
  if (now_ns > bound.void_after_ns || now_ns - bound.as_of_ns >= stale_ns) {
    return Error{"ClockBound has not renewed its bound: does its daemon run?"};
  }
  const auto age_ns = static_cast<double>(now_ns - bound.as_of_ns);
  const double grown_ns = age_ns * (bound.max_drift_ppb * 1e-9 + bound.period_error);
  return bound.bound_ns + static_cast<Nanoseconds>(std::ceil(grown_ns));
}

ClockBoundSource::ClockBoundSource(std::unique_ptr<ClockSource> system, ClockBoundOptions options)
    : system_(std::move(system)),
      options_(std::move(options)),
      path_(options_.segment.empty() ? kNewerPlace : options_.segment) {}

// Comparing the generation before and after detects a torn read.
Result<ClockBound> ClockBoundSource::read() {
  constexpr int kAttempts = 8;
  if (options_.segment.empty()) {
    path_ = std::ifstream(kNewerPlace).good() ? kNewerPlace : kOlderPlace;
  }
  for (int i = 0; i < kAttempts; ++i) {
    const Result<ClockBound> first = parse_clockbound(contents(path_));
    if (!first.ok()) {
      const bool there = std::ifstream(path_).good();
      return Error{path_ + (there ? " " + first.error().message
                                  : " cannot be read: does the ClockBound daemon run?")};
    }
    Result<ClockBound> second = parse_clockbound(contents(path_));
    const std::uint16_t generation = first->generation;
    if (generation != 0 && generation % 2 == 0 && second.ok() && second->generation == generation) {
      return second;
    }
  }
  return Error{path_ + " is being written all the time, or was never finished"};
}

Result<ClockSample> ClockBoundSource::sample_by_tsc(const ClockBound& bound) const {
#if defined(__x86_64__)
  ClockSample sample;
  sample.ticks_before = sample.ticks_after = read_ticks();
  const auto ticks =
      static_cast<double>(static_cast<std::int64_t>(sample.ticks_after - bound.as_of_tsc));
  constexpr double kMost_s = 86'400.0;
  const double since_s = ticks * bound.period_s;
  if (!(since_s >= 0.0 && since_s < kMost_s)) return Error{"ClockBound counts another TSC"};
  const Nanoseconds utc_ns = bound.as_of_ns + std::llround(since_s * 1e9);
  const Result<Nanoseconds> error = judge_clockbound(bound, utc_ns);
  if (!error.ok()) return error.error();
  sample.tai_ns = utc_ns + options_.tai_offset_ns;
  sample.max_error_ns = error.value() + 1;
  return sample;
#else
  (void)bound;
  return Error{"ClockBound's layout 3 counts ticks that this node does not read: use layout 2 (" +
               std::string(kOlderPlace) + ")"};
#endif
}

Result<ClockSample> ClockBoundSource::sample() {
  const Result<ClockBound> bound = read();
  if (!bound.ok()) return bound.error();
  Result<ClockSample> sample =
      bound->layout == 3 ? sample_by_tsc(bound.value()) : system_->sample();
  if (!sample.ok()) return sample;
  if (bound->layout == 2) {
    // Read after the clock: a late reading widens the bound.
    const Result<Nanoseconds> error = judge_clockbound(bound.value(), monotonic_ns());
    if (!error.ok()) return error.error();
    sample->max_error_ns = error.value();
  }
  sample->synchronized = true;
  return sample;
}

ClockEvidence ClockBoundSource::evidence() const {
  ClockEvidence evidence;
  evidence.keeper = "ClockBound";
  evidence.stated = "the clock's error bound, by ClockBound";
  return evidence;
}

}  // namespace driftlock
