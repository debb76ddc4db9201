// The empty file `drained` in the state directory: an operator has drained this node, and that
// lasts over restarts.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <string>

#include "hw/os/errno_error.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {

[[nodiscard]] inline bool is_left_drained(const std::string& directory) {
  return access((directory + "/drained").c_str(), F_OK) == 0;
}

[[nodiscard]] inline Status mark_drained(const std::string& directory, bool is_drained) {
  if (is_drained) return replace_file(directory, "drained", "", 0600);
  const std::string path = directory + "/drained";
  return unlink(path.c_str()) == 0 || errno == ENOENT ? done() : errno_error(path);
}

}  // namespace driftlock
