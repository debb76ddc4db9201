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
    {"memory", 1.0F, 0.0F},
    {"throttled", 1.0F, 0.0F},
    {"pressure", 0.1F, 0.1F},
    {"run_queue", 0.5F, kMillisecondOctaves + 7.0F},
    {"stopped", 1.0F, 0.0F},
    {"host_memory", 1.0F, 0.0F},
    {"address_space", 1.0F, 0.0F},
    {"descriptors", 1.0F, 0.0F},
    {"threads", 1.0F, 0.0F},
    {"disk", 1.0F, 0.0F},
    {"reported", 1.0F, 0.0F},
    {"progress", 1.0F, 0.0F},
    {"peers", 1.0F, 0.0F},
    {"mix", 1.0F, 0.0F},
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

void ClientTrends::add(const ClientSample& sample, float common_latency) {
  const Nanoseconds at_ns = sample.at_ns;
  add_host(sample);
  add(Feature::kPace, std::log2(1.0F + static_cast<float>(sample.operations)), at_ns);
  if (sample.hold > 0.0F) add(Feature::kHold, sample.hold, at_ns);
  if (sample.probe_replies > 0) {
    const Trend& own = of(Feature::kProbeLatency);
    const bool is_common =
        own.samples >= kYoungest && sample.probe_latency <= common_latency + 1.0F;
    add(Feature::kProbeLatency,
        is_common ? std::min(sample.probe_latency, own.usual) : sample.probe_latency, at_ns);
  }
  if (sample.probe_requests > 0) {
    add(Feature::kProbeUnanswered, 1.0F - share(sample.probe_replies, sample.probe_requests),
        at_ns);
  }
  if (sample.datagrams == 0 || sample.operations == 0) return;
  const std::uint32_t pause_us = std::max(sample.late_us, sample.conduct.slowest_answer_us);
  add(Feature::kPauses, rough_log2(pause_us * kMicrosecond), at_ns);
  add(Feature::kRepeats, share(sample.repeats, sample.operations), at_ns);
}

void ClientTrends::add_host(const ClientSample& sample) {
  constexpr Nanoseconds kAgentGoneNs = 5 * kSecond;
  const Nanoseconds at_ns = sample.at_ns;
  if (sample.host.state == HostSigns::kUnknown) {
    if (host_.state == HostSigns::kUnknown || at_ns - host_ns_ < kAgentGoneNs) return;
    std::fill(&trend_of(Feature::kMemory), trends_.data() + trends_.size(), Trend{});
    host_ = {};
    return;
  }
  host_ = sample.host;
  host_ns_ = at_ns;
  add_throttling(at_ns);
  add(Feature::kPressure, share(host_.memory_stall, HostSigns::kWhole), at_ns);
  // A thread that has used up its quota waits in the run queue, too.
  add(Feature::kRunQueue,
      host_.throttled > 0 ? 0.0F : rough_log2(host_.run_queue_ms * kMillisecond), at_ns);
  Trend& stopped = trend_of(Feature::kStopped);
  if (stopped.evidence == 0.0F) stopped.since_ns = at_ns;
  const float step = host_.state == HostSigns::kRuns ? -kAllowance : kStepMax;
  stopped.evidence = std::clamp(stopped.evidence + step, 0.0F, kEvidenceMax);
}

// A busy program is throttled under any quota, and so would its successor be. So throttling is
// evidence only after the quota was cut. It fades slowly: a client that sleeps is not throttled.
void ClientTrends::add_throttling(Nanoseconds at_ns) {
  constexpr float kFadingPerReport = 0.25F;
  Trend& trend = trend_of(Feature::kThrottled);
  const float quota = host_.processor_limit == 0 ? HostSigns::kWhole : host_.processor_limit;
  // A process may be moved into its control group just after its start.
  const bool is_young = ++trend.samples <= kYoungest;
  former_quota_ = is_young ? quota : std::max(quota, former_quota_ * (1.0F - 1.0F / kUsualSamples));
  if (trend.evidence == 0.0F) trend.since_ns = at_ns;
  float step = -kAllowance;
  if (is_quota_cut()) step = host_.throttled > 0 ? 2.0F * kStepMax : -kFadingPerReport;
  trend.evidence = std::clamp(trend.evidence + step, 0.0F, kEvidenceMax);
}

bool ClientTrends::is_quota_cut() const {
  return host_.processor_limit != 0 &&
         3.0F * static_cast<float>(host_.processor_limit) <= former_quota_;
}

bool ClientTrends::has_lost_quota() const {
  constexpr std::uint16_t kStarved = HostSigns::kWhole / 25;
  return is_quota_cut() && host_.processor_limit <= kStarved;
}

std::optional<Feature> ClientTrends::starvation() const {
  constexpr std::uint16_t kRunQueueMs = 1000;
  const auto lasts = [this](Feature feature) { return of(feature).evidence > 3.0F * kStepMax; };
  if (lasts(Feature::kThrottled) && has_lost_quota()) return Feature::kThrottled;
  if (lasts(Feature::kPressure) && host_.memory_stall >= HostSigns::kWhole / 2)
    return Feature::kPressure;
  if (lasts(Feature::kRunQueue) && host_.run_queue_ms >= kRunQueueMs) return Feature::kRunQueue;
  return std::nullopt;
}

void ClientTrends::add(Feature feature, float value, Nanoseconds at_ns) {
  const Scale& scale = kScales[static_cast<std::size_t>(feature)];
  Trend& trend = trend_of(feature);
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
