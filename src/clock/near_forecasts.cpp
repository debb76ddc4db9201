#include "src/clock/near_forecasts.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr double kNearMemory = 4096.0;  // readings
constexpr double kNearEvidence = 64.0;  // readings before a line may be used
// A line wins if its squared errors are below this share of the filters'. Longer distances need a
// wider margin against chance.
constexpr std::array<double, NearForecasts::kDistances> kClearly{0.97, 0.9, 0.8, 0.7, 0.7};
constexpr double kNearBoundSquared = 20.25;  // of the statistical bound, in sigmas

// Estimates the next squared error from the largest so far. If that is far beyond a Gaussian's,
// errors come in bursts and the next may be twice as large. Beyond the scored distance the error
// grows at most linearly.
double least_of(double largest, double mean, double further) {
  constexpr double kBurst = 30.0;
  const double another = largest > kBurst * mean ? 4.0 * further * further : 1.5;
  return another * largest / kNearBoundSquared;
}

}  // namespace

NearForecasts::NearForecasts(double interval_s) : interval_s_(interval_s) {}

void NearForecasts::start(double now_s, double offset_ns) {
  size_ = 1;
  newest_ = 0;
  ring_[0] = {};
  ring_[0].time_s = now_s;
  ring_[0].offsets.fill(offset_ns);
}

void NearForecasts::score(double now_s, double offset_ns) {
  constexpr double kDiscount = 1.0 - 1.0 / kNearMemory;
  if (!running_) before_run_ = scores_;
  for (std::size_t d = 0; d < kDistances; ++d) {
    const std::size_t back = samples(d) - 1;
    if (back + 1 >= size_) return;  // the first reading has no slope
    const Issued& issued = ring_[(newest_ + kRing - back) % kRing];
    const double elapsed_s = now_s - issued.time_s;
    // Skip a forecast that a gap in the readings has made too old for this distance.
    if (elapsed_s > 1.5 * interval_s_ * static_cast<double>(samples(d))) continue;
    Score& score = scores_[d];
    const ForecastMean& foreseen = issued.filters[d];
    const double filters =
        offset_ns - (foreseen[0] + elapsed_s * (foreseen[1] + elapsed_s * foreseen[2]));
    score.count = score.count * kDiscount + 1.0;
    score.filters = score.filters * kDiscount + filters * filters;
    score.latest_of_filters = filters * filters;
    for (std::size_t i = 0; i < kLines; ++i) {
      const double error = offset_ns - (issued.offsets[i] + elapsed_s * issued.slopes[i]);
      score.lines[i] = score.lines[i] * kDiscount + error * error;
      score.largest[i] = std::max(score.largest[i] * kDiscount, error * error);
    }
  }
}

void NearForecasts::add(double now_s, double offset_ns, const Filters& filters) {
  const Issued& before = ring_[newest_];
  const double span_s = now_s - before.time_s;
  if (span_s <= 0.0) return;
  Issued next{now_s, {}, before.slopes, filters};
  for (std::size_t i = 0; i < kLines; ++i) {
    const double foreseen = before.offsets[i] + span_s * before.slopes[i];
    const double surprise = offset_ns - foreseen;
    next.offsets[i] = foreseen + kGains[i].offset * surprise;
    next.slopes[i] += (size_ == 1 ? 1.0 : kGains[i].slope) * surprise / span_s;
  }
  next.slopes[kLines - 1] = before.slopes[kServo];
  newest_ = (newest_ + 1) % kRing;
  ring_[newest_] = next;
  size_ = std::min(size_ + 1, kRing);
}

void NearForecasts::judged(bool suspicious) {
  running_ = suspicious;
  if (suspicious) return;
  for (Score& score : scores_) {
    if (score.count < kNearEvidence)
      continue;  // the first forecasts are guesses, and published as such
    score.largest_of_filters =
        std::max(score.largest_of_filters * (1.0 - 1.0 / kNearMemory), score.latest_of_filters);
    score.latest_of_filters = 0.0;
  }
}

void NearForecasts::jumped(double since_s, double step_ns) {
  scores_ = before_run_;
  for (Issued& issued : ring_) {
    if (issued.time_s < since_s) {
      for (double& offset : issued.offsets) offset += step_ns;
    }
    for (ForecastMean& mean : issued.filters) mean[0] += step_ns;
  }
}

NearForecasts::Choice NearForecasts::choose(double now_s, double ahead_s) const {
  constexpr double kNearest = 1.415;
  const Issued& latest = ring_[newest_];
  const double age_s = now_s - latest.time_s;
  std::size_t d = 0;
  while (d < kDistances &&
         interval_s_ * static_cast<double>(samples(d)) * kNearest < age_s + ahead_s) {
    ++d;
  }
  if (d == kDistances || scores_[d].count < kNearEvidence) return {};
  const double further =
      std::max((age_s + ahead_s) / (interval_s_ * static_cast<double>(samples(d))), 1.0);
  const Score& score = scores_[d];
  const auto least = std::min_element(score.lines.begin(), score.lines.end());
  if (*least >= kClearly[d] * score.filters) {
    return {std::nullopt, least_of(score.largest_of_filters, score.filters / score.count, further)};
  }
  const auto i = static_cast<std::size_t>(least - score.lines.begin());
  return {ForecastMean{latest.offsets[i] + age_s * latest.slopes[i], latest.slopes[i], 0.0},
          least_of(score.largest[i], *least / score.count, further)};
}

}  // namespace driftlock
