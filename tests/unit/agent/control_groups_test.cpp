// Files and mounts of control groups. tests/clients/agent_test.py uses the machine's own groups.
#include "src/command/agent/control_groups.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace driftlock::cli::control_groups_test {

class ControlGroupFiles : public ::testing::Test {
 protected:
  ~ControlGroupFiles() override { std::filesystem::remove_all(folder_); }

  void write(const std::string& name, const char* text) const {
    std::filesystem::create_directories((folder_ / name).parent_path());
    std::ofstream(folder_ / name) << text;
  }
  // The folder is the only mount. It shows the group `root` of a hierarchy.
  [[nodiscard]] ControlGroups mounted(const std::string& root, const std::string& kind,
                                      std::uint64_t swap_bytes = 0) const {
    const std::string escaped = folder_.parent_path().string() + "/my\\040groups" + number_;
    ControlGroups groups(parse_group_mounts("27 1 8:1 / / rw - ext4 /dev/sda1 rw\n36 27 0:32 " +
                                            root + " " + escaped + " rw shared:9 - " + kind +
                                            "\n"));
    groups.begin_round(kSecond, swap_bytes);
    return groups;
  }

  static constexpr const char* kUnified = "cgroup2 cgroup2 rw";

 private:
  const std::string number_ = std::to_string(getpid());
  const std::filesystem::path folder_ = ::testing::TempDir() + "my groups" + number_;
};

TEST_F(ControlGroupFiles, EachLimitOfAGroupAndItsParentsCountsWithoutCaches) {
  write("pod/memory.max", "1000\n");
  write("pod/memory.stat", "anon 400\nfile 500\nanon_thp 300\nshmem 100\n");
  write("pod/cpu.max", "max 100000\n");
  write("pod/pids.max", "50\n");
  write("pod/pids.current", "7\n");
  write("pod/a:b/memory.max", "800\n");
  write("pod/a:b/memory.stat", "anon 200\n");
  write("pod/a:b/pids.max", "max\n");
  write("pod/a:b/cpu.max", "25000 100000\n");
  write("pod/a:b/cpu.stat", "nr_throttled 7\nthrottled_usec 9000000\n");
  ControlGroups groups = mounted("/", kUnified);
  EXPECT_EQ(groups.signs_of("0::/pod/a:b\n").host.throttled, 0);

  write("pod/a:b/cpu.stat", "nr_throttled 9\nthrottled_usec 9500000\n");
  write("pod/a:b/io.pressure", "some avg10=9.00 total=900000\nfull avg10=1.00 total=250000\n");
  write("pod/a:b/cpu.pressure", "some avg10=9.00 total=900000\n");
  write("pod/a:b/cgroup.events", "populated 1\nfrozen 1\n");
  groups.begin_round(2 * kSecond, 0);
  const GroupSigns signs = groups.signs_of("0::/pod/a:b\n");
  EXPECT_FALSE(signs.is_hidden);
  EXPECT_EQ(signs.memory.share(), 0.25F);
  EXPECT_EQ(signs.parent_memory.share(), 0.5F);
  EXPECT_EQ(signs.tasks.used, 7);
  EXPECT_EQ(signs.host.memory, 5000);
  EXPECT_EQ(signs.host.processor_limit, 2500);
  EXPECT_EQ(signs.host.throttled, 5000);
  EXPECT_EQ(signs.host.io_stall, 2500);
  EXPECT_EQ(signs.host.processor_stall, 0);
  EXPECT_EQ(signs.host.state, HostSigns::kFrozen);
}

TEST_F(ControlGroupFiles, RepeatedKillsAndFailedForksAreReportedForAWhile) {
  write("job/memory.max", "1000\n");
  write("job/pids.max", "50\n");
  ControlGroups groups = mounted("/", kUnified);
  const auto at = [&](int second, int kills, int forks) {
    write("job/memory.events",
          ("max 900\noom_kill " + std::to_string(kills) + "\noom_group_kill 0\n").c_str());
    write("job/pids.events", ("max " + std::to_string(forks) + "\n").c_str());
    groups.begin_round(second * kSecond, 0);
    const GroupSigns signs = groups.signs_of("0::/job\n");
    return std::pair(signs.memory.is_refused(), signs.tasks.is_refused());
  };
  EXPECT_EQ(at(2, 7, 7), std::pair(false, false)) << "those are of an earlier time";
  EXPECT_EQ(at(3, 8, 7), std::pair(false, false));
  EXPECT_EQ(at(20, 9, 7), std::pair(true, false));
  EXPECT_EQ(at(22, 9, 12), std::pair(true, true));
  EXPECT_EQ(at(30, 9, 12), std::pair(false, false));
  EXPECT_EQ(at(100, 10, 12), std::pair(false, false));
}

TEST_F(ControlGroupFiles, TheSwapSpaceThatAGroupMayUseAddsToItsLimit) {
  write("a/memory.max", "1000\n");
  write("a/memory.stat", "anon 990\n");
  write("a/memory.swap.current", "10\n");
  for (const auto& [swap_max, limit] : {std::pair("max\n", 4000), {"0\n", 1000}, {"500\n", 1500}}) {
    write("a/memory.swap.max", swap_max);
    const Amount memory = mounted("/", kUnified, 3000).signs_of("0::/a\n").memory;
    EXPECT_EQ(memory.used, 1000);
    EXPECT_EQ(memory.limit, limit);
  }
}

TEST_F(ControlGroupFiles, AContainerOfVersion1SeesItsOwnGroupAndNoOther) {
  write("memory.limit_in_bytes", "1000\n");
  write("memory.stat", "total_rss 900\n");
  ControlGroups groups = mounted("/docker/agent", "cgroup cgroup rw,memory");
  EXPECT_EQ(groups.signs_of("4:memory:/docker/agent\n0::/\n").memory.used, 900);
  for (const std::string other : {"/", "/docker", "/docker/agent2", "/docker/job"}) {
    const GroupSigns signs = groups.signs_of("4:memory:" + other + "\n0::/\n");
    EXPECT_TRUE(signs.is_hidden) << other;
    EXPECT_EQ(signs.memory.limit, 0) << other;
  }
}

TEST_F(ControlGroupFiles, ACgroupNamespaceHidesOtherGroupsUnlessTheHostsAreMounted) {
  write("memory.max", "1000\n");
  write("job/memory.max", "2000\n");
  const GroupSigns hidden = mounted("/", kUnified).signs_of("0::/../job\n");
  EXPECT_TRUE(hidden.is_hidden);
  EXPECT_EQ(hidden.memory.limit, 0);
  EXPECT_EQ(mounted("/..", kUnified).signs_of("0::/../job\n").memory.limit, 2000);
  EXPECT_TRUE(mounted("/../..", kUnified).signs_of("0::/../job\n").is_hidden);
}

}  // namespace driftlock::cli::control_groups_test
