// The evaluation of a probe's readings; needs no libbpf.
#include <algorithm>
#include <cmath>

#include "bpf/probe.hpp"

namespace driftlock {

const char* to_string(ProbeHook hook) {
  switch (hook) {
    case ProbeHook::kTc:
      return "tc";
    case ProbeHook::kXdp:
      return "xdp";
    case ProbeHook::kSteer:
      return "steer";
  }
  return "unknown";
}

double ProbeHistogram::quantile_ns(double quantile) const {
  if (count == 0) return 0.0;
  const double rank = quantile * static_cast<double>(count);
  double below = 0.0;
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    const double inside = buckets[i];
    if (inside == 0.0 || below + inside < rank) {
      below += inside;
      continue;
    }
    const auto power = static_cast<int>(i / PROBE_SUB_BUCKETS) + PROBE_FIRST_POWER;
    const double width = static_cast<double>(std::uint64_t{1} << (power - PROBE_SUB_BITS));
    const double lower = static_cast<double>(std::uint64_t{1} << power) +
                         static_cast<double>(i % PROBE_SUB_BUCKETS) * width;
    return lower + width * (rank - below) / inside;
  }
  return static_cast<double>(std::uint64_t{1} << (PROBE_FIRST_POWER + PROBE_POWERS));
}

void ProbeHistogram::add(const ProbeHistogram& other) {
  count += other.count;
  sum_ns += other.sum_ns;
  for (std::size_t i = 0; i < buckets.size(); ++i) buckets[i] += other.buckets[i];
}

ProbeCounts ProbeCounts::since(const ProbeCounts& before) const {
  return {requests - before.requests,   repeats - before.repeats, replies - before.replies,
          unmatched - before.unmatched, errors - before.errors,   pushes - before.pushes};
}

}  // namespace driftlock
