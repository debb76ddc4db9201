// Forecasts of clocks that are slewed, set, or read coarsely.
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <random>

#include "src/command/clock/replay/record_jumps.hpp"
#include "src/command/clock/replay/replay.hpp"

namespace driftlock {
namespace clock_slewed_test {

// As chronyd keeps a clock: at each poll an offset is measured, and slewed away by a rate that
// begins and ends at once.
std::vector<double> slewed_clock(std::size_t values, double poll_s, double measured_ns, int seed) {
  std::mt19937_64 random(static_cast<std::uint64_t>(seed));
  std::normal_distribution<double> normal;
  std::vector<double> phase{0.0};
  double slew = 0.0;
  double left_s = 0.0;
  for (std::size_t k = 1; k < values; ++k) {
    const double slewed_s = std::min(left_s, 1.0);
    left_s -= slewed_s;
    phase.push_back(phase.back() + slew * slewed_s + 2.0 * normal(random));
    if (std::fmod(static_cast<double>(k), poll_s) != 0.0) continue;
    const double offset = phase.back() + measured_ns * normal(random);
    left_s = std::clamp(3.0 * measured_ns * poll_s / std::fabs(offset), 1.0, 1000.0);
    slew = -offset / left_s;
  }
  return phase;
}

double best_of(const ReplayResult& result, std::size_t horizon) {
  double best = 1e300;
  for (const BaselineResult& line : result.baselines) best = std::min(best, line.rms_ns[horizon]);
  return best;
}

TEST(Replay, ASlewedClockIsFollowedAtOnce) {
  for (const double poll_s : {16.0, 64.0}) {
    ReplayOptions options;
    options.horizons_s = {1.0, 10.0, 100.0};
    options.warmup_s = 500.0;
    options.baselines = true;
    const ReplayResult result = replay(slewed_clock(3000, poll_s, 20'000.0, 5), options);
    EXPECT_LE(result.horizons[0].rms_ns, 1.05 * best_of(result, 0)) << poll_s;
    for (const HorizonResult& at : result.horizons) {
      EXPECT_GE(at.statistical_coverage, 0.999) << poll_s << " " << at.horizon_s;
    }
  }
}

// A good clock, and one that drifts by a unit now and then, both read in whole units.
TEST(Replay, ReadingsThatRepeatAreNoCertainty) {
  for (const double unit : {1.0, 1000.0}) {
    std::mt19937_64 random(7);
    std::normal_distribution<double> normal;
    std::vector<double> phase;
    for (int k = 0; k < 2500; ++k) {
      const double drifted = 0.01 * k + 0.3 * normal(random);
      phase.push_back(unit * std::round(drifted));
    }
    ReplayOptions options;
    options.horizons_s = {1.0, 10.0, 100.0};
    options.warmup_s = 500.0;
    const ReplayResult result = replay(phase, options);
    for (const HorizonResult& at : result.horizons) {
      EXPECT_GE(at.statistical_coverage, 0.999) << unit << " " << at.horizon_s;
      EXPECT_LT(at.statistical_half_width_ns, 20.0 * unit) << unit << " " << at.horizon_s;
    }
  }
}

TEST(Replay, AClockThatNeverMovesHasAFiniteBound) {
  ReplayOptions options;
  options.horizons_s = {1.0, 100.0};
  const ReplayResult result = replay(std::vector<double>(400, 5.0), options);
  for (const HorizonResult& at : result.horizons) {
    EXPECT_TRUE(std::isfinite(at.statistical_half_width_ns));
    EXPECT_EQ(at.statistical_coverage, 1.0);
  }
}

// Five minutes of white noise, plus what `added` gives for each second in standard deviations.
ReplayResult replay_short(double sigma_ns, double (*added)(int)) {
  std::mt19937_64 random(2);
  std::normal_distribution<double> normal;
  std::vector<double> phase(300);
  for (int k = 0; k < 300; ++k)
    phase[k] = sigma_ns * (std::round(3.0 * normal(random)) / 3.0 + added(k));
  return replay(phase, {.horizons_s = {10.0, 100.0}});
}

TEST(Replay, NoiseIsLearntFromPicosecondsToMillisecondsWithOrWithoutAPullIn) {
  for (const double sigma_ns : {0.003, 500.0, 400'000.0}) {
    for (const auto pull_in :
         {+[](int) { return 0.0; }, +[](int k) { return 600.0 * std::pow(-0.4, k); },
          +[](int k) { return 200.0 * std::pow(0.7, k); }}) {
      const ReplayResult result = replay_short(sigma_ns, pull_in);
      EXPECT_NEAR(result.learned_noise_ns / sigma_ns, 1.0, 0.25) << sigma_ns;
      EXPECT_LT(result.horizons[0].rms_ns / sigma_ns, 1.2) << sigma_ns;
      EXPECT_LT(result.horizons[0].statistical_half_width_ns / sigma_ns, 8.0) << sigma_ns;
      EXPECT_LT(result.horizons[1].rms_ns / sigma_ns, 2.0) << sigma_ns;
      for (const HorizonResult& at : result.horizons) EXPECT_EQ(at.statistical_coverage, 1.0);
    }
  }
}

TEST(Replay, OnlyTheFirstOfRecurringOutliersIsMissed) {
  const ReplayResult result =
      replay_short(500.0, [](int k) { return k >= 100 && k % 20 == 0 ? 0.2 * k : 0.0; });
  ASSERT_EQ(result.misses.size(), 1U);
  EXPECT_GE(result.horizons[0].statistical_coverage, result.horizons[0].stated_coverage);
}

TEST(Replay, AYoungServosSwingsAreNotTakenForItsRate) {
  const ReplayResult result = replay_short(
      500.0, [](int k) { return 24.0 * k + 5.0 * std::sin(k / 3.0) + 3.0 * std::sin(k / 4.7); });
  for (const HorizonResult& at : result.horizons) {
    EXPECT_LT(at.rms_ns, 1.5 * 4.2 * 500.0) << at.horizon_s;  // the swings' own rms is 4.2
    EXPECT_EQ(at.statistical_coverage, 1.0);
  }
}

TEST(PullIn, AWanderingOscillatorKeepsItsReadings) {
  std::mt19937_64 random(3);
  std::normal_distribution<double> normal;
  PullIn pull_in;
  double rate_ppb = 12'000.0;
  double phase_ns = 0.0;
  for (int k = 0; k < 600; ++k) {
    phase_ns += rate_ppb += 2.0 * normal(random);
    EXPECT_FALSE(pull_in.add({1.0 * k, phase_ns + 50.0 * normal(random)})) << k;
  }
}

TEST(RecordJumps, AreSinglesThatStay) {
  std::mt19937_64 random(9);
  std::normal_distribution<double> normal;
  std::vector<double> phase;
  phase.reserve(200);
  for (int k = 0; k < 200; ++k) phase.push_back(3.0 * k + 20.0 * normal(random));
  EXPECT_TRUE(find_jumps(phase, 50'000.0).empty());
  auto spike = phase;
  spike[100] += 2e7;  // comes back
  EXPECT_TRUE(find_jumps(spike, 50'000.0).empty());
  auto jump = phase;
  for (std::size_t k = 120; k < jump.size(); ++k) jump[k] += 2e7;
  EXPECT_EQ(find_jumps(jump, 50'000.0), std::vector<std::size_t>{120});
  auto slew = phase;
  for (std::size_t k = 50; k < 80; ++k) slew[k] += 5e5 * static_cast<double>(k - 50);
  EXPECT_TRUE(find_jumps(slew, 50'000.0).empty() || find_jumps(slew, 50'000.0).front() >= 80);
}

TEST(Replay, ForecastsOverAJumpAreCountedApart) {
  std::mt19937_64 random(4);
  std::normal_distribution<double> normal;
  std::vector<double> phase;
  phase.reserve(1200);
  for (int k = 0; k < 1200; ++k) phase.push_back((k < 600 ? 0.0 : 2e7) + 30.0 * normal(random));
  ReplayOptions options;
  options.horizons_s = {1.0, 10.0};
  const ReplayResult result = replay(phase, options);
  EXPECT_EQ(result.steps, 1U);
  EXPECT_EQ(result.jumps, std::vector<std::size_t>{600});
  EXPECT_EQ(result.horizons[0].over_jumps, 1U);
  EXPECT_EQ(result.horizons[1].over_jumps, 10U);
  for (const HorizonResult& at : result.horizons) EXPECT_GE(at.statistical_coverage, 0.999);
}

}  // namespace clock_slewed_test
}  // namespace driftlock
