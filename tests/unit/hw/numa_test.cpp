// The processors near a NIC, in a copy of the sysfs of a machine with two sockets.
#include "hw/os/numa.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <thread>

namespace driftlock {
namespace numa_test {

TEST(Numa, ADeviceHasTheProcessorsOfItsNode) {
  const std::string root = testing::TempDir() + "numa" + std::to_string(getpid());
  for (const char* each : {"0/cpu0", "1/cpu1", "0/cpu2", "1/cpu3"})
    std::filesystem::create_directories(root + "/sys/devices/system/node/node" + each);
  EXPECT_TRUE(cpus_near("/sys", root).empty());
  std::ofstream(root + "/sys/numa_node") << "-1\n";
  EXPECT_TRUE(cpus_near("/sys", root).empty());
  std::ofstream(root + "/sys/numa_node") << "1\n";
  EXPECT_EQ(cpus_near("/sys", root), (std::vector{1, 3}));
  std::filesystem::remove_all(root);
}

TEST(Numa, ABoundThreadStaysWhereItIs) {
  std::jthread([] {
    const int cpu = sched_getcpu();
    prefer_cpus({cpu});
    prefer_cpus({cpu == 0 ? 1 : 0});
    cpu_set_t cpus{};
    sched_getaffinity(0, sizeof(cpus), &cpus);
    EXPECT_EQ(CPU_COUNT(&cpus), 1);
    EXPECT_TRUE(CPU_ISSET(cpu, &cpus));
  }).join();
}

}  // namespace numa_test
}  // namespace driftlock
