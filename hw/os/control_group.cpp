#include "hw/os/control_group.hpp"

#include <algorithm>
#include <fstream>
#include <string>

#include "src/base/text_lists.hpp"

namespace driftlock {
namespace {

// The lowest number in one of these files, of the process's group or of a group above it. In a
// container the mount may begin at any of them. A file without a limit has "max", or -1.
std::optional<std::int64_t> lowest_limit(const std::filesystem::path& root, const char* controller,
                                         const char* file_of_v1, const char* file_of_v2) {
  std::optional<std::int64_t> lowest;
  std::ifstream groups(root / "proc/self/cgroup");
  std::string number;
  std::string controllers;
  std::string path;
  while (std::getline(groups, number, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    const bool is_v2 = controllers.empty();
    if (!is_v2 && !std::ranges::contains(split(controllers, ','), controller)) continue;
    const std::filesystem::path mount = root / "sys/fs/cgroup" / (is_v2 ? "" : controller);
    for (auto group = std::filesystem::path(path).relative_path();; group = group.parent_path()) {
      std::int64_t limit = 0;
      if (std::ifstream(mount / group / (is_v2 ? file_of_v2 : file_of_v1)) >> limit && limit > 0)
        lowest = std::min(limit, lowest.value_or(limit));
      if (group.empty()) break;
    }
  }
  return lowest;
}

}  // namespace

bool has_cpu_quota(const std::filesystem::path& root) {
  return lowest_limit(root, "cpu", "cpu.cfs_quota_us", "cpu.max").has_value();
}

std::optional<std::int64_t> group_memory_limit(const std::filesystem::path& root) {
  return lowest_limit(root, "memory", "memory.limit_in_bytes", "memory.max");
}

}  // namespace driftlock
