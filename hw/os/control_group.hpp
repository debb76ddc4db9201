// The limits that this process's control groups set (cgroup v1 and v2).
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace driftlock {

// `root`: where /proc and /sys are. Both functions find no limit if those cannot be read.
[[nodiscard]] bool has_cpu_quota(const std::filesystem::path& root = "/");
[[nodiscard]] std::optional<std::int64_t> group_memory_limit(
    const std::filesystem::path& root = "/");

}  // namespace driftlock
