// NearForecasts: forecasts up to 16 samples ahead for slewed clocks: their rate changes at once,
// stays, and changes back. The filters take such a turn for an outlier, and once it is proven they
// are late. Lines through the latest readings, suspect ones too, follow it at once. They compete
// with the filters' forecasts, over each distance, by their squared errors. Owned by the clock
// thread. Invariant: a line is only used if it has proven better, by readings that came after its
// forecasts.
#pragma once

#include <array>
#include <cstddef>
#include <optional>

#include "src/clock/forecast.hpp"

namespace driftlock {

class NearForecasts {
 public:
  static constexpr std::size_t kDistances = 5;  // 1, 2, 4, 8, 16 samples
  using Filters = std::array<ForecastMean, kDistances>;

  explicit NearForecasts(double interval_s);

  [[nodiscard]] static constexpr std::size_t samples(std::size_t distance) {
    return std::size_t{1} << distance;
  }
  void start(double now_s, double offset_ns);
  // Scores earlier forecasts against a reading. Call before the reading is used.
  void score(double now_s, double offset_ns);
  // Adds that reading to the lines. `filters`: the filters' current forecast for each distance.
  void add(double now_s, double offset_ns, const Filters& filters);
  // Takes the verdict on that reading. A suspect one may be an outlier, so its error does not count
  // against the filters yet. If a run of them proves to be a step of the source, no forecast is
  // scored on it.
  void judged(bool suspicious);
  void jumped(double since_s, double step_ns);

  struct Choice {
    std::optional<ForecastMean> line;  // from now on; none if the filters are as good
    double least_ns2 = 0.0;            // variance floor: errors of 4.5 times its root have occurred
  };
  // The best forecast for `ahead_s` from now.
  [[nodiscard]] Choice choose(double now_s, double ahead_s) const;

 private:
  // The gains of a line's offset and slope on a forecast error, from a two-point line to long
  // averages. The last is linuxptp's servo, whose slope is one reading older.
  struct Gains {
    double offset;
    double slope;
  };
  static constexpr std::array<Gains, 8> kGains{{{1.0, 1.0},
                                                {1.0, 0.6},
                                                {1.0, 0.3},
                                                {1.0, 0.1},
                                                {0.7, 0.25},
                                                {0.5, 0.1},
                                                {0.3, 0.03},
                                                {1.0, 0.3}}};
  static constexpr std::size_t kServo = 2;  // the line whose previous slope the last line uses
  static constexpr std::size_t kLines = kGains.size();
  static constexpr std::size_t kRing = 17;

  struct Issued {
    double time_s = 0.0;
    std::array<double, kLines> offsets{};
    std::array<double, kLines> slopes{};
    Filters filters{};
  };
  struct Score {
    double count = 0.0;
    double filters = 0.0;  // sums of squared errors, discounted
    std::array<double, kLines> lines{};
    std::array<double, kLines> largest{};  // squared errors, slowly forgotten
    double largest_of_filters = 0.0;
    double latest_of_filters = 0.0;
  };

  using Scores = std::array<Score, kDistances>;

  double interval_s_;
  std::array<Issued, kRing> ring_{};
  std::size_t newest_ = 0;
  std::size_t size_ = 0;
  Scores scores_{};
  Scores before_run_{};
  bool running_ = false;
};

}  // namespace driftlock
