#include "src/command/run/process_tree.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"

namespace driftlock::cli {
namespace {

struct StatFields {
  char state = '?';
  pid_t parent = 0;
  pid_t group = 0;
};

struct Child {
  pid_t pid = 0;
  pid_t parent = 0;
};

std::string process_folder(pid_t pid) {
  return "/proc/" + std::to_string(pid);
}

StatFields read_stat_fields(pid_t pid) {
  std::string text;
  std::getline(std::ifstream(process_folder(pid) + "/stat"), text, '\0');
  // A program's name may hold any character: the fields begin after the last parenthesis.
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  StatFields status;
  fields >> status.state >> status.parent >> status.group;
  return status;
}

void add_children(pid_t parent, std::vector<Child>& children) {
  std::error_code trouble;
  for (std::filesystem::directory_iterator thread(process_folder(parent) + "/task", trouble), end;
       !trouble && thread != end; thread.increment(trouble)) {
    std::ifstream list(thread->path() / "children");
    for (pid_t pid = 0; list >> pid;) children.push_back({pid, parent});
  }
}

// A process's folder serves as a pidfd: the signal cannot reach a later process with the same id.
void signal_process(const Descriptor& folder, pid_t pid, int signal) {
  if (syscall(SYS_pidfd_send_signal, folder.get(), signal, nullptr, 0) != 0 && errno != ESRCH)
    kill(pid, signal);  // before Linux 5.1, or under a seccomp filter
}

// A process that shows as a zombie is signalled too: only its main thread may have ended.
void signal_if(pid_t root, int signal,
               const std::function<bool(pid_t, const StatFields&)>& is_meant) {
  std::vector<Child> found;
  add_children(root, found);
  while (!found.empty()) {
    const Child child = found.back();  // the newest first: it may be about to fork and end
    found.pop_back();
    const Descriptor folder(open(process_folder(child.pid).c_str(), O_RDONLY | O_CLOEXEC));
    const StatFields status = read_stat_fields(child.pid);
    if (!folder.is_open() || (status.parent != child.parent && status.parent != root)) continue;
    add_children(child.pid, found);
    if (is_meant(child.pid, status)) signal_process(folder, child.pid, signal);
  }
}

}  // namespace

Status check_process_tree() {
  const std::string self = std::to_string(getpid());
  std::error_code ignored;
  if (std::filesystem::read_symlink("/proc/self", ignored) != self)
    return Error{"/proc is not mounted, or belongs to another pid namespace: mount it"};
  if (access(("/proc/self/task/" + self + "/children").c_str(), R_OK) != 0)
    return Error{"this kernel does not list a process's children (CONFIG_PROC_CHILDREN)"};
  return done();
}

void signal_descendants(pid_t root, int signal, pid_t group) {
  signal_if(root, signal, [group](pid_t, const StatFields& status) {
    return group == 0 || (group > 0 ? status.group == group : status.group != -group);
  });
}

// A process that has a signal pending cannot fork. So a pass that finds no new process is the last.
void stop_descendants(pid_t root, const std::function<bool(pid_t)>& is_spared) {
  constexpr int kPassesMax = 16;
  std::set<pid_t> stopped;
  for (int pass = 0; pass < kPassesMax; ++pass) {
    const std::size_t before = stopped.size();
    signal_if(root, SIGSTOP, [&](pid_t pid, const StatFields& status) {
      return status.state != 'T' && !is_spared(pid) && stopped.insert(pid).second;
    });
    if (stopped.size() == before) return;
  }
}

void continue_descendants(pid_t root, const std::function<bool(pid_t)>& is_spared) {
  signal_if(root, SIGCONT, [&](pid_t pid, const StatFields&) { return !is_spared(pid); });
}

bool has_children() {
  siginfo_t info{};
  return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

bool is_stopped(pid_t pid) {
  return read_stat_fields(pid).state == 'T';
}

}  // namespace driftlock::cli
