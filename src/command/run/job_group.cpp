#include "src/command/run/job_group.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <spawn.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <utility>
#include <vector>

#include "hw/os/errno_error.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kGroupPrefix = "driftlock-job-";

bool has_this_process(const std::string& group) {
  std::ifstream members(group + "/cgroup.procs");
  const pid_t own = getpid();
  for (pid_t pid = 0; members >> pid;) {
    if (pid == own) return true;
  }
  return false;
}

// In a container the mount may show another part of the hierarchy than /proc names.
Result<std::string> own_group() {
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    if (!line.starts_with("0::")) continue;
    for (const char* mount : {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"}) {
      struct statfs system {};
      if (statfs(mount, &system) != 0 || system.f_type != CGROUP2_SUPER_MAGIC) continue;
      const std::string group = mount + line.substr(3);
      if (has_this_process(group)) return group;
    }
  }
  return Error{"this process is in no control group of version 2 under /sys/fs/cgroup"};
}

bool has_limits(const std::string& group) {
  for (const char* file : {"/memory.max", "/memory.high", "/cpu.max"}) {
    std::string limit;
    if (std::ifstream(group + file) >> limit && limit != "max") return true;
  }
  return false;
}

std::vector<std::filesystem::path> groups_in(const std::filesystem::path& group) {
  std::vector<std::filesystem::path> found;
  std::error_code trouble;
  std::error_code ignored;
  for (std::filesystem::directory_iterator each(group, trouble), end; !trouble && each != end;
       each.increment(trouble)) {
    if (each->is_directory(ignored)) found.push_back(each->path());
  }
  return found;
}

void remove_group(const std::filesystem::path& group) {
  if (rmdir(group.c_str()) == 0) return;
  for (const auto& below : groups_in(group)) remove_group(below);
  rmdir(group.c_str());
}

Descriptor lock_folder(const std::string& path, int how) {
  Descriptor folder(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return flock(folder.get(), how | LOCK_NB) == 0 ? std::move(folder) : Descriptor();
}

// A group stays behind if both processes of its `run` are killed.
void remove_abandoned_groups(const std::string& parent) {
  for (const auto& group : groups_in(parent)) {
    if (!group.filename().string().starts_with(kGroupPrefix)) continue;
    if (const Descriptor unused = lock_folder(group, LOCK_EX); unused.is_open())
      remove_group(group);
  }
}

bool write_control(int folder, const char* file, char value) {
  const Descriptor control(openat(folder, file, O_WRONLY | O_CLOEXEC));
  return write(control.get(), &value, 1) == 1;
}

}  // namespace

JobGroup::JobGroup(std::string path, Descriptor folder)
    : path_(std::move(path)), folder_(std::move(folder)) {}

Result<JobGroup> JobGroup::make(bool despite_limits) {
  constexpr int kTriesMax = 20;
  const Result<std::string> parent = own_group();
  if (!parent.ok()) return parent.error();
  if (!despite_limits && has_limits(parent.value())) return Error{parent.value() + " has limits"};
  remove_abandoned_groups(parent.value());
  // Another `run` can take the new group for an abandoned one until it is locked.
  for (int tries = 0; tries < kTriesMax; ++tries) {
    std::string path = parent.value() + "/" + kGroupPrefix + "XXXXXX";
    if (mkdtemp(path.data()) == nullptr) break;
    Descriptor folder = lock_folder(path, LOCK_EX);
    // The job may change its user, and then read the files of its group.
    if (folder.is_open() && chmod(path.c_str(), 0755) == 0)
      return JobGroup(std::move(path), std::move(folder));
    rmdir(path.c_str());
  }
  return errno_error("cannot make a control group in " + parent.value());
}

bool JobGroup::enter() const {
  return write_control(folder_.get(), "cgroup.procs", '0');
}

bool JobGroup::can_kill() const {
  return faccessat(folder_.get(), "cgroup.kill", W_OK, 0) == 0;
}

void JobGroup::kill_members() const {
  write_control(folder_.get(), "cgroup.kill", '1');
}

bool JobGroup::set_frozen(bool is_frozen) const {
  return write_control(folder_.get(), "cgroup.freeze", is_frozen ? '1' : '0');
}

bool JobGroup::has_frozen() const {
  std::string events;
  std::getline(std::ifstream(path_ + "/cgroup.events"), events, '\0');
  return events.find("frozen 1") != std::string::npos;
}

bool JobGroup::contains(pid_t pid) const {
  std::string groups;
  std::getline(std::ifstream("/proc/" + std::to_string(pid) + "/cgroup"), groups, '\0');
  return groups.find(path_.substr(path_.rfind('/'))) != std::string::npos;
}

// The guard is a shell in a session of its own. So whatever kills `run` by its name, its command
// line, its file or its process group misses the guard.
pid_t JobGroup::start_guard(int alive) const {
  const Descriptor control(openat(folder_.get(), "cgroup.kill", O_WRONLY | O_CLOEXEC));
  if (!control.is_open()) return 0;
  std::array<std::string, 3> words{"sh", "-c",
                                   "trap '' HUP INT QUIT TERM USR1 USR2; read _; echo 1"};
  const std::array<char*, 4> arguments{words[0].data(), words[1].data(), words[2].data(), nullptr};
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, alive, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&files, control.get(), STDOUT_FILENO);
  posix_spawn_file_actions_addclose(&files, STDERR_FILENO);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  pid_t guard = 0;
  const int error =
      posix_spawn(&guard, "/bin/sh", &files, &attributes, arguments.data(), &arguments.back());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error == 0 ? guard : 0;
}

void JobGroup::remove() const {
  remove_group(path_);
}

}  // namespace driftlock::cli
