#include "src/node/state/state_file.hpp"

#include <gtest/gtest.h>

#include <sys/stat.h>
#include <unistd.h>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "src/node/state/life.hpp"

namespace driftlock {
namespace state_file_test {

class StateFile : public ::testing::Test {
 protected:
  StateFile() { std::filesystem::create_directories(directory_); }
  ~StateFile() override { std::filesystem::remove_all(directory_); }
  [[nodiscard]] std::string content() const {
    std::ifstream file(directory_ + "/f");
    std::ostringstream all;
    all << file.rdbuf();
    return all.str();
  }

  const std::string directory_ =
      testing::TempDir() + "driftlock-state-file-" + std::to_string(getpid());
};

TEST_F(StateFile, ChangesPlacesWithTheOneBefore) {
  for (const char* text : {"first", "other", "third"}) {
    ASSERT_TRUE(replace_file(directory_, "f", text, 0600).ok());
    EXPECT_EQ(content(), text);
  }
  ASSERT_TRUE(replace_file(directory_, "f", "short", 0600).ok());
  ASSERT_TRUE(replace_file(directory_, "f", "s", 0600).ok());
  EXPECT_EQ(content(), "s");
}

// The inodes are two from the second time on: a full disk has nothing to give.
TEST_F(StateFile, NeedsNothingNewOfTheDisk) {
  const auto inode = [this](const char* name) {
    struct stat found {};
    stat((directory_ + "/" + name).c_str(), &found);
    return found.st_ino;
  };
  ASSERT_TRUE(replace_file(directory_, "f", "a", 0600).ok());
  ASSERT_TRUE(replace_file(directory_, "f", "b", 0600).ok());
  const auto one = inode("f");
  const auto other = inode("f.new");
  ASSERT_TRUE(replace_file(directory_, "f", "c", 0600).ok());
  if (inode("f.new") != one) GTEST_SKIP() << "this file system exchanges no names";
  EXPECT_EQ(inode("f"), other);
}

TEST_F(StateFile, SaysWhatIsWrongWithADisk) {
  EXPECT_EQ(disk_trouble(directory_), "");
  EXPECT_NE(disk_trouble(directory_ + "/none"), "");
}

// What was promised while the disk failed is known to the next incarnation.
TEST_F(StateFile, AHorizonInMemoryOutlivesTheProcess) {
  const std::string standby = directory_ + "/memory";
  std::filesystem::create_directories(standby);
  const std::string state = directory_ + "/state";
  const Nanoseconds step_ns = 7200 * kSecond;  // back, between the two records
  {
    auto life = Life::begin({state, standby});
    ASSERT_TRUE(life.ok()) << life.error().message;
    ASSERT_TRUE((*life)->record_horizon(LeaseHorizon(1000), {.earliest_ns = 0}).ok());
    ASSERT_TRUE((*life)->record_fallback_horizon({600 * kSecond - step_ns}, {-step_ns}).ok());
  }
  auto next = Life::begin({state, standby});
  ASSERT_TRUE(next.ok());
  EXPECT_GT((*next)->start().leases.unrecorded, Duration::zero());
  EXPECT_LE((*next)->start().leases.unrecorded, Duration(step_ns / 2));
}

// State directory 14: the wait stays owed until a horizon covers it.
TEST_F(StateFile, AHorizonInMemoryThatMayBeLostIsWaitedFor) {
  const std::string standby = directory_ + "/memory";
  std::filesystem::create_directories(standby);
  const auto begin = [&] {
    return std::move(Life::begin({directory_ + "/state", standby}).value());
  };
  const std::string stem = begin()->memory_stem();
  EXPECT_EQ(begin()->start().leases.unrecorded, Duration::zero());
  std::filesystem::remove(stem);
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(begin()->start().leases.unrecorded, std::chrono::seconds(8));
  ASSERT_TRUE(begin()->record_horizon(LeaseHorizon(1000), {.earliest_ns = 0}, true).ok());
  EXPECT_TRUE(std::filesystem::is_empty(standby));
  EXPECT_EQ(begin()->start().leases.unrecorded, Duration::zero());
}

TEST_F(StateFile, ReadsTheHorizonInMemoryOfAnEarlierRelease) {
  const std::string standby = directory_ + "/memory";
  std::filesystem::create_directories(standby);
  const std::string state = directory_ + "/state";
  ASSERT_TRUE(Life::begin({state, standby}).value()->record_fallback_horizon({1}, {0}).ok());
  for (const auto& file : std::filesystem::directory_iterator(standby))
    std::ofstream(file.path()) << "5000    \n";
  EXPECT_EQ(Life::begin({state, standby}).value()->start().leases.horizon.last(), 5000);
}

}  // namespace state_file_test
}  // namespace driftlock
