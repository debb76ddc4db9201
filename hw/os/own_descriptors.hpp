// DPDK's drivers do not expose the descriptors of their sockets and programs. These functions find
// them among the process's own, without privileges. The caller must not close them.
#pragma once

#include <dirent.h>
#include <sys/socket.h>

#include <vector>

#include "src/base/leading_number.hpp"

namespace driftlock {

template <typename Predicate>
[[nodiscard]] std::vector<int> own_descriptors(Predicate wanted) {
  std::vector<int> found;
  DIR* const listed = opendir("/proc/self/fd");
  if (listed == nullptr) return found;
  while (const dirent* entry = readdir(listed)) {
    const auto descriptor = leading_number<int>(entry->d_name);
    if (descriptor && wanted(*descriptor)) found.push_back(*descriptor);
  }
  closedir(listed);
  return found;
}

[[nodiscard]] inline std::vector<int> own_sockets(int family) {
  return own_descriptors([family](int descriptor) {
    int its = 0;
    socklen_t size = sizeof(its);
    return getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &its, &size) == 0 && its == family;
  });
}

}  // namespace driftlock
