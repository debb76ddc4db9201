// GroupMount: where this process sees a hierarchy of control groups, by /proc/self/mountinfo
// (proc_pid_mountinfo(5)). In a container, a mount may show only a part of its hierarchy.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace driftlock::cli {

struct GroupMount {
  std::uint64_t id = 0;
  std::string controllers;  // version 1: the mount's options, as ",rw,cpu,cpuacct,"; else empty
  std::string root;         // the group at the mount point, as /proc/PID/cgroup names it
  std::string folder;       // the mount point

  // The part of the group's path below the mount point: empty, or with a leading slash. Nothing if
  // the mount does not show the group.
  [[nodiscard]] std::optional<std::string_view> path_of(std::string_view group) const;
};

[[nodiscard]] std::vector<GroupMount> parse_group_mounts(std::string_view mountinfo);
// This process's mounts that no later mount hides. Those that show most come first.
[[nodiscard]] std::vector<GroupMount> visible_group_mounts();

}  // namespace driftlock::cli
