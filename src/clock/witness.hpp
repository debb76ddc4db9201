// Checks a reading against a second source, the witness. Pure. Invariant: if their bounds are
// disjoint, either may be wrong, so the widened error covers both.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "src/clock/source.hpp"

namespace driftlock {

struct WitnessVerdict {
  Nanoseconds difference_ns = 0;     // of the reading from the witness's
  Nanoseconds apart_ns = 0;          // between the two bounds; 0 = they overlap
  Nanoseconds error_ns = 0;          // of the reading: its own, or wide enough to hold both
  Nanoseconds witness_error_ns = 0;  // at the time of the reading
};

// `tolerance`: how far the local oscillator may be from nominal, between the two readings.
[[nodiscard]] inline WitnessVerdict compare_with_witness(const ClockSample& sample,
                                                         const ClockSample& witness,
                                                         double ns_per_tick,
                                                         double tolerance = 500e-6) {
  const auto half_ns = [&](const ClockSample& each) {
    return 0.5 * static_cast<double>(each.ticks_after - each.ticks_before + 1) * ns_per_tick;
  };
  const auto middle = [](const ClockSample& each) {
    return each.ticks_before + (each.ticks_after - each.ticks_before) / 2;
  };
  const double between_ns =
      static_cast<double>(static_cast<std::int64_t>(middle(sample) - middle(witness))) *
      ns_per_tick;
  const double doubt_ns =
      half_ns(sample) + half_ns(witness) + std::fabs(between_ns) * tolerance + 2.0;
  WitnessVerdict verdict;
  verdict.difference_ns = saturating_add(sample.tai_ns, -witness.tai_ns) - std::llround(between_ns);
  verdict.error_ns = sample.max_error_ns;
  verdict.witness_error_ns = saturating_add(witness.max_error_ns, std::llround(doubt_ns));
  const Nanoseconds reach = saturating_add(sample.max_error_ns, verdict.witness_error_ns);
  const Nanoseconds distance = std::abs(verdict.difference_ns);
  if (distance <= reach) return verdict;
  verdict.apart_ns = distance - reach;
  verdict.error_ns = saturating_add(distance, verdict.witness_error_ns);
  return verdict;
}

}  // namespace driftlock
