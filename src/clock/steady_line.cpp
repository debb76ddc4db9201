#include "src/clock/steady_line.hpp"

#include "src/clock/arrays.hpp"

namespace driftlock {

void SteadyLine::add(double now_s, double offset_ns) {
  constexpr std::size_t kYoung = 1024;  // readings; from then on the scoreboard decides
  constexpr Eigen::Index kParts = 16;
  constexpr double kLeastRatio = 0.7;
  swing_s_.reset();
  if (times_s_.size() == kYoung) return;
  times_s_.push_back(now_s);
  offsets_ns_.push_back(offset_ns);
  const Eigen::Index part = std::ssize(times_s_) / kParts;
  if (part < 2) return;
  const auto times = as_array(times_s_);
  const auto offsets = as_array(offsets_ns_);
  const Eigen::ArrayXd t = times - times.mean();
  slope_ = (t * (offsets - offsets.mean())).sum() / t.square().sum();
  offset_ns_ = offsets.mean() - slope_ * times.mean();
  const Eigen::ArrayXd residuals = offsets - (offset_ns_ + slope_ * times);
  // Von Neumann's ratio of the parts' means is 2 for short swings, and small for wander or a
  // step.
  using Parts = Eigen::Array<double, kParts, 1>;
  const Parts means =
      Eigen::ArrayXXd::Map(residuals.tail(part * kParts).data(), part, kParts).colwise().mean();
  const double moves = (means.tail<kParts - 1>() - means.head<kParts - 1>()).square().mean();
  const double ratio = moves / means.square().mean();
  // A changing rate leaves a parabola, and a fresh step leaves the latest readings far out.
  Parts parabola = Parts::LinSpaced(-1.0, 1.0).square();
  parabola -= parabola.mean();
  const bool bends =
      std::fabs(parabola.matrix().normalized().dot(means.matrix().normalized())) > 0.6;
  const bool left = residuals.tail<8>().square().minCoeff() > 6.0 * residuals.square().mean();
  if (ratio > kLeastRatio && !bends && !left)
    swing_s_ = (now_s - times(0)) / (kParts * ratio * ratio);
}

std::optional<ForecastMean> SteadyLine::mean(double now_s, double ahead_s) const {
  if (!swing_s_ || now_s + ahead_s < times_s_.back() + *swing_s_) return std::nullopt;
  return ForecastMean{offset_ns_ + slope_ * now_s, slope_, 0.0};
}

}  // namespace driftlock
