#include "src/predict/traits.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace driftlock {
namespace {

constexpr std::uint8_t kLevelSamples = 8;
constexpr float kRateSamples = 20.0F;
constexpr float kGrowthSamples = 60.0F;

struct TraitScale {
  double floor;  // added before the logarithm: differences below it mean nothing
  float spread;
};
constexpr std::array<TraitScale, kTraits> kTraitScales{{
    {4e6, 0.1F},    // memory
    {0.0, 0.04F},   // its growth
    {16.0, 0.1F},   // descriptors
    {0.0, 0.04F},   // their growth
    {4.0, 0.1F},    // threads
    {200.0, 0.4F},  // faults
    {0.01, 0.25F},  // processor
    {1e6, 0.25F},   // processor for each operation
    {0.05, 0.3F},   // stall
    {4e6, 0.3F},    // hold
    {1.0, 0.3F},    // pace
    {2e7, 0.4F},    // pauses
    {2e6, 0.4F},    // latency
}};

constexpr std::size_t index_of(Trait trait) {
  return static_cast<std::size_t>(trait);
}

float smooth(float& mean, double value) {
  return mean += (static_cast<float>(value) - mean) / kRateSamples;
}

// A total falls if one of the processes ends.
double rise_of(std::uint32_t& before, std::uint32_t now) {
  return std::max(static_cast<std::int32_t>(now - std::exchange(before, now)), 0);
}

}  // namespace

float natural_spread(Trait trait) {
  return kTraitScales[index_of(trait)].spread;
}

double in_units(Trait trait, float value) {
  const bool is_growth = trait == Trait::kMemoryGrowth || trait == Trait::kDescriptorGrowth;
  if (is_growth) return std::exp2(value) - 1.0;
  return std::max(std::exp2(value) - kTraitScales[index_of(trait)].floor, 0.0);
}

void RunTraits::add(const ClientSample& sample) {
  add(Trait::kPace, smooth(operations_, sample.operations));
  add(Trait::kPauses,
      smooth(late_ns_, 1e3 * std::max(sample.late_us, sample.conduct.slowest_answer_us)));
  if (sample.hold > 0.0F) add(Trait::kHold, std::exp2(sample.hold));
  if (sample.probe_replies > 0) add(Trait::kLatency, std::exp2(sample.probe_latency));
  if (sample.run.usage.kernel.age() > age_s_) add_usage(sample);
}

void RunTraits::add_usage(const ClientSample& sample) {
  const ProcessUsage& usage = sample.run.usage.kernel;
  const HostSigns& host = sample.host;
  add(Trait::kMemory, usage.resident_bytes);
  add_growth(Trait::kMemoryGrowth, Trait::kMemory, memory_mean_);
  if (usage[Resource::kDescriptors].used > 0.0F) {
    add(Trait::kDescriptors, usage[Resource::kDescriptors].used);
    add_growth(Trait::kDescriptorGrowth, Trait::kDescriptors, descriptors_mean_);
  }
  add(Trait::kThreads, usage.threads);
  add(Trait::kStall,
      std::max({host.throttled, host.memory_stall, host.io_stall, host.processor_stall}) /
          double{HostSigns::kWhole});
  const double before_s = std::exchange(age_s_, usage.age());
  const double faults = rise_of(faults_total_, usage.faults);
  const double processor_s = rise_of(processor_total_ms_, usage.processor_ms) / 1e3;
  if (before_s == 0.0) return;
  add(Trait::kFaults, smooth(faults_, faults / (age_s_ - before_s)));
  add(Trait::kProcessor, smooth(processor_, processor_s / (age_s_ - before_s)));
  if (operations_ >= 1.0F) add(Trait::kProcessorPerOperation, 1e9 * processor_ / operations_);
}

void RunTraits::add(Trait trait, double amount) {
  const std::size_t i = index_of(trait);
  const auto value = static_cast<float>(std::log2(amount + kTraitScales[i].floor));
  if (!std::isfinite(value)) return;
  samples_[i] = std::min<std::uint8_t>(samples_[i] + 1, kLevelSamples);
  values_[i] = samples_[i] == 1 ? value : std::lerp(values_[i], value, 1.0F / samples_[i]);
}

void RunTraits::add_growth(Trait growth, Trait level, float& mean) {
  const float value = values_[index_of(level)];
  const bool is_young = samples_[index_of(level)] < kLevelSamples;
  mean = is_young ? value : std::lerp(mean, value, 1.0F / kGrowthSamples);
  values_[index_of(growth)] = value - mean;
}

}  // namespace driftlock
