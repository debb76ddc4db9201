#include "hw/os/monotonic_time.hpp"
#include "src/lock/failover/tokens.hpp"
#include "src/node/state/life.hpp"
#include "src/node/state/past.hpp"

#include <gtest/gtest.h>

#include <unistd.h>
#include <array>
#include <chrono>
#include <filesystem>
#include <fstream>

namespace driftlock {
namespace node_life_test {

class LifeTest : public ::testing::Test {
 protected:
  ~LifeTest() override { std::filesystem::remove_all(directory_); }

  const std::string directory_ =
      testing::TempDir() + "driftlock-life-" + std::to_string(getpid()) + "/deep";
};

TEST_F(LifeTest, TheEpochRisesAndTheSecretsStay) {
  Life::Secrets first;
  for (std::uint32_t epoch = 1; epoch <= 3; ++epoch) {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok()) << life.error().message;
    EXPECT_EQ((*life)->epoch(), epoch);
    if (epoch == 1) first = (*life)->secrets();
    EXPECT_EQ((*life)->secrets().ticket_key, first.ticket_key);
    EXPECT_EQ((*life)->secrets().hash_seed, first.hash_seed);
  }
  EXPECT_NE(first.ticket_key, SecretKey{});
}

TEST_F(LifeTest, AStateThatNeedsALaterReleaseIsRefused) {
  ASSERT_TRUE(Life::begin({directory_}).ok());
  std::ofstream(directory_ + "/life") << "epoch 7 horizon_tai_ns 0 needs 9.1.0\n";
  const Result<std::unique_ptr<Life>> life = Life::begin({directory_});
  ASSERT_FALSE(life.ok());
  EXPECT_NE(life.error().message.find("needs driftlock 9.1.0"), std::string::npos);
}

TEST_F(LifeTest, ItsDirectoryIsItsOwnersAlone) {
  ASSERT_TRUE(Life::begin({directory_}).ok());
  EXPECT_EQ(std::filesystem::status(directory_).permissions(), std::filesystem::perms::owner_all);
}

TEST_F(LifeTest, EachLcoreHasAnEpochThatNoOtherLifeHad) {
  const std::array<std::uint32_t, 4> lcores{1, 4, 2, 1};
  std::uint32_t next = 1;
  for (const std::uint32_t count : lcores) {
    auto life = Life::begin({directory_}, {.lcores = count});
    ASSERT_TRUE(life.ok()) << life.error().message;
    EXPECT_EQ((*life)->epoch(), next);
    ASSERT_TRUE((*life)->record_horizon(LeaseHorizon(0), {.earliest_ns = 0}).ok());
    next += count;
  }
}

TEST_F(LifeTest, TheHorizonOutlivesACrashAndTheNextCrash) {
  {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    EXPECT_EQ((*life)->start().leases.horizon.of_all(), kLongAgo);
    ASSERT_TRUE((*life)->record_horizon(LeaseHorizon(12345), {.earliest_ns = 0}).ok());
  }
  // Nothing is recorded in between: the limit of the first life still stands.
  for (int i = 0; i < 2; ++i) {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    EXPECT_EQ((*life)->start().leases.horizon.of_all(), 12345);
  }
}

TEST_F(LifeTest, TheLongerLeasesOfSomeSlotsOutliveACrash) {
  LeaseHorizon horizon(1000);
  horizon.raise(17, 5000);
  horizon.raise(1023, 7000);
  {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    ASSERT_TRUE((*life)->record_horizon(horizon, {.earliest_ns = 900}).ok());
  }
  auto life = Life::begin({directory_});
  ASSERT_TRUE(life.ok());
  EXPECT_EQ((*life)->start().leases.horizon, horizon);
}

TEST_F(LifeTest, AStateDirectoryOfFormat12KeepsItsHorizons) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/life")
      << "epoch 12 horizon_tai_ns 345 map_version 0 written 300 up 9 "
         "latest 310 longer 7:900 home 5 place b:1:2 serial 8\n";
  LeaseHorizon horizon(345);
  horizon.raise(7, 900);
  for (int start = 0; start < 2; ++start) {
    const auto life = Life::begin({directory_});
    EXPECT_EQ(life.value()->start().leases.horizon, horizon);
    EXPECT_EQ(life.value()->start().written_before_boot(), 300);
  }
}

// By a clock that never steps, while the machine stays up.
TEST_F(LifeTest, AClockThatWasSetBetweenTwoLivesIsNoticed) {
  constexpr Nanoseconds kThen = 1000 * kSecond;
  {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    ASSERT_TRUE(
        (*life)->record_horizon(LeaseHorizon(kThen + 9 * kSecond), {.earliest_ns = kThen}).ok());
  }
  auto life = Life::begin({directory_});
  ASSERT_TRUE(life.ok());
  const Interval expected = (*life)->start().expected_time(std::chrono::hours(1), {boottime_ns()});
  constexpr Nanoseconds kTheTestsOwnTime = 60 * kSecond;
  EXPECT_GE(expected.earliest, kThen);
  EXPECT_LT(expected.latest, kThen + kTheTestsOwnTime);
}

TEST_F(LifeTest, OnlyTheOptionLetsAClusterBeginWithLowEpochs) {
  for (const bool by_option : {false, true}) {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
    std::ofstream(directory_ + "/new").close();
    const auto life = Life::begin(
        {directory_}, {.unknown_wait = Duration(1), .new_service = by_option, .in_cluster = true});
    ASSERT_TRUE(life.ok());
    EXPECT_TRUE(life.value()->start().knows_past());
    EXPECT_EQ(life.value()->start().record.may_be_outdated, !by_option);
  }
}

TEST_F(LifeTest, WithoutATraceTheEpochPassesTheTimeOfDay) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/life") << "epoch 5 horizon_tai_ns 0";
  const std::uint32_t today = epoch_around(token_at_unix(std::time(nullptr) * kSecond));
  const auto life = Life::begin({directory_}, {.unknown_wait = Duration(1)});
  EXPECT_GT(life.value()->epoch(), today);
  EXPECT_EQ(life.value()->start().epochs_skipped, life.value()->epoch() - 6);
  EXPECT_TRUE(life.value()->start().tokens.needs_lanes);
  EXPECT_EQ(epoch_around(life.value()->start().tokens.given), life.value()->epoch() - 1);
}

TEST_F(LifeTest, ADirectoryStaysOutdatedUntilItsNodeHasJoined) {
  const Life::Paths paths{.directory = directory_, .trace = directory_ + "/trace"};
  const cluster::StartOptions past{.unknown_wait = Duration(1), .in_cluster = true};
  const auto start = [&](bool joins) {
    const auto life = Life::begin(paths, past);
    const bool is_outdated = life.value()->start().record.may_be_outdated;
    life.value()->remember({.epoch = 9, .map_version = 1, .tokens_end = 77, .has_joined = joins});
    EXPECT_TRUE(life.value()->record_horizon(LeaseHorizon(kSecond), {.earliest_ns = 0}).ok());
    return is_outdated;
  };
  EXPECT_TRUE(start(false));
  EXPECT_TRUE(start(true));
  EXPECT_FALSE(start(false));
  EXPECT_EQ(Life::begin(paths, past).value()->tokens_end(), 77U);
}

TEST_F(LifeTest, TwoDoNotLiveInOneDirectory) {
  auto life = Life::begin({directory_});
  ASSERT_TRUE(life.ok());
  const auto second = Life::begin({directory_});
  ASSERT_FALSE(second.ok());
  EXPECT_NE(second.error().message.find("another driftlockd"), std::string::npos);
}

// By it a cluster tells a restart from a copy that may run beside it.
TEST_F(LifeTest, AHomeIsThisDirectorysAndNoCopys) {
  std::uint64_t home = 0;
  for (int i = 0; i < 2; ++i) {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    EXPECT_NE((*life)->start().record.home, 0U);
    if (i > 0) {
      EXPECT_EQ((*life)->start().record.home, home);
    }
    home = (*life)->start().record.home;
  }
  const std::string copy = directory_ + "-copy";
  std::filesystem::copy(directory_, copy, std::filesystem::copy_options::recursive);
  auto copied = Life::begin({copy});
  ASSERT_TRUE(copied.ok());
  EXPECT_NE((*copied)->start().record.home, home);
  std::filesystem::remove_all(copy);
}

TEST_F(LifeTest, WhatWasSeenInTheClusterIsOnTheDiskWithTheNextRecord) {
  {
    auto life = Life::begin({directory_});
    ASSERT_TRUE(life.ok());
    EXPECT_FALSE((*life)->has_unrecorded_news());
    (*life)->remember({.epoch = 70, .map_version = 60});
    EXPECT_TRUE((*life)->has_unrecorded_news());
    ASSERT_TRUE((*life)->record_horizon(LeaseHorizon(5), {.earliest_ns = 0}).ok());
    EXPECT_FALSE((*life)->has_unrecorded_news());
  }
  auto next = Life::begin({directory_}, {.in_cluster = true});
  ASSERT_TRUE(next.ok());
  EXPECT_EQ((*next)->epoch(), 71U);
  EXPECT_EQ((*next)->start().record.map_version, 60U);
  EXPECT_EQ((*next)->start().leases.horizon.of_all(), 5);
}

// State directory 1, as 80076e9 wrote it.
TEST_F(LifeTest, AStateDirectoryOfTheFirstFormatOpens) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/life") << "epoch 12 horizon_tai_ns 345\n";
  auto life = Life::begin({directory_});
  ASSERT_TRUE(life.ok()) << life.error().message;
  EXPECT_EQ((*life)->epoch(), 13U);
  EXPECT_EQ((*life)->start().leases.horizon.of_all(), 345);
  EXPECT_EQ((*life)->start().record.map_version, 0U);
  // It does not say when it was written: no earlier than the longest lease before.
  EXPECT_EQ((*life)->start().expected_time(Duration(20), {boottime_ns()}).earliest, 325);
  EXPECT_EQ((*life)->start().expected_time(Duration(20), {boottime_ns()}).latest, kNever);
}

TEST_F(LifeTest, AStateDirectoryOfTheSecondFormatIsBelieved) {
  std::filesystem::create_directories(directory_);
  std::ofstream(directory_ + "/life") << "epoch 12 horizon_tai_ns 345 map_version 4 written 300 "
                                         "longer 7:900 home 5 place b:1:2 ended 1\n";
  auto life = Life::begin({directory_}, {.unknown_wait = Duration(kSecond)});
  ASSERT_TRUE(life.ok()) << life.error().message;
  EXPECT_TRUE((*life)->start().knows_past());
  EXPECT_EQ((*life)->epoch() - (*life)->start().epochs_skipped, 13U);
  EXPECT_EQ((*life)->start().leases.horizon.of(7), 900);
}

TEST_F(LifeTest, ADamagedFileIsNotTakenForANewLife) {
  { ASSERT_TRUE(Life::begin({directory_}).ok()); }
  std::ofstream(directory_ + "/life", std::ios::trunc) << "epo";
  const auto life = Life::begin({directory_});
  ASSERT_FALSE(life.ok());
  EXPECT_NE(life.error().message.find("damaged"), std::string::npos);
}

}  // namespace node_life_test
}  // namespace driftlock
