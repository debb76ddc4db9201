#include "src/command/run/leader_check.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "hw/client/udp_transport.hpp"

#include "src/command/run/process_tree.hpp"

namespace driftlock::cli {
namespace {

constexpr std::size_t kIntervalsToFail = 3;
constexpr int kKeeperLink = 3;  // the checker's only descriptor beside the standard ones
constexpr std::array kJobVariables{"DRIFTLOCK_KEY", "DRIFTLOCK_TOKEN", "DRIFTLOCK_ITEM"};

// False if the keeper has ended without a job.
bool await_job() {
  for (const char* name : kJobVariables) {
    std::string value(kNameBytesMax + 1, '\0');
    if (recv(kKeeperLink, value.data(), value.size(), 0) <= 0) return false;
    if (value.front() != '\0') setenv(name, value.c_str(), 1);
  }
  return true;
}

// In a process of its own, which ends all that the check has started: when the check is over, or
// at SIGTERM. All signals of interest are blocked here.
[[noreturn]] void follow_check(const std::string& line, const Signals& signals) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t check = fork();
  if (check == 0) {
    signals.restore();
    const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    dup2(nothing, STDIN_FILENO);
    dup2(nothing, STDOUT_FILENO);
    execl("/bin/sh", "sh", "-c", line.c_str(), nullptr);
    _exit(EXIT_FAILURE);
  }
  sigset_t news;
  sigemptyset(&news);
  sigaddset(&news, SIGCHLD);
  sigaddset(&news, SIGTERM);
  int status = -1;
  while (check > 0 && waitpid(check, &status, WNOHANG) == 0 &&
         sigwaitinfo(&news, nullptr) != SIGTERM)
    continue;
  do signal_descendants(getpid(), SIGKILL);
  while (wait(nullptr) > 0);
  _exit(status == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

pid_t start_check(const std::string& line, const Signals& signals) {
  const pid_t follower = fork();
  if (follower == 0) follow_check(line, signals);
  return std::max(follower, 0);
}

// Ends the check if it is over or `is_late`. True if it has succeeded. A killed check may hang in
// the kernel, so it is added to `killed` and not waited for.
bool collect_check(pid_t& check, bool is_late, std::vector<pid_t>& killed) {
  siginfo_t ended{};
  if (check == 0) return false;
  waitid(P_PID, check, &ended, WEXITED | WNOHANG | WNOWAIT);
  if (ended.si_pid == 0 && !is_late) return false;
  kill(check, SIGTERM);
  killed.push_back(std::exchange(check, 0));
  return ended.si_code == CLD_EXITED && ended.si_status == 0;
}

// False once the keeper has ended.
bool pause_for(Nanoseconds pause_ns) {
  pollfd link{kKeeperLink, POLLIN, 0};
  const timespec pause{pause_ns / kSecond, pause_ns % kSecond};
  return ppoll(&link, 1, &pause, nullptr) <= 0;
}

// It counts intervals, not time, so a pause of this machine is no failure.
void run_checks(const HoldSettings& settings, pid_t keeper, const Signals& signals) {
  std::array<pid_t, kIntervalsToFail> running{};
  std::vector<pid_t> killed;
  Nanoseconds start_left_ns = settings.check_start_ns;
  std::size_t intervals_failed = 0;
  for (std::size_t turn = 0;; ++turn) {
    pid_t& oldest = running[turn % running.size()];
    collect_check(oldest, true, killed);
    oldest = start_check(settings.check, signals);
    if (!pause_for(settings.check_every_ns)) break;
    start_left_ns = std::max<Nanoseconds>(start_left_ns - settings.check_every_ns, 0);
    ++intervals_failed;
    for (pid_t& check : running) {
      if (!collect_check(check, false, killed)) continue;
      intervals_failed = 1;
      start_left_ns = 0;
    }
    std::erase_if(killed, [](pid_t each) { return waitpid(each, nullptr, WNOHANG) != 0; });
    if (intervals_failed < kIntervalsToFail || start_left_ns != 0) continue;
    send(kKeeperLink, "f", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    kill(keeper, SIGCHLD);
  }
  for (pid_t& check : running) collect_check(check, true, killed);
}

}  // namespace

LeaderCheck::LeaderCheck(const HoldSettings& settings) : settings_(settings) {
  std::array<int, 2> ends{};
  if (settings.check.empty() ||
      socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return;
  ends_ = {Descriptor(ends[0]), Descriptor(ends[1])};
}

void LeaderCheck::start(pid_t keeper, const Signals& signals) {
  if (ends_[1].is_open() && fork() == 0) {
    setpgid(0, 0);
    dup2(ends_[1].get(), kKeeperLink);
    fcntl(kKeeperLink, F_SETFD, FD_CLOEXEC);
    close_range(kKeeperLink + 1, ~0U, 0);
    if (await_job()) run_checks(settings_, keeper, signals);
    _exit(EXIT_SUCCESS);
  }
  ends_ = {};
}

void LeaderCheck::begin_checks() const {
  for (const char* name : kJobVariables) {
    const char* const value = std::getenv(name);
    const std::string text = value == nullptr ? "" : value;
    if (ends_[0].is_open()) send(ends_[0].get(), text.c_str(), text.size() + 1, MSG_NOSIGNAL);
  }
}

bool LeaderCheck::take_failure() const {
  bool has_failed = false;
  char news = 0;
  while (ends_[0].is_open() && recv(ends_[0].get(), &news, 1, MSG_DONTWAIT) == 1) has_failed = true;
  return has_failed;
}

}  // namespace driftlock::cli
