// Which queues count as rising.
#include <gtest/gtest.h>

#include "src/predict/queue_trends.hpp"

namespace driftlock::test::predict_queue_test {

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

TEST(QueueTrends, AQueueRisesOnlyWhileItGrows) {
  QueueTrends trends;
  std::vector<ContendedLock> queues{{0, "job", 1}};
  for (int i = 0; i < 30; ++i, ++queues[0].waiters) trends.add(queues);
  EXPECT_TRUE(trends.locks()[0].is_rising());
  for (int i = 0; i < 11; ++i) trends.add(queues);
  EXPECT_FALSE(trends.locks()[0].is_rising());
}

}  // namespace driftlock::test::predict_queue_test
