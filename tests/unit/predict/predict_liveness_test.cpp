#include <gtest/gtest.h>

#include <set>
#include <string>

#include "src/predict/adaptive_liveness.hpp"
#include "tools/eval/methods/liveness.hpp"

namespace driftlock {
namespace predict_liveness_test {

constexpr Nanoseconds kPeriod = 100 * kMillisecond;

Nanoseconds feed(FailureDetector& detector, int count) {
  Nanoseconds now = kSecond;
  for (int i = 0; i < count; ++i) {
    now += kPeriod + (i % 2 == 0 ? 5 : -5) * kMillisecond;
    detector.arrived(now);
  }
  return now;
}

TEST(Liveness, EachDetectorWaitsLongerWithItsParameter) {
  for (const DetectorKind& kind : detector_kinds()) {
    Nanoseconds before = kLongAgo;
    for (const double parameter : kind.sweep) {
      const auto detector = make_detector(kind.name, parameter);
      ASSERT_NE(detector, nullptr);
      EXPECT_EQ(detector->suspect_at(), kNever) << kind.name;
      const Nanoseconds last = feed(*detector, 200);
      const Nanoseconds deadline = detector->suspect_at();
      EXPECT_GT(deadline, last) << kind.name;
      EXPECT_LT(deadline, last + 200 * kSecond) << kind.name;
      EXPECT_GE(deadline, before) << kind.name;
      before = deadline;
    }
  }
  EXPECT_EQ(make_detector("oracle", 1.0), nullptr);
}

TEST(AdaptiveLiveness, ExpectsTheUsualGapAndKeepsItsFloor) {
  AdaptiveLiveness liveness(5 * kMillisecond);
  Nanoseconds now = kSecond;
  for (int i = 0; i < 100; ++i) liveness.arrived(now += kPeriod);
  EXPECT_GE(liveness.suspect_at(100), now + kPeriod + 4 * kMillisecond);
  EXPECT_LE(liveness.suspect_at(100), now + kPeriod + 7 * kMillisecond);
  EXPECT_NEAR(static_cast<double>(liveness.suspect_at(1.0 / 256) - now), 1.58 * kPeriod, 1e6);
}

TEST(AdaptiveLiveness, LossesTeachNoOtherPace) {
  AdaptiveLiveness lossless;
  AdaptiveLiveness lossy;
  Nanoseconds now = kSecond;
  for (int i = 0; i < 2000; ++i) {
    now += kPeriod;
    lossless.arrived(now);
    if (i % 20 != 10) lossy.arrived(now);
  }
  EXPECT_NEAR(static_cast<double>(lossy.suspect_at(100) - lossless.suspect_at(100)), 0.0, 1e6);
}

TEST(AdaptiveLiveness, ARestlessSenderGetsAWiderMargin) {
  AdaptiveLiveness calm;
  AdaptiveLiveness restless;
  Nanoseconds now = kSecond;
  for (int i = 0; i < 1000; ++i) {
    now += kPeriod;
    calm.arrived(now);
    restless.arrived(now - i % 3 * 20 * kMillisecond);
  }
  EXPECT_GT(restless.suspect_at(1e-3), calm.suspect_at(1e-3) + kPeriod / 2);
}

TEST(AdaptiveLiveness, FollowsAnotherPaceWithinAFewHeartbeats) {
  AdaptiveLiveness liveness;
  Nanoseconds now = kSecond;
  for (int i = 0; i < 1000; ++i) liveness.arrived(now += kPeriod);
  for (int i = 0; i < 12; ++i) liveness.arrived(now += 4 * kPeriod);
  EXPECT_GT(liveness.suspect_at(1e-2), now + 4 * kPeriod);
  EXPECT_LT(liveness.suspect_at(1e-2), now + 10 * kPeriod);
}

TEST(AdaptiveLiveness, UnderLossesADeadlineLiesJustAfterABeat) {
  AdaptiveLiveness liveness;
  Nanoseconds now = kSecond;
  std::set<Nanoseconds> beats;
  for (int i = 0; i < 2000; ++i) {
    now += kPeriod;
    if (i % 20 == 10) continue;
    liveness.arrived(now);
    if (i < 1000) continue;
    const Nanoseconds wait = liveness.suspect_at(1.0 / 2000) - now;
    EXPECT_GT(wait % kPeriod, 0);
    EXPECT_LT(wait % kPeriod, kPeriod / 10);
    beats.insert(wait / kPeriod);
  }
  EXPECT_EQ(beats, (std::set<Nanoseconds>{2, 3}));
}

TEST(AdaptiveLiveness, NoRestIsExpectedEarlyInABurst) {
  AdaptiveLiveness liveness;
  Nanoseconds now = kSecond;
  const auto send = [&](int count) {
    for (int i = 0; i < count; ++i) liveness.arrived(now += (1 + i * 7 % 13) * kMillisecond);
  };
  for (int burst = 0; burst < 40; ++burst) {
    send(40);
    liveness.arrived(now += kSecond);
  }
  send(5);
  EXPECT_LT(liveness.suspect_at(1e-6), now + kSecond / 2);
  send(30);
  EXPECT_GT(liveness.suspect_at(1e-6), now + kSecond);
}

TEST(AdaptiveLiveness, RequestsOfOneInstantAreOneHeartbeat) {
  AdaptiveLiveness liveness;
  Nanoseconds now = kSecond;
  for (int i = 0; i < 100; ++i) {
    now += kPeriod;
    for (int k = 0; k < 5; ++k) liveness.arrived(now);
  }
  EXPECT_EQ(liveness.gaps(), 99U);
}

}  // namespace predict_liveness_test
}  // namespace driftlock
