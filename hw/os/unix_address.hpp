// The address of a UNIX socket.
#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <string>

namespace driftlock {

// False if the path is empty or too long. `address` must be zeroed.
inline bool fill_address(sockaddr_un& address, const std::string& path) {
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path)) return false;
  std::copy(path.begin(), path.end(), static_cast<char*>(address.sun_path));
  return true;
}

}  // namespace driftlock
