// Whether a file with a node's secrets is private. Clients accept any file of root's that all users
// may read, because a platform may have mounted it so. A node has the keys of all clients, so it
// accepts such a file only if it is a mounted secret.
#pragma once

#include <string>

#include "src/base/result.hpp"

namespace driftlock {

// Includes check_secret_file().
[[nodiscard]] Status check_private_file(const std::string& path);

}  // namespace driftlock
