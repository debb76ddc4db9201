#include "src/command/signals.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>

#include <strings.h>
#include <algorithm>
#include "src/base/assert.hpp"

namespace driftlock::cli {
namespace {

constexpr std::array kCaught{SIGINT,  SIGTERM, SIGHUP,  SIGQUIT, SIGUSR1,
                             SIGUSR2, SIGCHLD, SIGCONT, SIGALRM, SIGWINCH};
constexpr int kFromTerminal = 1;  // beside a signal that is passed on

bool is_ignored(int signal) {
  struct sigaction action {};
  return sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

}  // namespace

Signals::Signals(bool suspends) {
  std::signal(SIGCHLD, SIG_DFL);  // waiting for a child fails while SIGCHLD is ignored
  sigset_t caught;
  sigemptyset(&caught);
  for (const int signal : kCaught) {
    if (!is_ignored(signal)) sigaddset(&caught, signal);
  }
  if (suspends && !is_ignored(SIGTSTP)) sigaddset(&caught, SIGTSTP);
  sigprocmask(SIG_BLOCK, &caught, &before_);
  descriptor_ = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
  waker_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  DRIFTLOCK_ASSERT(descriptor_ >= 0 && waker_ >= 0);
}

Signals::~Signals() {
  close(descriptor_);
  close(waker_);
}

std::optional<Signals::Arrived> Signals::wait(Nanoseconds timeout_ns, int readable) {
  std::array<pollfd, 4> waiting{pollfd{descriptor_, POLLIN, 0}, pollfd{waker_, POLLIN, 0},
                                pollfd{alive_, POLLIN, 0}, pollfd{readable, POLLIN, 0}};
  const timespec timeout{timeout_ns / kSecond, timeout_ns % kSecond};
  if (ppoll(waiting.data(), waiting.size(), timeout_ns < 0 ? nullptr : &timeout, nullptr) <= 0) {
    return std::nullopt;
  }
  std::uint64_t count = 0;
  if (waiting[1].revents != 0) static_cast<void>(!read(waker_, &count, sizeof(count)));
  if (waiting[2].revents != 0) {
    close(alive_);
    alive_ = -1;
    return Arrived{SIGHUP, true, true};
  }
  signalfd_siginfo info{};
  if (read(descriptor_, &info, sizeof(info)) != sizeof(info)) return std::nullopt;
  if (info.ssi_code == SI_TIMER) return std::nullopt;  // an alarm of this process
  const bool passed_on = info.ssi_code == SI_QUEUE && info.ssi_int == kFromTerminal;
  return Arrived{static_cast<int>(info.ssi_signo), info.ssi_code <= 0 && !passed_on, false};
}

int Signals::ending_signal() {
  sigset_t pending;
  sigpending(&pending);
  for (const int signal : kCaught) {
    if (ends_program(signal) && sigismember(&pending, signal) == 1) return signal;
  }
  return 0;
}

void Signals::wake() {
  const std::uint64_t one = 1;
  static_cast<void>(!write(waker_, &one, sizeof(one)));
}

void Signals::restore() const {
  sigprocmask(SIG_SETMASK, &before_, nullptr);
}

void Signals::follow(int alive) {
  close(waker_);  // shared with the parent, which could consume our wake-ups
  waker_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  DRIFTLOCK_ASSERT(waker_ >= 0);
  alive_ = alive;
}

void Signals::pass_on(pid_t child, const Arrived& signal) {
  sigval value{};
  value.sival_int = signal.by_process ? 0 : kFromTerminal;
  sigqueue(child, signal.number, value);
}

void Signals::write_from_background() {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTTOU);
  sigprocmask(SIG_BLOCK, &stop, nullptr);
}

void Signals::suspend() {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTSTP);
  raise(SIGTSTP);
  sigprocmask(SIG_UNBLOCK, &stop, nullptr);  // it stops here
  sigprocmask(SIG_BLOCK, &stop, nullptr);
}

std::string signal_to_number(std::string& name) {
  constexpr std::array<std::pair<const char*, int>, 8> kNames{{{"none", 0},
                                                               {"HUP", SIGHUP},
                                                               {"INT", SIGINT},
                                                               {"QUIT", SIGQUIT},
                                                               {"KILL", SIGKILL},
                                                               {"USR1", SIGUSR1},
                                                               {"USR2", SIGUSR2},
                                                               {"TERM", SIGTERM}}};
  const char* const bare = name.c_str() + (strncasecmp(name.c_str(), "SIG", 3) == 0 ? 3 : 0);
  const auto* const known = std::ranges::find_if(
      kNames, [bare](const auto& each) { return strcasecmp(each.first, bare) == 0; });
  if (known != kNames.end()) name = std::to_string(known->second);
  for (int number = 0; number < NSIG; ++number) {
    if (name == std::to_string(number)) return {};
  }
  return "a signal is HUP, INT, QUIT, KILL, USR1, USR2, TERM, a number or none, not " + name;
}

bool ends_program(int signal) {
  return signal == SIGINT || signal == SIGTERM || signal == SIGHUP || signal == SIGQUIT;
}

void die_of(int signal) {
  const rlimit none{0, 0};
  setrlimit(RLIMIT_CORE, &none);  // a core dump after SIGQUIT would be useless
  std::signal(signal, SIG_DFL);
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  raise(signal);
  sigprocmask(SIG_UNBLOCK, &set, nullptr);
}

}  // namespace driftlock::cli
