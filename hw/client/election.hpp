// Leader election: who has a lock leads. Those who stand for it wait for the lock; others watch who
// has it. A leader that fails or is cut off has led when its lease is over, by its own clock
// earlier than by the node's: so there are never two.
#pragma once

#include <functional>
#include <string_view>

#include "src/client/blocking/client.hpp"

namespace driftlock {

// Waits until this client leads, then calls lead(lock) on this thread, which is to return when
// lock.still_held() is false or its work is done. Where the lead was lost by then it stands again.
// Returns once lead() has ended by itself; an Error: this client may not have the lock.
[[nodiscard]] Status lead(Client& client, std::string_view key,
                          const std::function<void(const Lock&)>& lead);

// Calls told(claims) at once and whenever another has the lock, or nobody, or nobody can say it
// (an Error), until it returns false. Takes no part itself.
void watch(Client& client, std::string_view key,
           const std::function<bool(const Result<LockClaims>&)>& told);

// What watch() goes by: equal while nothing has changed.
[[nodiscard]] std::uint64_t holder_of(const Result<LockClaims>& claims);
inline constexpr Nanoseconds kWatchIntervalNs = 250 * kMillisecond;

}  // namespace driftlock
