#include "src/command/agent/group_mounts.hpp"

#include <fcntl.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>

#include "hw/os/descriptor.hpp"
#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {
namespace {

// The kernel writes blanks and backslashes in a path as three octal digits after a backslash.
std::string unescaped(std::string_view field) {
  std::string text(take_until(field, '\\'));
  while (field.size() >= 3) {
    unsigned code = 0;
    std::from_chars(field.begin(), field.begin() + 3, code, 8);
    field.remove_prefix(3);
    text += static_cast<char>(code);
    text += take_until(field, '\\');
  }
  return text;
}

bool is_hidden(const GroupMount& mount) {
  const Descriptor folder(open(mount.folder.c_str(), O_PATH | O_CLOEXEC));
  const std::string about = read_kernel_file("/proc/self/fdinfo/" + std::to_string(folder.get()));
  return number_after(about, "mnt_id:") != mount.id;
}

}  // namespace

std::optional<std::string_view> GroupMount::path_of(std::string_view group) const {
  const std::string_view top = root == "/" ? "" : std::string_view(root);
  if (!group.starts_with(top)) return std::nullopt;
  const std::string_view below = group.substr(top.size());
  if (below.empty() || below == "/") return "";
  // A group outside the reader's cgroup namespace is named through "..".
  if (below.front() != '/' || below == "/.." || below.starts_with("/../")) return std::nullopt;
  return below;
}

// A line is "ID PARENT DEVICE ROOT FOLDER OPTIONS [TAGS] - TYPE SOURCE OPTIONS".
std::vector<GroupMount> parse_group_mounts(std::string_view mountinfo) {
  std::vector<GroupMount> mounts;
  while (!mountinfo.empty()) {
    std::string_view line = take_until(mountinfo, '\n');
    std::string_view kind = line.substr(std::min(line.find(" - "), line.size()));
    const bool is_first_version = kind.starts_with(" - cgroup ");
    if (!is_first_version && !kind.starts_with(" - cgroup2 ")) continue;
    GroupMount& mount = mounts.emplace_back();
    mount.id = leading_number(take_until(line, ' '));
    take_until(line, ' ');
    take_until(line, ' ');
    mount.root = unescaped(take_until(line, ' '));
    mount.folder = unescaped(take_until(line, ' '));
    if (is_first_version)
      mount.controllers.append(",").append(kind.substr(kind.rfind(' ') + 1)).append(",");
  }
  return mounts;
}

std::vector<GroupMount> visible_group_mounts() {
  std::ostringstream mountinfo;
  mountinfo << std::ifstream("/proc/self/mountinfo").rdbuf();
  std::vector<GroupMount> mounts = parse_group_mounts(mountinfo.str());
  std::erase_if(mounts, is_hidden);
  std::ranges::stable_sort(mounts, {}, [](const GroupMount& each) { return each.root.size(); });
  return mounts;
}

}  // namespace driftlock::cli
