#include "src/predict/features.hpp"

#include <algorithm>
#include <cmath>

#include "src/predict/profile.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kYoungest = 8;  // samples before one is judged
constexpr float kUsualSamples = 128.0F;
constexpr float kSlowerWithEvidence = 4.0F;
constexpr float kRecentSamples = 3.0F;
constexpr float kAllowance = 2.0F;
constexpr float kStepMax = 6.0F;
constexpr float kEvidenceMax = 40.0F;  // so that it is gone soon after its cause

struct Scale {
  const char* name;
  float deviation_min;  // a client as regular as a clock may still vary by so much
  float value_min;      // below it, differences mean nothing
};
constexpr float kMillisecondOctaves = 19.93F;
constexpr std::array<Scale, kFeatures> kScales{{
    {"silence", 1.0F, 0.0F},
    {"pauses", 0.5F, kMillisecondOctaves + 5.0F},
    {"hold", 0.5F, kMillisecondOctaves + 3.0F},
    {"pace", 1.5F, 0.0F},
    {"repeats", 0.14F, 0.0F},
    {"probe_latency", 0.75F, kMillisecondOctaves + 2.0F},
    {"probe_unanswered", 0.08F, 0.0F},
}};

float share(std::uint32_t part, std::uint32_t whole) {
  return std::min(static_cast<float>(part) / static_cast<float>(whole), 1.0F);
}

}  // namespace

const char* to_string(Feature feature) {
  return kScales[static_cast<std::size_t>(feature)].name;
}

bool is_silent(const ClientSample& sample) {
  constexpr std::uint32_t kUnansweredUs = 1'000'000;
  if (sample.conduct.never_renews != 0 || sample.term_ms == 0) return false;
  if (sample.conduct.revoked > 0) return true;
  if (sample.conduct.unanswered == 2 && sample.conduct.slowest_answer_us >= kUnansweredUs)
    return true;
  return sample.silent_ms > sample.term_ms / 2;
}

bool ClientTrends::warming() const {
  return of(Feature::kPauses).samples < kYoungest;
}

void ClientTrends::add(const ClientSample& sample) {
  const Nanoseconds at_ns = sample.at_ns;
  add(Feature::kPace, std::log2(1.0F + static_cast<float>(sample.operations)), at_ns);
  if (sample.hold > 0.0F) add(Feature::kHold, sample.hold, at_ns);
  if (sample.probe_replies > 0) add(Feature::kProbeLatency, sample.probe_latency, at_ns);
  if (sample.probe_requests > 0) {
    add(Feature::kProbeUnanswered, 1.0F - share(sample.probe_replies, sample.probe_requests),
        at_ns);
  }
  if (sample.datagrams == 0 || sample.operations == 0) return;
  const std::uint32_t pause_us = std::max(sample.late_us, sample.conduct.slowest_answer_us);
  add(Feature::kPauses, rough_log2(pause_us * kMicrosecond), at_ns);
  add(Feature::kRepeats, share(sample.repeats, sample.operations), at_ns);
}

void ClientTrends::add(Feature feature, float value, Nanoseconds at_ns) {
  const Scale& scale = kScales[static_cast<std::size_t>(feature)];
  Trend& trend = trends_[static_cast<std::size_t>(feature)];
  value = std::max(value, scale.value_min);
  if (++trend.samples == 1) trend.usual = trend.recent = value;
  const float error = value - trend.usual;
  float horizon = std::min(static_cast<float>(trend.samples), kUsualSamples);
  if (trend.samples > kYoungest) {
    if (trend.evidence == 0.0F) trend.since_ns = at_ns;
    const float step = std::min(error / std::max(trend.deviation, scale.deviation_min), kStepMax);
    trend.evidence = std::clamp(trend.evidence + step - kAllowance, 0.0F, kEvidenceMax);
    if (trend.evidence > 0.0F) horizon *= kSlowerWithEvidence;
  }
  trend.recent += (value - trend.recent) / kRecentSamples;
  trend.usual += error / horizon;
  trend.deviation += (std::fabs(error) - trend.deviation) / horizon;
}

}  // namespace driftlock
