#include "src/command/agent/process_table.hpp"

#include <dirent.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "src/command/agent/kernel_files.hpp"

namespace driftlock::cli {

std::optional<ProcessStatus> status_of(pid_t process) {
  const std::string text = read_kernel_file("/proc/" + std::to_string(process) + "/stat");
  // The state follows the program's name, which may contain parentheses.
  const std::size_t name_end = text.rfind(") ");
  if (name_end == std::string::npos) return std::nullopt;
  std::string_view rest = std::string_view(text).substr(name_end + 2);
  const std::string_view state = take_until(rest, ' ');
  std::array<std::uint64_t, 25> field{};  // by its number in the man page
  for (std::size_t i = 4; i < field.size(); ++i) field[i] = leading_number(take_until(rest, ' '));
  const auto ticks_per_second = static_cast<std::uint64_t>(sysconf(_SC_CLK_TCK));
  return ProcessStatus{
      .pid = process,
      .parent = static_cast<pid_t>(field[4]),
      .group = static_cast<pid_t>(field[5]),
      .session = static_cast<pid_t>(field[6]),
      .is_stopped = state == "T" || state == "t",
      .started_ticks = field[22],
      .processor_ms = (field[14] + field[15] + field[16] + field[17]) * 1000 / ticks_per_second,
      .faults = field[10] + field[11] + field[12] + field[13],
      .faults_of_children = field[11] + field[13],
      .threads = field[20],
      .virtual_bytes = field[23],
      .resident_bytes = field[24] * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE))};
}

void ProcessTable::add(const ProcessStatus& status, std::uint64_t scan) {
  Entry& entry = entries_[status.pid];
  children_.erase({entry.parent, status.pid});
  entry = {status.parent, status.started_ticks, scan};
  children_.emplace(status.parent, status.pid);
}

void ProcessTable::refresh() {
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(opendir("/proc"), closedir);
  if (!folder) return;
  ++scans_;
  std::map<pid_t, Entry> ended = std::exchange(entries_, {});
  while (const dirent* entry = readdir(folder.get())) {
    const auto process = static_cast<pid_t>(leading_number(entry->d_name));
    if (process == 0) continue;
    if (auto known = ended.extract(process)) {
      entries_.insert(entries_.end(), std::move(known));
    } else if (const std::optional<ProcessStatus> status = status_of(process)) {
      add(*status, scans_);
    }
  }
  for (const auto& [process, entry] : ended) children_.erase({entry.parent, process});
}

std::vector<pid_t> ProcessTable::add_line(pid_t process) {
  constexpr std::size_t kAncestorsMax = 64;
  std::vector<pid_t> ancestors;
  for (auto each = status_of(process); each && ancestors.size() < kAncestorsMax;
       each = status_of(each->parent)) {
    const auto known = entries_.find(each->pid);
    if (known == entries_.end() || known->second.started_ticks != each->started_ticks)
      add(*each, 0);
    if (each->pid != process) ancestors.push_back(each->pid);
  }
  return ancestors;
}

std::vector<pid_t> ProcessTable::children_of(pid_t parent) const {
  std::vector<pid_t> children;
  for (auto each = children_.lower_bound({parent, 0});
       each != children_.end() && each->first == parent; ++each)
    children.push_back(each->second);
  return children;
}

std::vector<ProcessStatus> ProcessTable::tree_of(pid_t root) const {
  std::vector<ProcessStatus> tree;
  if (const std::optional<ProcessStatus> status = status_of(root)) tree.push_back(*status);
  for (std::size_t i = 0; i < tree.size(); ++i) {
    const pid_t parent = tree[i].pid;
    for (auto each = children_.lower_bound({parent, 0});
         each != children_.end() && each->first == parent && tree.size() < kTreeMax; ++each) {
      // The number of the parent or of the child may have been given to another process.
      const std::optional<ProcessStatus> child = status_of(each->second);
      if (child && child->parent == parent) tree.push_back(*child);
    }
  }
  return tree;
}

}  // namespace driftlock::cli
