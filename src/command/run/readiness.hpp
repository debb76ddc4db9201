// Readiness: tells systemd and Kubernetes that `lead` has a session, whether it leads or stands by.
// The keeper knows that. The front tells it, because systemd listens to the main process.
#pragma once

#include <atomic>

#include "hw/os/descriptor.hpp"
#include "src/client/blocking/client.hpp"
#include "src/command/report.hpp"
#include "src/command/run/hold_settings.hpp"

namespace driftlock::cli {

class Readiness {
 public:
  // In the front. It removes the file of an earlier run, and its own at the end.
  explicit Readiness(const HoldSettings& settings);
  Readiness(const Readiness&) = delete;
  Readiness& operator=(const Readiness&) = delete;
  ~Readiness() { withdraw(); }

  // In the keeper, from any thread. SIGCHLD wakes the front.
  void announce(bool is_ready) const;
  // In a keeper that waits: asks the lock's node now and then, and announces whether it answers.
  void test(Client& client) const;
  // In the front: passes an announcement on.
  void publish(const Report& report) const;
  void withdraw() const;

 private:
  const HoldSettings& settings_;
  Descriptor heard_;
  Descriptor said_;
  mutable std::atomic<bool> is_ready_ = false;
  mutable Nanoseconds next_test_ns_ = 0;
};

}  // namespace driftlock::cli
