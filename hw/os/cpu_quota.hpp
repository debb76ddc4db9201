// Whether a control group limits this process's processor time (cgroup v1 and v2).
#pragma once

#include <filesystem>

namespace driftlock {

// `root`: where /proc and /sys are. False where they tell of no limit.
[[nodiscard]] bool has_cpu_quota(const std::filesystem::path& root = "/");

}  // namespace driftlock
