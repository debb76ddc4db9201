// RunTraits: the raw features by which a run is compared with other runs of its program. Pure.
//
// Each trait is a base-2 logarithm, so that equal differences mean equal ratios, and is smoothed
// over about twenty samples. A growth is how far the trait lies above its own mean of a minute.
#pragma once

#include <array>
#include <cstdint>
#include <limits>

#include "src/predict/sample.hpp"

namespace driftlock {

enum class Trait : std::uint8_t {
  kMemory,
  kMemoryGrowth,
  kDescriptors,
  kDescriptorGrowth,
  kThreads,
  kFaults,
  kProcessor,
  kProcessorPerOperation,
  kStall,
  kHold,
  kPace,
  kPauses,
  kLatency,
};
inline constexpr std::size_t kTraits = 13;
using Traits = std::array<float, kTraits>;  // NaN: not known

// The difference that equal replicas may show.
[[nodiscard]] float natural_spread(Trait trait);
// The value in its own unit: bytes, a count, a count per second, a share or nanoseconds. A growth
// is the share that is added in a minute.
[[nodiscard]] double in_units(Trait trait, float value);

class RunTraits {
 public:
  RunTraits() { values_.fill(std::numeric_limits<float>::quiet_NaN()); }
  void add(const ClientSample& sample);
  [[nodiscard]] const Traits& values() const { return values_; }

 private:
  void add_usage(const ClientSample& sample);
  void add(Trait trait, double amount);
  void add_growth(Trait growth, Trait level, float& mean);

  Traits values_;
  std::array<std::uint8_t, kTraits> samples_{};  // up to the length of the smoothing
  float memory_mean_ = 0.0F;
  float descriptors_mean_ = 0.0F;
  // Rates are smoothed before their logarithm is taken: many single samples are 0.
  float faults_ = 0.0F;
  float processor_ = 0.0F;
  float operations_ = 0.0F;
  float late_ns_ = 0.0F;
  double age_s_ = 0.0;
  std::uint32_t faults_total_ = 0;
  std::uint32_t processor_total_ms_ = 0;
};

}  // namespace driftlock
