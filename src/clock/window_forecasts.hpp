// WindowForecasts: plain forecasts from the latest 16 to 16384 samples: regression lines, and mean
// frequencies drawn from the filters' present offset. The scoreboard picks them for clocks that do
// not fit the oscillator model (under a servo, in a temperature cycle). Owned by the clock thread;
// all memory is taken at the start. Invariant: its sums are those of the samples in its ring.
#pragma once

#include <array>
#include <cstddef>
#include <vector>

#include "src/clock/forecast.hpp"

namespace driftlock {

class WindowForecasts {
 public:
  static constexpr std::size_t kRegressions = 11;  // over 16, 32 ... 16384 samples
  static constexpr std::size_t kRates = 8;         // over 128, 256 ... 16384 samples

  WindowForecasts();

  void start();  // discards all samples
  // Adds an accepted sample and the filtered offset after it.
  void add(double now_s, double offset_ns, double filtered_ns);
  // After a step of the source, adds `step_ns` to all stored offsets.
  void shift(double step_ns);

  [[nodiscard]] static constexpr std::size_t size() { return kRegressions + kRates; }
  [[nodiscard]] static constexpr std::size_t samples(std::size_t index) {
    return index < kRegressions ? kSmallest << index : kSmallestRate << (index - kRegressions);
  }
  // The forecast from `now_s` on.
  [[nodiscard]] ForecastMean mean(std::size_t index, double now_s) const {
    return {offsets_ns_[index] + slopes_[index] * (now_s - ring_[newest_].time_s), slopes_[index],
            0.0};
  }
  void write_means(ForecastMeans& means, std::size_t first) const;

 private:
  static constexpr std::size_t kSmallest = 16;
  static constexpr std::size_t kSmallestRate = 128;
  static constexpr std::size_t kLargest = kSmallest << (kRegressions - 1);
  struct Sample {
    double time_s = 0.0;
    double offset_ns = 0.0;
    double filtered_ns = 0.0;
  };
  void fit_all();
  void sum_anew();
  [[nodiscard]] const Sample& back(std::size_t age) const;

  std::vector<Sample> ring_;
  std::size_t count_ = 0;   // samples in the ring
  std::size_t newest_ = 0;  // index in the ring
  // n, St, Stt, Sz and Stz of each regression, counted from the latest sample.
  std::array<double, 5 * kRegressions> sums_{};
  std::array<double, kRegressions + kRates> offsets_ns_{};  // at the latest sample
  std::array<double, kRegressions + kRates> slopes_{};
};

}  // namespace driftlock
