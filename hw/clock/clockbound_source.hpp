// ClockBoundSource: the time and the bound that Amazon's ClockBound daemon publishes in shared
// memory (its docs/protocol.md), layout 2 (ClockBound 2, shm0) or 3 (ClockBound 3, shm1). Owned by
// the clock thread. Invariant: the segment is only read; a torn, void or disrupted one gives no
// sample.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "src/clock/source.hpp"

namespace driftlock {

// What a segment says, whichever its layout. Times in ns; those of layout 2 are CLOCK_MONOTONIC's.
struct ClockBound {
  int layout = 0;                // 2: bounds the system clock; 3: has a time of its own, by the TSC
  std::uint16_t generation = 0;  // odd: being written
  Nanoseconds as_of_ns = 0;
  Nanoseconds void_after_ns = 0;
  Nanoseconds bound_ns = 0;
  std::uint32_t max_drift_ppb = 0;
  std::int32_t status = 0;  // 0 unknown, 1 synchronized, 2 free running, 3 disrupted
  std::uint64_t as_of_tsc = 0;
  double period_s = 0.0;  // the TSC's period, and its relative error
  double period_error = 0.0;
};

// An Error if it is no such segment, or of another layout.
[[nodiscard]] Result<ClockBound> parse_clockbound(std::span<const std::uint8_t> segment);

// The clock's error at `now_ns`, on the segment's own timescale; an Error if it promises nothing.
[[nodiscard]] Result<Nanoseconds> judge_clockbound(const ClockBound& bound, Nanoseconds now_ns);

struct ClockBoundOptions {
  std::string segment;  // empty: the daemon's own places, the newer layout first
  Nanoseconds tai_offset_ns = 37 * kSecond;
};

class ClockBoundSource final : public ClockSource {
 public:
  // `system` reads the system clock, which layout 2 bounds.
  ClockBoundSource(std::unique_ptr<ClockSource> system, ClockBoundOptions options);

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override { return "clockbound:" + path_; }
  [[nodiscard]] ClockEvidence evidence() const override;

 private:
  [[nodiscard]] Result<ClockBound> read();
  [[nodiscard]] Result<ClockSample> sample_by_tsc(const ClockBound& bound) const;

  std::unique_ptr<ClockSource> system_;
  ClockBoundOptions options_;
  std::string path_;
};

}  // namespace driftlock
