#include "src/predict/usage_trend.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>

namespace driftlock {
namespace {

constexpr std::size_t kCornersMax = 48;
constexpr double kSamplesPerWindowMin = 3.0;  // one large allocation may span two samples
constexpr double kThirdsRatioMax = 4.0;       // of the largest to the smallest rise in a third
constexpr int kLevels = 48;                   // at which the pauses in a window are measured
constexpr double kExtrapolationMax = 50.0;    // time left, in lengths of the steady window
constexpr double kSpreadMin = 0.04;

// A cache that fills grows ever more slowly. If its rises go on shrinking by the same factor, their
// sum is finite, and may be less than the room that is left.
bool levels_off(const std::array<double, 3>& rises, double room) {
  constexpr double kShrinkingMax = 0.8;
  if (rises[1] >= kShrinkingMax * rises[0] || rises[2] >= kShrinkingMax * rises[1]) return false;
  const double factor = std::sqrt(rises[2] / rises[0]);
  return rises[2] * factor / (1.0 - factor) < room;
}

}  // namespace

void UsageTrend::add(float share, double at_s) {
  if (!corners_.empty()) {
    const auto gap_s = static_cast<float>(at_s - corners_.back().at_s);
    interval_s_ = interval_s_ == 0.0F ? gap_s : interval_s_ + (gap_s - interval_s_) / 8.0F;
  }
  forget_old_peak(share, at_s);
  const Corner now{at_s, std::max(share, peak())};
  if (corners_.size() >= 2 && corners_[corners_.size() - 2].peak == now.peak) corners_.pop_back();
  if (corners_.size() == kCornersMax) drop_least_corner();
  corners_.push_back(now);
}

// A disk that was once nearly full, and was cleaned, can fill again.
void UsageTrend::forget_old_peak(float share, double at_s) {
  constexpr double kDaySeconds = 86'400.0;
  if (corners_.empty()) day_began_s_ = at_s;
  day_peak_ = std::max(day_peak_, share);
  if (at_s - day_began_s_ < kDaySeconds) return;
  if (day_peak_ < 0.9F * peak()) corners_.assign(1, {at_s - 1.0, day_peak_});
  day_peak_ = share;
  day_began_s_ = at_s;
}

// Drops the corner that bends the line least and for the shortest time, both relative to what came
// since. That keeps the detail that each window needs.
void UsageTrend::drop_least_corner() {
  std::size_t least = 1;
  double least_loss = HUGE_VAL;
  for (std::size_t i = 1; i + 1 < corners_.size(); ++i) {
    const Corner& before = corners_[i - 1];
    const Corner& after = corners_[i + 1];
    const double part = (corners_[i].at_s - before.at_s) / (after.at_s - before.at_s);
    const double bend = std::abs(std::lerp(before.peak, after.peak, part) - corners_[i].peak) /
                        std::max<double>(peak() - before.peak, 1e-9);
    const double reach = (after.at_s - before.at_s) / (corners_.back().at_s - before.at_s);
    // Small bends would add up to a large one if a single line could reach back ever further.
    const double loss = bend * std::sqrt(reach) + 0.1 * reach * reach * reach;
    if (loss >= least_loss) continue;
    least = i;
    least_loss = loss;
  }
  corners_.erase(corners_.begin() + static_cast<std::ptrdiff_t>(least));
}

double UsageTrend::peak_at(double at_s) const {
  const auto after = std::ranges::lower_bound(corners_, at_s, {}, &Corner::at_s);
  if (after == corners_.begin()) return after->peak;
  if (after == corners_.end()) return peak();
  const Corner& before = *std::prev(after);
  return std::lerp(before.peak, after->peak, (at_s - before.at_s) / (after->at_s - before.at_s));
}

double UsageTrend::first_reached(double level) const {
  const auto after = std::ranges::lower_bound(corners_, std::min<double>(level, peak()), {},
                                              [](const Corner& each) { return double{each.peak}; });
  if (after == corners_.begin()) return after->at_s;
  const Corner& before = *std::prev(after);
  return std::lerp(before.at_s, after->at_s, (level - before.peak) / (after->peak - before.peak));
}

std::optional<Growth> UsageTrend::growth_in(double window_s) const {
  const double now_s = corners_.back().at_s;
  const double start_s = now_s - window_s;
  std::array<double, 3> rises{};
  for (std::size_t i = 0; i < rises.size(); ++i) {
    const double from_s = start_s + window_s * static_cast<double>(i) / 3.0;
    rises[i] = peak_at(from_s + window_s / 3.0) - peak_at(from_s);
  }
  const auto [least, most] = std::ranges::minmax(rises);
  if (least <= 0.0 || most > kThirdsRatioMax * least) return std::nullopt;

  // A pause is the time from one level to the next. Noise between two steps does not end it.
  const double level_rise = (rises[0] + rises[1] + rises[2]) / kLevels;
  const double base = peak_at(start_s);
  double rose_s = start_s;
  double pause_s = 0.0;
  for (int level = 1; level < kLevels; ++level) {
    const double reached_s = first_reached(base + level * level_rise);
    pause_s = std::max(pause_s, reached_s - rose_s);
    rose_s = reached_s;
  }
  if (now_s - rose_s > 1.5 * (pause_s + interval_s_)) return std::nullopt;

  // Measured from one rise to another, a window holds a whole number of steps.
  const double first_s = std::max(first_reached(base - level_rise), start_s - pause_s);
  const double rate = (peak_at(rose_s) - peak_at(first_s)) / (rose_s - first_s);
  const double left_s = (1.0 - peak_at(rose_s)) / rate;
  const bool has_steps = pause_s > 3.0 * window_s / kLevels;
  // The thirds of a window with few steps differ by one step even if the steps are regular.
  const double unevenness = std::log(most / least) - (has_steps ? 3.0 * pause_s / window_s : 0.0);
  const double wander = 0.5 * std::max(unevenness, 0.0) * std::sqrt(1.0 + left_s / window_s);
  return Growth{.left_s = left_s,
                .whole_s = 1.0 / rate,
                .spread = std::hypot(kSpreadMin, wander),
                .step_s = has_steps ? pause_s : 0.0,
                .paused_s = now_s - rose_s};
}

std::optional<Growth> UsageTrend::growth() const {
  if (corners_.size() < 2) return std::nullopt;
  const double known_s = corners_.back().at_s - corners_.front().at_s;
  std::optional<Growth> chosen;
  double steady_s = 0.0;
  bool is_long_enough = false;
  for (double window_s = kSamplesPerWindowMin * interval_s_; window_s <= known_s;) {
    if (const std::optional<Growth> found = growth_in(window_s)) {
      if (!is_long_enough) chosen = found;
      is_long_enough = is_long_enough || 2.0 * window_s >= found->left_s;
      steady_s = window_s;
    }
    window_s *= std::numbers::sqrt2;
  }
  if (!chosen || chosen->left_s > kExtrapolationMax * steady_s) return std::nullopt;
  // A longer window too: a few small steps hide that a growth slows down.
  for (const double window_s : {steady_s, 1.5 * steady_s}) {
    const auto third = [&](double ago) {
      const double to_s = corners_.back().at_s - ago * window_s / 3.0;
      return peak_at(to_s) - peak_at(to_s - window_s / 3.0);
    };
    if (levels_off({third(2), third(1), third(0)}, 1.0 - peak())) return std::nullopt;
  }
  chosen->steady_s = steady_s;
  return chosen;
}

}  // namespace driftlock
