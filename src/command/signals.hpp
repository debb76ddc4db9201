// Delivers signals, and wake-ups from other threads, through descriptors.
#pragma once

#include <csignal>
#include <optional>

#include <string>
#include "src/base/time.hpp"

namespace driftlock::cli {

// Construct it before any thread, so that all threads block the signals. Signals that were ignored
// at start (nohup, a script's background job) stay ignored.
class Signals {
 public:
  // `suspends`: also receive SIGTSTP, for the caller to handle with suspend().
  explicit Signals(bool suspends = false);
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  struct Arrived {
    int number = 0;
    bool by_process = false;  // kill(2), not the terminal, which signals the whole group itself
    bool orphaned = false;    // no signal: the process that follow() watches is gone
  };
  // Waits for a signal, wake(), the timeout (< 0: none) or input at `readable`.
  [[nodiscard]] std::optional<Arrived> wait(Nanoseconds timeout_ns, int readable = -1);
  // The number of a signal that ends the program and that wait() has not returned yet; 0 if none.
  [[nodiscard]] static int ending_signal();
  void wake();  // from any thread
  // Restores the original signal state in a child, before exec.
  void restore() const;

  // For a forked child that keeps this object. `alive` is the read end of a pipe whose write end
  // only the parent has. wait() reports once that it was closed.
  void follow(int alive);
  // Forwards a signal and its origin to such a child.
  static void pass_on(pid_t child, const Arrived& signal);
  // Lets this process write to its terminal from another process group. restore() undoes that.
  static void write_from_background();
  // Stops this process as the terminal's key does, until it is continued.
  static void suspend();

 private:
  sigset_t before_{};
  int descriptor_ = -1;
  int waker_ = -1;
  int alive_ = -1;
};

// Replaces "TERM", "SIGUSR1" or "none" by its number. Returns an error message, or nothing.
[[nodiscard]] std::string signal_to_number(std::string& name);

[[nodiscard]] bool ends_program(int signal);
// Ends this process by the signal's default action, so that a calling shell script ends too.
// Returns if that is impossible, as in process 1 of a container.
void die_of(int signal);

}  // namespace driftlock::cli
