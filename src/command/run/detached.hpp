// What `driftlock unlock NAME` needs to know of a lock that was detached here. It is in a file that
// only its user can read, $XDG_RUNTIME_DIR/driftlock/NAMESPACE-KEY.json, or in another private
// directory if that one does not exist. A copy in the user's state directory survives a reboot.
#pragma once

#include <cstdint>
#include <string>

#include "src/base/result.hpp"
#include "src/client/session/session_core.hpp"

namespace driftlock::cli {

struct DetachedLock {
  std::string server;
  std::uint16_t namespace_id = 0;
  std::string key;
  std::uint64_t token = 0;
  std::string handle;            // of the kept lock; empty if the lock is a lease
  client::SavedSession session;  // of that lease
};

// Whether a lock of this name can be detached here: a place to write to, and no lease there
// already.
[[nodiscard]] Status check_detachable(std::uint16_t namespace_id, const std::string& key);
// Returns the file's path.
[[nodiscard]] Result<std::string> save_detached(const DetachedLock& lock);
// After a reboot, it finds only a lock that was taken at `server`.
[[nodiscard]] Result<DetachedLock> load_detached(std::uint16_t namespace_id, const std::string& key,
                                                 const std::string& server);
void forget_detached(std::uint16_t namespace_id, const std::string& key);

}  // namespace driftlock::cli
