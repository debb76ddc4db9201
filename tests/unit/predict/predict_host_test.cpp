// What the predictor makes of a host's signs, and of queues.
#include <gtest/gtest.h>

#include "src/predict/predictor.hpp"
#include "src/predict/queue_trends.hpp"

namespace driftlock::test::predict_host_test {

// The seconds at which a client first is suspect and failing; 0: never.
template <typename SignsAt>
std::pair<int, int> first_alarms(int seconds, const SignsAt& signs_at) {
  Predictor predictor({}, {});
  std::pair first(0, 0);
  for (int second = 1; second <= seconds; ++second) {
    const ClientSample sample{
        .session_id = 1, .at_ns = second * kSecond, .conduct = {}, .host = signs_at(second)};
    predictor.judge({&sample, 1});
    if (first.first == 0 && predictor.scores()[0].suspect) first.first = second;
    if (first.second == 0 && predictor.scores()[0].is_failing) first.second = second;
  }
  return first;
}

HostSigns using_memory(int share) {
  return {.state = HostSigns::kRuns, .memory = static_cast<std::uint16_t>(share)};
}

TEST(HostSigns, ALeakIsNamedEarlyAndStepsDownInTime) {
  for (const int lasts : {60, 180, 600}) {
    const auto [named, failing] =
        first_alarms(lasts, [=](int at) { return using_memory(1000 + 9000 * at / lasts); });
    EXPECT_GT(named, 0);
    EXPECT_LE(named, lasts - 5);
    EXPECT_GE(failing, std::max(named, lasts - 21));
    EXPECT_LE(failing, lasts - 2);
  }
}

TEST(HostSigns, AHeapThatIsCollectedAndAFullCacheAreHealthy) {
  EXPECT_EQ(first_alarms(3000, [](int at) { return using_memory(3000 + (at + 18) % 20 * 300); }),
            std::pair(0, 0));
  EXPECT_EQ(first_alarms(3000, [](int at) { return using_memory(at < 50 ? 1000 : 9500); }),
            std::pair(0, 0));
}

TEST(HostSigns, ALeaderThatLoadsItsDataOrUsesItsQuotaStays) {
  EXPECT_EQ(first_alarms(99, [](int at) { return using_memory(std::min(500 * at, 9000)); }).second,
            0);
  for (const std::uint16_t quota : std::array<std::uint16_t, 2>{2000, 100}) {
    const auto signs_at = [quota](int at) {
      return HostSigns{HostSigns::kRuns, 0, static_cast<std::uint16_t>(at > 20 ? 8000 : 0), quota};
    };
    EXPECT_EQ(first_alarms(99, signs_at), std::pair(0, 0));
  }
}

TEST(QueueTrends, AQueueRisesUntilItIsUsualAndIsForgottenOnceEmpty) {
  QueueTrends trends;
  std::vector<ContendedLock> queues{{0, "steady", 20}, {0, "growing", 1}};
  for (int i = 0; i < 200; ++i) trends.add(queues);
  EXPECT_FALSE(trends.locks()[0].is_rising());
  queues[1].waiters = 8;
  for (int i = 0; i < 3; ++i) trends.add(queues);
  EXPECT_EQ(trends.locks()[0].name, "growing");
  for (int i = 0; i < 400; ++i) trends.add({});
  EXPECT_TRUE(trends.locks().empty());
}

}  // namespace driftlock::test::predict_host_test
