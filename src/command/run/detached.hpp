// What `driftlock unlock NAME` needs to know of a lock that was detached here. It is in a file that
// only its user can read, $XDG_RUNTIME_DIR/driftlock/NAMESPACE-KEY.json, or in another private
// directory if that one does not exist. A copy in the user's state directory survives a reboot.
// DRIFTLOCK_DETACHED names a directory that replaces all of these.
#pragma once

#include <cstdint>
#include <string>

#include "src/base/result.hpp"
#include "src/client/session/session_core.hpp"
#include "src/command/run/lapsed_holds.hpp"

namespace driftlock::cli {

struct DetachedLock {
  std::string server;
  std::uint16_t namespace_id = 0;
  std::string key;
  std::uint64_t token = 0;
  std::string handle;            // of the kept lock; empty if the lock is a lease
  client::SavedSession session;  // of that lease
  Lineage taker{};               // of the command that took it; empty: this command
};

// Whether a lock of this name can be detached here: it needs a place to write to.
[[nodiscard]] Status check_detachable(std::uint16_t namespace_id, const std::string& key,
                                      const std::string& server);
// Returns the file's path.
[[nodiscard]] Result<std::string> save_detached(const DetachedLock& lock);
// Prefers a lock that was taken at `server`. After a reboot it finds no other.
[[nodiscard]] Result<DetachedLock> load_detached(std::uint16_t namespace_id, const std::string& key,
                                                 const std::string& server);
// Forgets that hold, but no later one of the lock.
void forget_detached(const DetachedLock& lock);
// Which hold this command means by the name of `current`. `releases`: it is the job's last command.
[[nodiscard]] MeantHold find_meant_hold(const DetachedLock& current, bool releases);

// The command that releases it, to be pasted.
[[nodiscard]] std::string unlock_line(std::uint16_t namespace_id, const std::string& key);

}  // namespace driftlock::cli
