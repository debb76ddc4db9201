#include <gtest/gtest.h>

#include <vector>

#include "src/lock/tables/timer_wheel.hpp"

namespace driftlock {
namespace timer_wheel_test {

constexpr Nanoseconds kStart = 1'700'000'000 * kSecond;

struct Wheel {
  Wheel() { turn(kStart); }
  void turn(Nanoseconds now_ns) {
    for (int i = 0; i < 200; ++i) {
      wheel.advance(now_ns, 1024, [this](std::uint32_t id) { fired.push_back(id); });
    }
  }

  TimerWheel wheel{8, std::pmr::new_delete_resource()};
  std::vector<std::uint32_t> fired;
};

TEST(TimerWheel, FiresOnceItsInstantHasPassedAndNotBefore) {
  Wheel at;
  at.wheel.schedule(3, kStart + 10 * kSecond);
  at.turn(kStart + 10 * kSecond - kMillisecond);
  EXPECT_TRUE(at.fired.empty());
  at.turn(kStart + 10 * kSecond + 2 * kMillisecond);
  EXPECT_EQ(at.fired, std::vector<std::uint32_t>{3});
}

// A lease of seconds stayed for as long as the clock had been set back.
TEST(TimerWheel, WhereTimeIsSetBackTimersGoByTheNewTime) {
  Wheel at;
  at.wheel.schedule(1, kStart + 5 * kSecond);
  const Nanoseconds back = kStart - 60 * kSecond;
  at.turn(back);
  at.wheel.schedule(2, back + 5 * kSecond);
  at.turn(back + 5 * kSecond + 2 * kMillisecond);
  EXPECT_EQ(at.fired, std::vector<std::uint32_t>{2});
  // What was scheduled before keeps its instant, and does not fire early.
  at.turn(kStart + 5 * kSecond - kMillisecond);
  EXPECT_EQ(at.fired.size(), 1U);
  at.turn(kStart + 5 * kSecond + 2 * kMillisecond);
  EXPECT_EQ(at.fired, (std::vector<std::uint32_t>{2, 1}));
  EXPECT_EQ(at.wheel.pending(), 0U);
}

TEST(TimerWheel, ItCatchesUpByWholeTurnsAndSkipsNoTimer) {
  Wheel at;
  for (const std::uint32_t id : {1, 2, 3, 4}) at.wheel.schedule(id, kStart + 1000 * kSecond * id);
  at.turn(kStart + 3600 * kSecond);
  EXPECT_EQ(at.fired, (std::vector<std::uint32_t>{1, 2, 3}));
}

TEST(TimerWheel, AMomentBackChangesNothing) {
  Wheel at;
  at.wheel.schedule(1, kStart + kSecond);
  at.turn(kStart - 10 * kMillisecond);  // a bound that grows goes back by a little
  at.turn(kStart + kSecond - kMillisecond);
  EXPECT_TRUE(at.fired.empty());
  at.turn(kStart + kSecond + 2 * kMillisecond);
  EXPECT_EQ(at.fired.size(), 1U);
}

}  // namespace timer_wheel_test
}  // namespace driftlock
