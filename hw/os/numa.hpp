// NUMA nodes, as sysfs shows them. `root`: where /sys is.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace driftlock {

// Negative if the kernel does not know the device's node.
[[nodiscard]] inline int numa_node_of(const std::string& device_path) {
  int node = -1;
  std::ifstream(device_path + "/numa_node") >> node;
  return node;
}

// The processors on the NUMA node of a device. Empty if the kernel does not know its node.
[[nodiscard]] inline std::vector<int> cpus_near(const std::string& device_path,
                                                const std::string& root = "") {
  const int node = numa_node_of(root + device_path);
  const std::string cpu = root + "/sys/devices/system/node/node" + std::to_string(node) + "/cpu";
  std::vector<int> cpus;
  std::error_code ignored;
  for (int i = 0; node >= 0 && i < CPU_SETSIZE; ++i) {
    if (std::filesystem::exists(cpu + std::to_string(i), ignored)) cpus.push_back(i);
  }
  return cpus;
}

// Limits the calling thread to those of `cpus` that it may use, if there are any.
inline void prefer_cpus(const std::vector<int>& cpus) {
  cpu_set_t allowed{};
  cpu_set_t chosen{};
  pthread_getaffinity_np(pthread_self(), sizeof(allowed), &allowed);
  for (const int cpu : cpus) {
    if (CPU_ISSET(cpu, &allowed)) CPU_SET(cpu, &chosen);
  }
  if (CPU_COUNT(&chosen) != 0) pthread_setaffinity_np(pthread_self(), sizeof(chosen), &chosen);
}

}  // namespace driftlock
