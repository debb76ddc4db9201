// For threads that keep a lease: a reader that has stopped reading must not hold them up.
#pragma once

#include <poll.h>
#include <unistd.h>

#include <cstdio>

namespace driftlock {

[[nodiscard]] inline bool stderr_has_room() {
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  return poll(&output, 1, 0) == 1 && output.revents == POLLOUT;
}

inline void warn_if_room(const char* text) {
  if (stderr_has_room()) dprintf(STDERR_FILENO, "driftlock: %s\n", text);
}

}  // namespace driftlock
