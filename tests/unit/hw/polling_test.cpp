// When a thread polls instead of sleeping.
#include <gtest/gtest.h>
#include <poll.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <system_error>
#include <vector>

#include "hw/os/control_group.hpp"
#include "hw/os/sleep_timer.hpp"
#include "src/base/poll_budget.hpp"
#include "src/node/lcore/busy_spell.hpp"

namespace driftlock {
namespace polling_test {

constexpr Nanoseconds kBegin = 1000 * kSecond;

TEST(PollBudget, SavingsPayForAStall) {
  PollBudget budget;
  budget.note_waste(3 * kMillisecond, kBegin);
  EXPECT_TRUE(budget.allows(kBegin));
}

TEST(PollBudget, ADebtIsPaidByTimeOrBySuccesses) {
  PollBudget budget;
  budget.note_waste(PollBudget::kBalanceMaxNs + 100 * kMicrosecond, kBegin);
  EXPECT_FALSE(budget.allows(kBegin + 49 * kMillisecond));
  EXPECT_TRUE(budget.allows(kBegin + 50 * kMillisecond));
  for (int i = 0; i < 5; ++i) {
    EXPECT_FALSE(budget.allows(kBegin));
    budget.note_saving(PollBudget::kWakeUpNs, kBegin);
  }
  EXPECT_TRUE(budget.allows(kBegin));
}

TEST(PollBudget, AStallOfManyThreadsCountsOnce) {
  PollBudget budget;
  for (int i = 0; i < 32; ++i) budget.note_waste(3 * kMillisecond, kBegin + i * kMicrosecond);
  EXPECT_TRUE(budget.allows(kBegin + kMillisecond));
}

TEST(PollBudget, ALongPauseEndsPollingForSecondsOnly) {
  PollBudget budget;
  budget.note_waste(100 * kSecond, kBegin);
  EXPECT_FALSE(budget.allows(kBegin + 4 * kSecond));
  EXPECT_TRUE(budget.allows(kBegin + 5 * kSecond));
}

// An lcore that sends `answers` datagrams after each of `gaps`, over and over.
class Lcore {
 public:
  // The share of the time in which it polled.
  double run(const std::vector<Nanoseconds>& gaps, Nanoseconds for_ns, unsigned answers = 1) {
    constexpr Nanoseconds kTurn = 10 * kMicrosecond;
    const Nanoseconds begin = now_;
    Nanoseconds polled = 0;
    for (std::size_t i = 0; now_ < begin + for_ns; ++i) {
      const Nanoseconds next = now_ + gaps[i % gaps.size()];
      while (now_ < next && spell_.begins_or_lasts(sent_, now_)) {
        polled += kTurn;
        spell_.resume(now_ += kTurn);
      }
      now_ = next;
      sent_ += answers;
    }
    return static_cast<double>(polled) / static_cast<double>(now_ - begin);
  }

  // The lcore loses its processor while it polls.
  void stall(Nanoseconds for_ns) {
    ASSERT_TRUE(spell_.begins_or_lasts(sent_, now_));
    spell_.resume(now_ += for_ns);
  }

 private:
  BusySpell spell_;
  Nanoseconds now_ = kBegin;
  std::uint64_t sent_ = 0;
};

TEST(BusySpell, PollsWhileRequestsFollowEachOther) {
  EXPECT_GT(Lcore().run({30 * kMicrosecond}, kSecond), 0.99);
}

TEST(BusySpell, SleepsWhereTheyComeSeldom) {
  EXPECT_LT(Lcore().run({kMillisecond}, 20 * kSecond), 0.003);
  EXPECT_LT(Lcore().run({150 * kMicrosecond}, 20 * kSecond), 0.003);
  EXPECT_LT(Lcore().run({30 * kMicrosecond, kMillisecond}, 20 * kSecond), 0.005);
}

TEST(BusySpell, AnIsolatedAnswerBeginsNone) {
  EXPECT_EQ(Lcore().run({10 * kMillisecond}, kSecond), 0.0);
}

TEST(BusySpell, WaitsLongerForAClientThatHasManyAnswersToRead) {
  EXPECT_GT(Lcore().run({150 * kMicrosecond, 350 * kMicrosecond}, kSecond, 6), 0.99);
  EXPECT_LT(Lcore().run({250 * kMicrosecond}, 20 * kSecond, 2), 0.003);
  EXPECT_LT(Lcore().run({1650 * kMicrosecond}, 20 * kSecond, 100), 0.003);
}

TEST(BusySpell, APipelineEarnsItsOccasionalPause) {
  std::vector<Nanoseconds> gaps(10, 200 * kMicrosecond);
  gaps.push_back(kMillisecond);
  EXPECT_GT(Lcore().run(gaps, 20 * kSecond, 8), 0.9);
}

TEST(BusySpell, APipelineRecoversFromAStallButNotAtOnce) {
  Lcore lcore;
  lcore.run({200 * kMicrosecond}, kSecond, 7);
  lcore.stall(30 * kMillisecond);
  EXPECT_EQ(lcore.run({200 * kMicrosecond}, 50 * kMillisecond, 7), 0.0);
  EXPECT_GT(lcore.run({200 * kMicrosecond}, kSecond, 7), 0.95);
}

TEST(BusySpell, BeginsAgainWhenTheLoadRises) {
  Lcore lcore;
  lcore.run({kMillisecond}, 20 * kSecond);
  EXPECT_GT(lcore.run({30 * kMicrosecond}, kSecond), 0.9);
}

TEST(BusySpell, AFloodWithoutAnswersBeginsNone) {
  EXPECT_EQ(Lcore().run({10 * kMicrosecond}, kSecond, 0), 0.0);
}

bool becomes_readable(int descriptor, int within_ms) {
  pollfd wanted{descriptor, POLLIN, 0};
  return poll(&wanted, 1, within_ms) == 1;
}

TEST(SleepTimer, AShorterTimeoutReplacesALongerOneAndExpiresOnce) {
  SleepTimer timer;
  for (const Nanoseconds timeout_ns : {kMillisecond, Nanoseconds{0}, -kSecond}) {
    EXPECT_FALSE(becomes_readable(timer.expire_within(kNever), 0));
    EXPECT_TRUE(becomes_readable(timer.expire_within(timeout_ns), 60'000));
  }
}

TEST(SleepTimer, ALongerTimeoutLeavesItRunning) {
  SleepTimer timer;
  const int descriptor = timer.expire_within(3600 * kSecond);
  EXPECT_EQ(timer.expire_within(7200 * kSecond), descriptor);
  itimerspec left{};
  ASSERT_EQ(timerfd_gettime(descriptor, &left), 0);
  EXPECT_LE(to_ns(left.it_value), 3600 * kSecond);
}

using Files = std::map<std::string, std::string>;

auto ask_groups(auto question, const std::string& groups, const Files& files) {
  std::string folder = testing::TempDir() + "quota-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) throw std::system_error(errno, std::generic_category());
  const std::filesystem::path root = folder;
  const auto write = [&](const std::string& name, const std::string& text) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream(root / name) << text;
  };
  write("proc/self/cgroup", groups);
  for (const auto& [name, text] : files) write("sys/fs/cgroup/" + name, text);
  const auto found = question(root);
  std::filesystem::remove_all(root);
  return found;
}

bool has_quota(const std::string& groups, const Files& files) {
  return ask_groups(has_cpu_quota, groups, files);
}

TEST(MemoryLimit, IsTheLowestOfTheGroupAndThoseAboveIt) {
  const std::string groups = "0::/a/b\n";
  EXPECT_EQ(ask_groups(group_memory_limit, groups, {{"a/b/memory.max", "max\n"}}), std::nullopt);
  EXPECT_EQ(ask_groups(group_memory_limit, groups,
                       {{"a/b/memory.max", "9000\n"}, {"a/memory.max", "5000\n"}}),
            5000);
  EXPECT_EQ(ask_groups(group_memory_limit, "5:memory:/a\n",
                       {{"memory/a/memory.limit_in_bytes", "7000\n"}}),
            7000);
}

TEST(CpuQuota, OfVersion2) {
  const std::string groups = "0::/system.slice/a:b.service\n";
  EXPECT_FALSE(has_quota(groups, {{"system.slice/a:b.service/cpu.max", "max 100000\n"},
                                  {"user.slice/cpu.max", "50000 100000\n"}}));
  EXPECT_TRUE(has_quota(groups, {{"system.slice/a:b.service/cpu.max", "50000 100000\n"}}));
  EXPECT_TRUE(has_quota(groups, {{"system.slice/cpu.max", "50000 100000\n"}}));
  EXPECT_TRUE(has_quota("0::/\n", {{"cpu.max", "50000 100000\n"}}));  // in a container
}

TEST(CpuQuota, OfVersion1) {
  const std::string groups = "4:cpuset:/other\n3:cpu,cpuacct:/docker/1\n0::/\n";
  EXPECT_FALSE(has_quota(groups, {{"cpu/docker/1/cpu.cfs_quota_us", "-1\n"},
                                  {"cpu/other/cpu.cfs_quota_us", "50000\n"}}));
  EXPECT_TRUE(has_quota(groups, {{"cpu/docker/1/cpu.cfs_quota_us", "50000\n"}}));
  EXPECT_TRUE(has_quota(groups, {{"cpu/cpu.cfs_quota_us", "50000\n"}}));  // in a container
}

TEST(CpuQuota, NoneWithoutControlGroups) {
  EXPECT_FALSE(has_quota("", {}));
}

}  // namespace polling_test
}  // namespace driftlock
