// Ends a lock's holds in order (src/lock/take_backs.hpp), for `take-back` and `force-release`.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/held_lock.hpp"

namespace driftlock::cli {

inline constexpr Nanoseconds kUsualGraceNs = 2 * kSecond;
void add_grace_option(CommandSyntax& line, Nanoseconds& grace_ns);
[[nodiscard]] Status check_grace(Nanoseconds grace_ns);

// Whether a node lists a session that holds one of the lock's tokens.
[[nodiscard]] bool has_holder(const Settings& settings, const HeldLockName& lock);

[[nodiscard]] Result<admin::Begun> order_take_back(const Settings& settings,
                                                   const HeldLockName& lock, std::uint64_t token,
                                                   Nanoseconds grace_ns);

// Whether the order has begun, or may be given again once the hold has settled or its node is back.
[[nodiscard]] inline bool may_go_on_after(const Result<admin::Begun>& begun) {
  return begun.ok() || fails_with(begun, ErrorCode::kNotHeld) ||
         fails_with(begun, ErrorCode::kUnknown) || fails_with(begun, ErrorCode::kNoAnswer);
}

// The result of either command for one lock.
struct LockReleased : admin::Ordered {
  std::size_t released = 0;
  std::uint16_t namespace_id = 0;
  std::string key{};
  std::string held_by{};
  std::vector<std::string> tokens_text{};
  std::string successor{};

  void fields(auto& f) {
    admin::Ordered::fields(f);
    f("released", released);
    f("namespace", namespace_id);
    f("key", key, admin::kBytes);
    f("held_by", held_by);
    f("tokens_text", tokens_text, admin::kUnlessEmpty);
    f("successor", successor, admin::kUnlessEmpty);
  }
};

struct TakenBack {
  int exit_code = kExitOk;            // of a failure, which is reported
  std::vector<std::uint64_t> kept{};  // the tokens that stay taken as kept locks
  bool has_stopped_any = false;
};
// Returns once each holder of the lock's tokens has released, or its lease is over. If a hold has
// moved, the order is given again once after_move() is true.
[[nodiscard]] TakenBack take_back(const Settings& settings, const HeldLockName& lock,
                                  Nanoseconds grace_ns, const Report& report,
                                  const std::function<bool()>& after_move = {});

}  // namespace driftlock::cli
