#include "src/command/run/process_tree.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "hw/os/monotonic_time.hpp"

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

std::string thread_folder(pid_t pid, pid_t thread) {
  return process_folder(pid) + "/task/" + std::to_string(thread);
}

StatFields read_stat_fields(const std::string& folder) {
  std::string text;
  std::getline(std::ifstream(folder + "/stat"), text, '\0');
  // A program's name may hold any character: the fields begin after the last parenthesis.
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  StatFields status;
  fields >> status.state >> status.parent >> status.group;
  return status;
}

std::vector<pid_t> threads_of(pid_t pid) {
  std::vector<pid_t> threads;
  std::error_code trouble;
  for (std::filesystem::directory_iterator thread(process_folder(pid) + "/task", trouble), end;
       !trouble && thread != end; thread.increment(trouble)) {
    threads.push_back(
        static_cast<pid_t>(std::strtol(thread->path().filename().c_str(), nullptr, 10)));
  }
  return threads;
}

void add_children(pid_t parent, const std::vector<pid_t>& threads, std::vector<Child>& children) {
  for (const pid_t thread : threads) {
    std::ifstream list(thread_folder(parent, thread) + "/children");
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
  add_children(root, threads_of(root), found);
  while (!found.empty()) {
    const Child child = found.back();  // the newest first: it may be about to fork and end
    found.pop_back();
    const Descriptor folder(open(process_folder(child.pid).c_str(), O_RDONLY | O_CLOEXEC));
    const StatFields status = read_stat_fields(process_folder(child.pid));
    if (!folder.is_open() || (status.parent != child.parent && status.parent != root)) continue;
    const std::vector<pid_t> threads = threads_of(child.pid);
    const bool gets_signal = is_meant(child.pid, status);
    // Busy threads would leave this process no processor time to list their children. A stop begins
    // only when a thread that has the signal runs, so each thread gets it.
    if (gets_signal && threads.size() > 1 && (signal == SIGSTOP || signal == SIGKILL)) {
      for (const pid_t thread : threads) syscall(SYS_tgkill, child.pid, thread, SIGSTOP);
    }
    add_children(child.pid, threads, found);
    if (gets_signal) signal_process(folder, child.pid, signal);
  }
}

// Whether a thread that waits in the kernel will begin nothing more once its wait ends. The file
// has -1 if the thread is in no system call.
bool waits_idly(const std::string& thread_folder) {
  constexpr std::array<long, 5> kIdleCalls{-1, SYS_fsync, SYS_fdatasync, SYS_clone, SYS_clone3};
  long call = 0;
  if (!(std::ifstream(thread_folder + "/syscall") >> call))
    return read_stat_fields(thread_folder).state != 'D';
#ifdef SYS_vfork
  if (call == SYS_vfork) return true;
#endif
  return std::ranges::count(kIdleCalls, call) != 0;
}

void add_activity(pid_t pid, TreeActivity& activity) {
  for (const pid_t thread : threads_of(pid)) {
    const std::string folder = thread_folder(pid, thread);
    const char state = read_stat_fields(folder).state;
    ++activity.threads;
    activity.has_stopped &= std::string_view("TtZX?").find(state) != std::string_view::npos;
    activity.is_amid_call |= state == 'D' && !waits_idly(folder);
  }
  clockid_t clock = 0;
  timespec used{};
  if (clock_getcpuclockid(pid, &clock) == 0 && clock_gettime(clock, &used) == 0)
    activity.used_ns += to_ns(used);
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

TreeActivity activity_below(pid_t root, const std::function<bool(pid_t)>& is_spared) {
  TreeActivity activity;
  signal_if(root, 0, [&](pid_t pid, const StatFields&) {
    if (!is_spared(pid)) add_activity(pid, activity);
    return false;
  });
  return activity;
}

void raise_priority(pid_t pid) {
  for (const pid_t thread : threads_of(pid))
    setpriority(PRIO_PROCESS, static_cast<id_t>(thread), PRIO_MIN);
}

bool has_children() {
  siginfo_t info{};
  return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

bool is_stopped(pid_t pid) {
  return read_stat_fields(process_folder(pid)).state == 'T';
}

}  // namespace driftlock::cli
