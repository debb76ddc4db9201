#include "hw/client/election.hpp"

#include <chrono>
#include <thread>

#include "src/base/printable.hpp"

namespace driftlock {
namespace {

void pause(Nanoseconds duration_ns) {
  std::this_thread::sleep_for(std::chrono::nanoseconds(duration_ns));
}

// Whether a retry would get the same status.
bool is_final(wire::Status status) {
  return status == wire::Status::kDenied || status == wire::Status::kBadRequest ||
         status == wire::Status::kModeConflict;
}

}  // namespace

Status lead(Client& client, std::string_view key, const std::function<void(const Lock&)>& lead) {
  constexpr Nanoseconds kPauseNs = 250 * kMillisecond;
  if (Status named = check_lock_name(key); !named.ok()) return named;
  for (;;) {
    Result<LockAnswer> answer = client.lock(key, {.wait_ns = kNever, .reentrant = false});
    if (!answer.ok() && !client.usable().ok()) return answer.error();
    if (answer.ok() && is_final(answer->status)) {
      return Error{printable(key) + ": " + wire::to_string(answer->status)};
    }
    if (!answer.ok() || !answer->lock) {
      pause(kPauseNs);
      continue;
    }
    lead(*answer->lock);
    const bool led_on = answer->lock->still_held();
    static_cast<void>(client.unlock(*answer->lock));
    if (led_on) return done();
  }
}

std::uint64_t holder_of(const Result<LockClaims>& claims) {
  constexpr std::uint64_t kUnknown = ~std::uint64_t{0};
  return claims.ok() ? claims->token : kUnknown;
}

void watch(Client& client, std::string_view key,
           const std::function<bool(const Result<LockClaims>&)>& told) {
  std::optional<std::uint64_t> last;
  while (client.usable().ok()) {
    const Result<LockClaims> claims = client.who(key);
    if (last != holder_of(claims)) {
      last = holder_of(claims);
      if (!told(claims)) return;
    }
    pause(kWatchIntervalNs);
  }
}

}  // namespace driftlock
