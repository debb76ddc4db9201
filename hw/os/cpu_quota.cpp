#include "hw/os/cpu_quota.hpp"

#include <fstream>
#include <string>

namespace driftlock {
namespace {

// Each group above limits it too. In a container the mount may begin at any of them.
bool is_limited(const std::filesystem::path& mount, std::filesystem::path group, const char* file) {
  for (group = group.relative_path();; group = group.parent_path()) {
    long long quota_us = 0;  // none: "max", or -1
    if (std::ifstream(mount / group / file) >> quota_us && quota_us > 0) return true;
    if (group.empty()) return false;
  }
}

}  // namespace

bool has_cpu_quota(const std::filesystem::path& root) {
  const std::filesystem::path mounts = root / "sys/fs/cgroup";
  std::ifstream groups(root / "proc/self/cgroup");
  std::string number;
  std::string controllers;
  std::string group;
  while (std::getline(groups, number, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, group)) {
    if (controllers.empty() && is_limited(mounts, group, "cpu.max")) return true;
    const bool has_cpu = ("," + controllers + ",").find(",cpu,") != std::string::npos;
    if (has_cpu && is_limited(mounts / "cpu", group, "cpu.cfs_quota_us")) return true;
  }
  return false;
}

}  // namespace driftlock
