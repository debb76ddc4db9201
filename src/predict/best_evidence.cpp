#include "src/predict/best_evidence.hpp"

#include <algorithm>
#include <utility>

namespace driftlock {
namespace {

// Evidence that makes a false alarm e times rarer, as measured on recordings of healthy clients.
constexpr float kEvidencePerNat = 1.5F;

constexpr FeatureSet set_of(auto... features) {
  return {((1ULL << static_cast<unsigned>(features)) | ...)};
}
constexpr FeatureSet kWorkloadFeatures = set_of(Feature::kHold, Feature::kPace);
constexpr FeatureSet kHostFeatures =
    set_of(Feature::kThrottled, Feature::kPressure, Feature::kRunQueue, Feature::kStopped);

}  // namespace

void sum_trends(const ClientTrends& trends, const FeatureSet& features, ClientScore& score) {
  float evidence = 0.0F;
  score.trend = {};
  for (std::size_t i = 1; i < kTrendFeatures; ++i) {
    const Trend& trend = trends.of(static_cast<Feature>(i));
    if (!features[i]) continue;
    evidence += trend.evidence;
    if (trend.evidence <= score.trend.evidence) continue;
    score.cause = static_cast<Feature>(i);
    score.trend = trend;
  }
  score.strangeness = evidence / kEvidencePerNat;
}

std::optional<WorkloadChange> BestEvidence::find_change(const ClientTrends& trends,
                                                        const FeatureSet& features,
                                                        float threshold) const {
  const bool sees_mix = (features & set_of(Feature::kMix)).any();
  if (sees_mix && mix_.has_stopped()) return WorkloadChange{.has_stopped = true};
  ClientScore sum;
  sum_trends(trends, features & kWorkloadFeatures, sum);
  if (is_alarming(sum.strangeness, threshold, had_changed_))
    return WorkloadChange{.cause = sum.cause, .trend = sum.trend};
  return sees_mix && mix_.has_changed() ? std::optional(WorkloadChange{}) : std::nullopt;
}

// One large allocation is no leak. A leak rises again and again, at any pace.
bool BestEvidence::grows_steadily(const ClientSample& sample) {
  constexpr float kRise = 1.03F;
  constexpr int kRisesMin = 5;
  constexpr Nanoseconds kApartNs = 15 * kSecond;
  const ProcessUsage& usage = sample.run.usage.kernel;
  const std::array uses{usage.resident_bytes, usage[Resource::kDescriptors].used,
                        static_cast<float>(usage.threads)};
  const auto is_level = [](float use, float peak) { return use <= kRise * peak; };
  if (sample.at_ns - rose_ns_ >= kApartNs && !std::ranges::equal(uses, peaks_, is_level)) {
    std::ranges::transform(uses, peaks_, peaks_.begin(), std::ranges::max);
    pause_ns_ = sample.at_ns - std::exchange(rose_ns_, sample.at_ns);
    rises_ = std::min(rises_ + 1, kRisesMin);
  }
  return rises_ == kRisesMin && (sample.at_ns - rose_ns_) / 3 < pause_ns_;
}

void BestEvidence::decide(const ClientSample& sample, const ClientTrends& trends,
                          const FeatureSet& features, float threshold, ClientScore& score) {
  mix_.add(sample);
  score.workload = find_change(trends, features, threshold);
  had_changed_ = score.workload.has_value();
  const bool is_like_peers = score.opinions.back() && !score.difference;
  sum_trends(trends, features & (is_like_peers ? kHostFeatures : ~kWorkloadFeatures), score);
  if (!score.difference || !score.difference->is_too_large || score.workload) {
    peaks_ = {};
    rises_ = 0;
    return;
  }
  if (!grows_steadily(sample)) return;
  score.strangeness = std::max(score.strangeness, threshold);
  score.cause = Feature::kPeers;
  score.trend = {.since_ns = score.differs_ns};
}

}  // namespace driftlock
