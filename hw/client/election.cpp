#include "hw/client/election.hpp"

#include <chrono>
#include <thread>

#include "hw/os/monotonic_time.hpp"
#include "src/base/printable.hpp"
#include "src/client/blocking/answer_pages.hpp"
#include "src/client/refusal.hpp"

namespace driftlock {
namespace {

void pause(Nanoseconds duration_ns) {
  std::this_thread::sleep_for(std::chrono::nanoseconds(duration_ns));
}

// Whether a retry would get the same status.
bool is_final(wire::Status status) {
  return status == wire::Status::kDenied || status == wire::Status::kBadRequest ||
         status == wire::Status::kModeConflict || status == wire::Status::kBadVersion ||
         status == wire::Status::kTooLong;
}

// Returns whether the work has ended by itself. After a suspension it is called again.
bool serve_term(const Lock& lock, const std::function<void(const Lock&)>& lead,
                const std::stop_token& stop) {
  const std::stop_callback resign(stop, [&lock] { lock.tell_work_to_stop(); });
  do {
    lead(lock);
    if (lock.still_held()) return true;
  } while (await_resume(lock, kNever) == client::Standing::kHeld);
  return false;
}

Result<LockClaims> claims_of(Client& client, std::string_view key,
                             const Result<client::Completion>& answer) {
  if (!answer.ok()) return answer.error();
  if (answer->reply.status == wire::Status::kOk)
    return client.claims_with_value(key, answer.value());
  return Error{"unknown: " + client::explain_refusal(answer->reply)};
}

// Turns answers into what a watcher is told.
class ChangeFilter {
 public:
  explicit ChangeFilter(SuspensionNews suspensions)
      : tells_suspensions_(suspensions == SuspensionNews::kTold) {}

  [[nodiscard]] std::uint64_t number() const { return number_; }
  // Whether it is news that the holder is unknown.
  bool take_failure() { return !std::exchange(is_unknown_, true); }
  // Whether `claims` is news. Notes a gap in it.
  bool take(const wire::Reply& reply, LockClaims& claims) {
    const auto& state = wire::as<wire::QueryReply>(reply);
    const bool is_same = last_ == std::pair(claims.token, claims.holders);
    const bool has_same_value = std::exchange(value_, claims.value) == claims.value;
    const bool was_suspended = std::exchange(is_suspended_, claims.is_suspended);
    const bool was_unknown = std::exchange(is_unknown_, false);
    const bool is_polled = state.change == 0;
    const bool skips =
        is_polled ? !is_same || was_unknown : state.previous_change != number_ || number_ == 0;
    const bool was_kept = is_same && claims.holders != 0 && claims.mode == wire::Mode::kExclusive;
    claims.follows_gap = last_.has_value() && skips && !was_kept;
    number_ = state.change;
    last_.emplace(claims.token, claims.holders);
    return !is_same || !has_same_value || was_unknown || claims.follows_gap ||
           (tells_suspensions_ && was_suspended != is_suspended_);
  }
  // Whether it is news that nothing has changed.
  bool take_silence() { return std::exchange(is_unknown_, false); }

 private:
  std::uint64_t number_ = 0;
  std::optional<std::pair<std::uint64_t, std::uint32_t>> last_;  // token and holders
  std::string value_;
  bool is_unknown_ = false;
  bool is_suspended_ = false;
  const bool tells_suspensions_;
};

}  // namespace

client::Standing await_resume(const Lock& lock, Nanoseconds wait_ns, const std::stop_token& stop) {
  constexpr Nanoseconds kPollNs = 2 * kMillisecond;
  for (const Nanoseconds end_ns = saturating_add(monotonic_ns(), wait_ns);; pause(kPollNs)) {
    const client::Standing standing = lock.try_resume();
    if (standing != client::Standing::kSuspended || stop.stop_requested() ||
        monotonic_ns() >= end_ns)
      return standing;
  }
}

Status lead(Client& client, std::string_view key, const std::function<void(const Lock&)>& lead,
            LockOptions options, Nanoseconds grace_ns) {
  constexpr Nanoseconds kPauseNs = 250 * kMillisecond;
  if (Status named = check_lock_name(key); !named.ok()) return named;
  options.wait_ns = kNever;
  options.reentrant = false;
  options.stands_by = true;
  while (!client.is_closing()) {
    if (options.stop.stop_requested()) return done();
    if (const auto longest_ns = client.prepare_work(grace_ns))
      return Error{explain_long_grace(grace_ns, *longest_ns)};
    Result<LockAnswer> answer = client.lock(key, options);
    if (!answer.ok() && answer.error().code == ErrorCode::kUsage) return answer.error();
    if (answer.ok() && is_final(answer->status)) {
      return Error{printable(key) + ": " + wire::to_string(answer->status)};
    }
    Lock lock = answer.ok() && answer->lock ? std::move(*answer->lock) : Lock();
    if (options.stop.stop_requested() ||
        !lock.begin_work({grace_ns, true, std::this_thread::get_id()})) {
      client.decline(lock);
      if (!client.is_closing() && !options.stop.stop_requested()) pause(kPauseNs);
      continue;
    }
    const bool is_done = serve_term(lock, lead, options.stop);
    static_cast<void>(client.unlock(lock));
    if (is_done) return done();
  }
  client.close();  // a close that the leader itself has called is still under way
  return client.is_ours() ? Error{"this client is closed"} : client.usable();
}

std::uint64_t holder_of(const Result<LockClaims>& claims) {
  constexpr std::uint64_t kUnknown = ~std::uint64_t{0};
  return claims.ok() ? claims->token : kUnknown;
}

void watch(Client& client, std::string_view key,
           const std::function<bool(const Result<LockClaims>&)>& told, const std::stop_token& stop,
           SuspensionNews suspensions) {
  ChangeFilter filter(suspensions);
  LockClaims claims;
  for (bool goes_on = true; goes_on && !client.is_closing();) {
    const auto answer = client.next_change(key, filter.number(), stop);
    if (stop.stop_requested() || client.is_closing()) return;
    if (answer.ok() && answer->reply.status == wire::Status::kTimeout) {
      claims.follows_gap = false;
      goes_on = !filter.take_silence() || told(claims);
      continue;
    }
    const Result<LockClaims> found = claims_of(client, key, answer);
    const bool is_known = found.ok();
    if (is_known) {
      claims = found.value();
      goes_on = !filter.take(answer->reply, claims) || told(claims);
    } else if (filter.take_failure()) {
      goes_on = told(found);
    }
    if (goes_on && (!is_known || filter.number() == 0)) pause(kWatchIntervalNs);
  }
}

}  // namespace driftlock
