// Variances stay finite and positive, whatever a source reads and however long it is silent.
#include <gtest/gtest.h>

#include <cmath>

#include "src/base/random.hpp"
#include "src/clock/estimator.hpp"
#include "src/clock/kalman.hpp"
#include "src/clock/snapshot.hpp"

namespace driftlock {
namespace wild_readings_test {

double magnitude(Random& random, double least_power, double most_power) {
  return std::pow(10.0, least_power + (most_power - least_power) * random.uniform());
}

template <int kStates>
void check_covariance(std::uint64_t seed) {
  using Filter = KalmanFilter<kStates>;
  Random random(seed);
  const ProcessNoise noise{magnitude(random, -8, 2), magnitude(random, -16, 0),
                           magnitude(random, -24, -3)};
  Filter filter;
  filter.reset(Filter::Vector::Zero(), Filter::Vector::Constant(1e8));
  for (int i = 0; i < 200; ++i) {
    if (random.chance(0.05)) filter.restart_offset(0.0, 1.0, magnitude(random, 0, 40));
    filter.predict(random.chance(0.05) ? magnitude(random, -6, 7) : 1.0, noise);
    filter.update(filter.innovation(random.normal(), 1.0), 1.0);
    for (int k = 0; k < kStates; ++k) {
      const double variance = filter.covariance(k, k);
      ASSERT_TRUE(std::isfinite(variance) && variance > 0.0)
          << seed << ", " << i << ": " << variance;
    }
  }
}

TEST(WildReadings, KeepTheCovariancePositive) {
  for (std::uint64_t seed = 1; seed <= 1000 && !HasFailure(); ++seed) {
    check_covariance<2>(seed);
    check_covariance<3>(seed);
  }
}

TEST(WildReadings, KeepEveryForecastANumber) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Random random(seed);
    OffsetEstimator estimator({});
    const double noise_ns = magnitude(random, -1, 3);
    double offset_ns = 0.0;
    double rate_ppb = 0.0;
    for (int i = 0; i < 800; ++i) {
      if (i > 520 && random.chance(0.03)) offset_ns = random.both_ways() * magnitude(random, 0, 14);
      if (i > 520 && random.chance(0.03)) rate_ppb = random.both_ways() * magnitude(random, 0, 9);
      estimator.coast(random.chance(0.005) ? magnitude(random, -6, 6) : 1.0);
      offset_ns += rate_ppb;
      static_cast<void>(
          estimator.observe(std::round(offset_ns + noise_ns * random.normal()), 0.0, 1e6));
      for (const double ahead_s : {0.0, 1.0, 1000.0}) {
        const ForecastCurve curve = estimator.curve(ahead_s);
        const double variance = curve.variance_at(ahead_s);
        ASSERT_TRUE(std::isfinite(curve.mean_at(ahead_s)) && std::isfinite(variance) &&
                    variance >= 0.0)
            << seed << ", " << i << ": " << variance;
      }
    }
  }
}

TEST(WildReadings, TheHardBoundCapsASigmaThatIsNoNumber) {
  for (const double variance : {-1.0, 1e300, std::nan("")}) {
    const ClockSnapshot snapshot{.hard_latest_ns = 1'000,
                                 .variance = {variance},
                                 .lost_ns = kSecond,
                                 .state = ClockState::kSync};
    const ClockReading reading = read_clock(snapshot, 0);
    EXPECT_EQ(reading.sigma_ns, reading.tai.half_width());
  }
}

}  // namespace wild_readings_test
}  // namespace driftlock
