#include "src/node/log/log_budget.hpp"

#include <gtest/gtest.h>

namespace driftlock {
namespace log_budget_test {

TEST(LogBudget, AFloodOfOneKindIsCountedAndHidesNoOther) {
  LogBudget budget;
  const Nanoseconds now_ns = 100 * kSecond;
  int written = 0;
  for (int i = 0; i < 1000; ++i) written += budget.take("prediction", now_ns).has_value() ? 1 : 0;
  EXPECT_EQ(written, 200);
  EXPECT_EQ(budget.take("clock", now_ns), 0U);
  EXPECT_EQ(budget.take("prediction", now_ns + kSecond), 800U);
  EXPECT_EQ(budget.take("prediction", now_ns + kSecond), 0U);
}

}  // namespace log_budget_test
}  // namespace driftlock
