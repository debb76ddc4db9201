// Leader election: the holder of a lock is the leader. Candidates wait for the lock, and observers
// watch its holder. A leader is work under that lock: see src/client/blocking/work.hpp.
#pragma once

#include <functional>
#include <string_view>

#include "src/client/blocking/client.hpp"

namespace driftlock {

// Waits while the lock is suspended. Returns kSuspended if the wait ends first.
[[nodiscard]] client::Standing await_resume(const Lock& lock, Nanoseconds wait_ns,
                                            const std::stop_token& stop = {});

// Waits until this client leads, then calls lead(lock) on this thread. lead() must return when
// lock.still_held() is false or its work is done. In the first case the client competes again; in
// the second, this function returns. An Error means that this client may not have the lock, or is
// closed. `options.stop` tells the leader to stop, and ends the election without an Error.
[[nodiscard]] Status lead(Client& client, std::string_view key,
                          const std::function<void(const Lock&)>& lead, LockOptions options = {},
                          Nanoseconds grace_ns = client::kElectionGraceNs);

// Whether a watcher is also told that the holder is suspended, or has resumed.
enum class SuspensionNews : std::uint8_t { kUntold, kTold };

// Calls told(claims) at once and whenever the holder or its value changes, or becomes unknown (an
// Error), until it returns false or `stop` is requested. It is told every change in order, or that
// there is a gap.
void watch(Client& client, std::string_view key,
           const std::function<bool(const Result<LockClaims>&)>& told,
           const std::stop_token& stop = {}, SuspensionNews suspensions = SuspensionNews::kUntold);

// The value that watch() compares to detect a change.
[[nodiscard]] std::uint64_t holder_of(const Result<LockClaims>& claims);
inline constexpr Nanoseconds kWatchIntervalNs = 250 * kMillisecond;  // if the node pushes nothing

}  // namespace driftlock
