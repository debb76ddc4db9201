#include "src/command/run/process_tree.hpp"

#include <dirent.h>
#include <unistd.h>

#include <sys/wait.h>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>

namespace driftlock::cli {
namespace {

std::optional<ProcessEntry> read_entry(const std::string& pid) {
  std::ifstream file("/proc/" + pid + "/stat");
  std::string line;
  if (!std::getline(file, line)) return std::nullopt;
  // A program's name may hold spaces and parentheses: the fields begin after the last one.
  const std::size_t name_end = line.rfind(')');
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(line.substr(name_end + 1));
  ProcessEntry entry;
  entry.pid = static_cast<pid_t>(std::atol(pid.c_str()));
  if (!(fields >> entry.state >> entry.parent >> entry.group)) return std::nullopt;
  return entry;
}

std::vector<ProcessEntry> all_processes() {
  std::vector<ProcessEntry> all;
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir("/proc"), closedir);
  if (!directory) return all;
  while (const dirent* each = readdir(directory.get())) {
    if (each->d_name[0] < '1' || each->d_name[0] > '9') continue;
    if (const auto entry = read_entry(each->d_name)) all.push_back(*entry);
  }
  return all;
}

}  // namespace

std::vector<ProcessEntry> descendants_of(pid_t root) {
  const std::vector<ProcessEntry> others = all_processes();
  std::vector<ProcessEntry> found;
  std::vector<pid_t> parents{root};
  while (!parents.empty()) {
    const pid_t parent = parents.back();
    parents.pop_back();
    for (const ProcessEntry& each : others) {
      if (each.parent != parent) continue;
      parents.push_back(each.pid);
      if (each.state != 'Z' && each.state != 'X') found.push_back(each);
    }
  }
  return found;
}

bool has_children() {
  siginfo_t info{};
  return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

char process_state(pid_t pid) {
  const auto entry = read_entry(std::to_string(pid));
  return entry ? entry->state : '?';
}

Killed kill_descendants() {
  const std::vector<ProcessEntry> left = descendants_of(getpid());
  bool any = false;
  for (const ProcessEntry& each : left) any |= kill(each.pid, SIGKILL) == 0;
  if (left.empty()) return Killed::kNoneLeft;
  return any ? Killed::kSome : Killed::kNotAllowed;
}

}  // namespace driftlock::cli
