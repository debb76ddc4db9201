#include "src/node/service_manager.hpp"

#include <systemd/sd-daemon.h>

#include <cstdint>
#include <cstring>
#include <utility>

#include "src/node/log/log.hpp"

namespace driftlock {

void tell_service_manager(const std::string& message) {
  static bool has_warned = false;
  const int sent = sd_notify(0, message.c_str());
  if (sent >= 0 || std::exchange(has_warned, true)) return;
  log_line(LogLevel::kWarning, "the service manager cannot be told of anything",
           {{"trouble", std::strerror(-sent)}});
}

Nanoseconds service_watchdog_ns() {
  std::uint64_t interval_us = 0;
  return sd_watchdog_enabled(0, &interval_us) > 0
             ? static_cast<Nanoseconds>(interval_us) * kMicrosecond
             : 0;
}

}  // namespace driftlock
