// Ends a lock's holds in order (src/lock/take_backs.hpp), for `take-back` and `force-release`.
#pragma once

#include <cstdint>
#include <vector>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/held_lock.hpp"

namespace driftlock::cli {

inline constexpr Nanoseconds kUsualGraceNs = 2 * kSecond;
void add_grace_option(CommandSyntax& line, Nanoseconds& grace_ns);
[[nodiscard]] Status check_grace(Nanoseconds grace_ns);

// Whether an entry of `holders` is a kept lock that no session holds.
[[nodiscard]] bool is_only_kept(const nlohmann::json& holder);

// Whether a node lists a session that holds one of the lock's tokens.
[[nodiscard]] bool has_holder(const Settings& settings, const HeldLockName& lock);

[[nodiscard]] AdminAnswer order_take_back(const Settings& settings, const HeldLockName& lock,
                                          std::uint64_t token, Nanoseconds grace_ns);

struct TakenBack {
  int exit_code = kExitOk;            // of a failure, which is reported
  std::vector<std::uint64_t> kept{};  // the tokens that stay taken as kept locks
  bool has_stopped_any = false;
};
// Returns once each holder of the lock's tokens has released, or its lease is over.
[[nodiscard]] TakenBack take_back(const Settings& settings, const HeldLockName& lock,
                                  Nanoseconds grace_ns, const Report& report);

}  // namespace driftlock::cli
