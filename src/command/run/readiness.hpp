// Readiness: tells systemd and Kubernetes that `lead` has a session, whether it leads or stands by.
// The keeper knows that. The front tells it, because systemd listens to the main process.
#pragma once

#include "hw/os/descriptor.hpp"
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

  // In the keeper. SIGCHLD wakes the front.
  void announce() const;
  // In the front: passes an announcement on.
  void publish(const Report& report) const;
  void withdraw() const;

 private:
  const HoldSettings& settings_;
  Descriptor announced_;
};

}  // namespace driftlock::cli
