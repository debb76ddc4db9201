#include "src/predict/adaptive_liveness.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace driftlock {
namespace {

constexpr double kUsualGaps = 4096.0;
constexpr double kRecentGaps = 8.0;
constexpr double kErrorGaps = 256.0;
constexpr double kHeatGaps = 4.0;
constexpr double kPlanGain = 0.04;
constexpr double kEarliest = 0.3;  // of a period: earlier, and it is the one before that is late
constexpr float kRegular = 0.25F;  // mean error of a rule that is close
constexpr float kBetter = 0.85F;   // another rule than kUsual must be so much closer
constexpr std::uint8_t kMultiplesMax = 4;  // in a row: not losses, but another pace
constexpr double kLateMax = 2.0;           // periods: one long silence teaches no more
constexpr double kChanceSlope = 0.2;       // of lateness on heat: so much is no sign of runs
constexpr double kWiden = 4.0;             // times the lateness that is forecast
constexpr double kErrorFloor = 0.015;      // of a period: below, errors tell nothing
constexpr double kErrorOrdinary = 0.06;    // with the floor: at this the margin is as stated
constexpr double kYouth = 16.0;            // gaps: a mean of few is not relied on
constexpr double kLongGaps = 16.0;         // so many tell whether they end on a beat
constexpr float kOnTheBeat = 0.1F;         // of a period: long gaps that end so near one are losses
constexpr double kJitterFloor = 0.05;      // of a period
constexpr double kRest = 8.0;              // mean gaps: a longer one ends a burst
constexpr std::uint8_t kRestsKnown = 16;

double periods_in(double gap_ns, double period_ns) {
  return std::floor(gap_ns / period_ns + kEarliest);
}

// A mean over `horizon` samples, the plain one until they are reached.
template <typename T>
void follow(T& mean, double value, double horizon, std::uint32_t count) {
  mean += static_cast<T>((value - static_cast<double>(mean)) / std::min<double>(horizon, count));
}

}  // namespace

void AdaptiveLiveness::arrived(Nanoseconds now_ns) {
  if (last_ns_ != kNever && now_ns <= last_ns_) return;  // together with the one before
  const Nanoseconds before_ns = last_ns_;
  last_ns_ = now_ns;
  if (before_ns == kNever) return;
  const auto gap_ns = static_cast<double>(now_ns - before_ns);
  if (++gaps_ == 1) mean_ns_ = usual_ns_ = recent_ns_ = gap_ns;
  learn_lateness(gap_ns - expected_gap_ns());
  learn_long_gap(gap_ns);
  learn_rule(gap_ns);
  learn_periods(gap_ns);
}

double AdaptiveLiveness::period_ns() const {
  return rule_ == kMean ? mean_ns_ : rule_ == kRecent ? recent_ns_ : usual_ns_;
}

double AdaptiveLiveness::expected_gap_ns() const {
  if (rule_ == kMean) return usual_ns_;
  return period_ns() - (rule_ == kPlan ? behind_plan_ns_ : 0.0);
}

void AdaptiveLiveness::learn_rule(double gap_ns) {
  const double since_plan_ns = gap_ns + behind_plan_ns_;
  const double by_plan_ns = since_plan_ns - periods_in(since_plan_ns, usual_ns_) * usual_ns_;
  behind_plan_ns_ = (1.0 - std::max(kPlanGain, 1.0 / gaps_)) * by_plan_ns;
  if (periods_in(gap_ns, recent_ns_) > 1.0) return;
  const std::array<double, 3> off_ns{gap_ns - usual_ns_, gap_ns - recent_ns_,
                                     since_plan_ns - usual_ns_};
  for (std::size_t i = 0; i < errors_.size(); ++i) {
    follow(errors_[i], std::min(std::fabs(off_ns[i]) / recent_ns_, 1.0), kErrorGaps, gaps_);
  }
  rule_ = errors_[kPlan] < kBetter * errors_[kUsual] ? kPlan : kUsual;
  if (errors_[kRecent] < kBetter * errors_[rule_]) rule_ = kRecent;
  if (errors_[rule_] > kRegular) rule_ = kMean;
}

void AdaptiveLiveness::learn_periods(double gap_ns) {
  const double times = std::max(periods_in(gap_ns, rule_ == kMean ? recent_ns_ : period_ns()), 1.0);
  multiples_ = times > 1.0 ? static_cast<std::uint8_t>(multiples_ + 1) : std::uint8_t{0};
  if (multiples_ > kMultiplesMax) {
    recent_ns_ = gap_ns;
    multiples_ = 0;
    if (rule_ != kMean) rule_ = kRecent;
    errors_[kUsual] = errors_[kPlan] = 1.0F;
    return;
  }
  follow(mean_ns_, gap_ns, kUsualGaps, gaps_);
  follow(periods_a_gap_, times, kUsualGaps, gaps_);
  follow(usual_ns_, gap_ns / times, kUsualGaps, gaps_);
  follow(recent_ns_, gap_ns / times, kRecentGaps, gaps_);
}

void AdaptiveLiveness::learn_lateness(double late_ns) {
  const double late = std::clamp(late_ns / period_ns(), 0.0, kLateMax);
  const auto hotter = static_cast<double>(heat_ - mean_heat_);
  follow(covariance_, hotter * (late - static_cast<double>(mean_heat_)), kUsualGaps, gaps_);
  follow(heat_variance_, hotter * hotter, kUsualGaps, gaps_);
  follow(mean_heat_, late, kUsualGaps, gaps_);
  follow(heat_, late, kHeatGaps, gaps_);
}

void AdaptiveLiveness::learn_long_gap(double gap_ns) {
  const double late = (gap_ns - expected_gap_ns()) / period_ns();
  if (late > 0.5) {
    off_beat_ += static_cast<float>((std::fabs(late - std::round(late)) - off_beat_) / kLongGaps);
  }
  ++burst_;
  if (gap_ns < kRest * mean_ns_) return;
  // The first may have begun before its client was watched.
  if (rests_ > 0) shortest_burst_ = std::min(shortest_burst_, burst_);
  if (rests_ < kRestsKnown) ++rests_;
  burst_ = 0;
}

// Between two beats nothing is gained by waiting. The margin is rounded to one of them, up as often
// as keeps its mean.
double AdaptiveLiveness::on_a_beat(double margin_ns) const {
  const double jitter = 4.0 * static_cast<double>(errors_[rule_]) + kJitterFloor;
  const double beats = margin_ns / period_ns() - jitter;
  if (beats <= 0.0) return margin_ns;
  const double share = std::fmod(gaps_ * std::numbers::phi, 1.0);
  return (std::floor(beats + share) + jitter) * period_ns();
}

Nanoseconds AdaptiveLiveness::suspect_at(double rate) const {
  if (gaps_ < kYoungest) return kNever;
  const double slope = heat_variance_ > 0.0F ? covariance_ / heat_variance_ : 0.0F;
  const double forecast = std::clamp(slope - kChanceSlope, 0.0, 1.0) * static_cast<double>(heat_);
  const double mean_ns =
      rule_ == kMean ? mean_ns_ : period_ns() * static_cast<double>(periods_a_gap_);
  // A host that has been restless stays so for a while. The root tempers chance.
  const double unrest =
      rule_ == kMean
          ? 1.0
          : std::sqrt((kErrorFloor + static_cast<double>(errors_[rule_])) / kErrorOrdinary);
  double margin_ns = unrest * mean_ns * std::sqrt(1.0 / rate) / 16.0 * (1.0 + kYouth / gaps_) +
                     kWiden * forecast * period_ns();
  if (rule_ != kMean && off_beat_ < kOnTheBeat) margin_ns = on_a_beat(margin_ns);
  if (rule_ == kMean && rests_ == kRestsKnown && burst_ < shortest_burst_ / 2) {
    margin_ns = std::min(margin_ns, kRest * mean_ns_);
  }
  const double wait_ns = expected_gap_ns() + std::max(margin_ns, floor_ns_);
  return saturating_add(last_ns_, static_cast<Nanoseconds>(std::clamp(wait_ns, 0.0, 1e18)));
}

}  // namespace driftlock
