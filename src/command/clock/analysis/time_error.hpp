// Time error as ITU-T G.8273.2 divides it, and the limits of G.8262, G.8272 and G.8273.2. Pure.
// Invariant: a limit is not judged if the record is too short or too sparse for it.
#pragma once

#include <span>

#include "src/command/clock/read/clock_record.hpp"

namespace driftlock::cli {

// ns; kMissing if the record cannot tell.
struct TimeError {
  double max_abs = kMissing;
  double constant = kMissing;        // cTE: the mean of all
  double worst_constant = kMissing;  // largest |mean| over 1000 s
  double dynamic = kMissing;         // dTE, peak to peak
  double deviation = kMissing;
  // Behind first-order filters of 0.1 Hz, which need a value each second.
  double max_abs_low = kMissing;
  double dynamic_high = kMissing;  // peak to peak within 1000 s
  // Wander at octaves and at 1000 s.
  std::vector<Deviations> wander;
  std::vector<Deviations> wander_low;
  double span_s = 0.0;  // of the longest stretch
};
[[nodiscard]] TimeError measure_time_error(const ClockRecord& record);

// A limit of base + factor * tau^power ns, from the piece before up to `until_s`.
struct MaskPiece {
  double until_s;
  double base;
  double factor = 0.0;
  double power = 1.0;

  bool operator==(const MaskPiece&) const = default;
};
using MaskCurve = std::vector<MaskPiece>;
inline constexpr double kMaskFrom_s = 0.1;
// kMissing outside the curve.
[[nodiscard]] double limit_at(const MaskCurve& curve, double tau_s);

struct Mask {
  const char* name;
  const char* source;
  MaskCurve mtie;
  MaskCurve tdev;
  bool low_pass = false;  // the curves are for wander_low
  double max_abs = kMissing;
  double constant = kMissing;
  double dynamic_high = kMissing;
  double max_abs_low = kMissing;
};
[[nodiscard]] std::span<const Mask> itu_masks();

struct MaskResult {
  const Mask* mask = nullptr;
  double worst_share = kMissing;  // of a limit; above 1 it is exceeded
  std::string worst;              // that figure and its limit
  bool complete = true;           // every limit could be checked, the curves up to 1000 s

  // "exceeded", "within", "within, in part" or "not judged"
  [[nodiscard]] const char* outcome() const;
};
[[nodiscard]] MaskResult check_mask(const Mask& mask, const TimeError& error);

}  // namespace driftlock::cli
