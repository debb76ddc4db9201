// The time that a kept lock has left at its next owner, whose clock and its writer's are set.
#include "src/cluster/kept/kept_deadlines.hpp"

#include <gtest/gtest.h>

namespace driftlock::cluster {
namespace kept_deadlines_test {

class Deadlines : public testing::Test {
 protected:
  Deadlines() { pass(0); }

  void pass(std::int64_t seconds, std::int64_t step_s = 0) {
    true_s_ += seconds;
    set_s_ += step_s;
    deadlines_.turn({Interval::around((true_s_ + set_s_) * kSecond, 0), 0, ClockState::kSync, 0,
                     set_s_ * kSecond});
  }
  void store(std::int64_t left_s, std::int64_t writer_ahead_s = 0) {
    hold_.until_ns = (true_s_ + writer_ahead_s + left_s) * kSecond;
    hold_.length_ns = left_s * kSecond;
  }
  void watch() {
    deadlines_.written("key", hold_);
    pass(0);
  }
  [[nodiscard]] std::int64_t left_s() const {
    return deadlines_.end_of("key", hold_, std::max<std::int64_t>(set_s_, 0) * kSecond) / kSecond -
           true_s_ - set_s_;
  }

 private:
  std::int64_t true_s_ = 1'000'000;
  std::int64_t set_s_ = 0;
  StoredHold hold_;
  KeptDeadlines deadlines_;
};

TEST_F(Deadlines, ALateWatchProlongsNothing) {
  store(600);
  pass(100);
  watch();
  EXPECT_EQ(left_s(), 500);
}

TEST_F(Deadlines, StepsOfTheReaderChangeNothing) {
  store(600);
  watch();
  pass(100, 900);
  EXPECT_EQ(left_s(), 500);
  pass(100, -86'400);
  EXPECT_EQ(left_s(), 400);
}

TEST_F(Deadlines, AStepThatTheWriterHasMadeFirstCountsOnce) {
  store(600, 900);
  watch();
  EXPECT_EQ(left_s(), 600);
  pass(100, 900);
  EXPECT_EQ(left_s(), 500);
}

TEST_F(Deadlines, AWriterMayStillHaveTheOldTime) {
  pass(0, 900);
  store(600);
  EXPECT_EQ(left_s(), 600) << "the watch has missed it";
  watch();
  EXPECT_EQ(left_s(), 600);
}

TEST_F(Deadlines, ALongLockOutlastsTheSweeps) {
  store(86'400, 900);
  watch();
  for (int hour = 0; hour < 23; ++hour) pass(3'600);
  EXPECT_EQ(left_s(), 3'600);
}

}  // namespace kept_deadlines_test
}  // namespace driftlock::cluster
