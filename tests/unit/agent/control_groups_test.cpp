// Files of control groups of version 2. tests/clients/agent_test.py uses the machine's own groups.
#include "src/command/agent/control_groups.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace driftlock::cli::control_groups_test {

TEST(ControlGroups, TheTightestLimitOfAllParentsCountsWithoutCaches) {
  const std::filesystem::path root = ::testing::TempDir() + "groups" + std::to_string(getpid());
  std::filesystem::create_directories(root / "pod/a:b");
  const auto write = [&](const char* name, const char* text) {
    std::ofstream(root / name) << text;
  };
  write("cgroup.controllers", "cpu memory\n");
  write("pod/memory.max", "1000\n");
  write("pod/memory.stat", "anon 400\nfile 500\nanon_thp 300\nshmem 100\n");
  write("pod/cpu.max", "max 100000\n");
  write("pod/a:b/memory.max", "max\n");
  write("pod/a:b/cpu.max", "25000 100000\n");
  write("pod/a:b/cpu.stat", "nr_throttled 7\nthrottled_usec 9000000\n");
  ControlGroups groups(root);
  groups.begin_round(kSecond);
  EXPECT_EQ(groups.signs_of("0::/pod/a:b\n").throttled, 0);

  write("pod/a:b/cpu.stat", "nr_throttled 9\nthrottled_usec 9500000\n");
  write("pod/a:b/io.pressure", "some avg10=9.00 total=900000\nfull avg10=1.00 total=250000\n");
  write("pod/a:b/cpu.pressure", "some avg10=9.00 total=900000\n");
  write("pod/a:b/cgroup.events", "populated 1\nfrozen 1\n");
  groups.begin_round(2 * kSecond);
  const HostSigns signs = groups.signs_of("0::/pod/a:b\n");
  EXPECT_EQ(signs.memory, 5000);
  EXPECT_EQ(signs.processor_limit, 2500);
  EXPECT_EQ(signs.throttled, 5000);
  EXPECT_EQ(signs.io_stall, 2500);
  EXPECT_EQ(signs.processor_stall, 0);
  EXPECT_EQ(signs.state, HostSigns::kFrozen);
  EXPECT_EQ(groups.signs_of("0::/../pod\n").memory, 0);
  std::filesystem::remove_all(root);
}

}  // namespace driftlock::cli::control_groups_test
