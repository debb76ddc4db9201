#include "src/clock/pull_in.hpp"

#include <Eigen/Core>

namespace driftlock {

bool PullIn::add(const Reading& reading) {
  constexpr std::size_t kFewestReadings = 24;
  constexpr std::size_t kCheckEvery = 8;
  if (seen_ == kWatched) return false;
  readings_.push_back(reading);
  if (++seen_ % kCheckEvery != 0 || readings_.size() < kFewestReadings) return false;
  const auto count = static_cast<std::ptrdiff_t>(unsettled());
  readings_.erase(readings_.begin(), readings_.begin() + count);
  cuts_ += count != 0 ? 1 : 0;
  return count != 0;
}

std::size_t PullIn::unsettled() const {
  constexpr double kPeakSigmas = 6.0;
  constexpr double kQuietSigmas = 2.5;
  constexpr Eigen::Index kQuietRun = 6;
  const auto size = static_cast<Eigen::Index>(readings_.size());
  const Eigen::Index half = size / 2;
  Eigen::ArrayXd t(size);
  Eigen::ArrayXd z(size);
  for (Eigen::Index k = 0; k < size; ++k) {
    t(k) = readings_[k].time_s;
    z(k) = readings_[k].offset_ns;
  }
  t -= t.tail(half).mean();
  z -= z.tail(half).mean();
  const double spread = t.tail(half).square().sum();
  z -= t * ((t * z).tail(half).sum() / spread);
  const double variance = z.tail(half).square().mean();
  // Von Neumann's ratio, `moves` over `variance`, is 2 for white noise and near 0 for wander.
  const double moves = (z.tail(half) - z.segment(size - half - 1, half)).square().mean();
  if (!(variance > 0.0 && moves > variance)) return 0;
  const Eigen::ArrayXd sigmas = z.abs() / (variance * (1.0 + t.square() / spread)).sqrt();
  for (Eigen::Index end = 0; end <= half; ++end) {
    if (sigmas.segment(end, kQuietRun).maxCoeff() > kQuietSigmas) continue;
    const double least = std::max(kPeakSigmas, cuts_ > 0 ? 0.0 : static_cast<double>(end));
    return end > 0 && sigmas.head(end).maxCoeff() > least ? end : 0;
  }
  return 0;
}

}  // namespace driftlock
