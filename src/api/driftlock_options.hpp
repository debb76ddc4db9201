// The errors and options of driftlock.hpp, which includes this file.
#pragma once

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <vector>

#include "driftlock.h"

namespace driftlock {
enum class errc {
  busy = DRIFTLOCK_BUSY,
  timeout = DRIFTLOCK_TIMEOUT,
  not_held = DRIFTLOCK_NOT_HELD,
  full = DRIFTLOCK_FULL,
  bad_version = DRIFTLOCK_BAD_VERSION,  // the call needs a newer node
  clock_lost = DRIFTLOCK_CLOCK_LOST,
  cancelled = DRIFTLOCK_CANCELLED,
  denied = DRIFTLOCK_DENIED,
  mode_conflict = DRIFTLOCK_MODE_CONFLICT,
  not_ready = DRIFTLOCK_NOT_READY,
  deadlock = DRIFTLOCK_DEADLOCK,
  quota = DRIFTLOCK_QUOTA,
  wrong_owner = DRIFTLOCK_WRONG_OWNER,
  not_stored = DRIFTLOCK_NOT_STORED,
  too_long = DRIFTLOCK_TOO_LONG,
  no_answer = DRIFTLOCK_NO_ANSWER,  // driftlock_last_error() explains this error and the next
  invalid = DRIFTLOCK_INVALID,
};
}  // namespace driftlock

template <>
struct std::is_error_code_enum<driftlock::errc> : std::true_type {};

namespace driftlock {

[[gnu::visibility("default")]] inline const std::error_category& error_category() noexcept {
  static const struct : std::error_category {
    const char* name() const noexcept override { return "driftlock"; }
    std::string message(int outcome) const override { return driftlock_outcome_name(outcome); }
  } category;
  return category;
}
inline std::error_code make_error_code(errc code) noexcept {
  return {static_cast<int>(code), error_category()};
}

enum class lock_mode { exclusive = DRIFTLOCK_EXCLUSIVE, shared = DRIFTLOCK_SHARED };
enum class session_event {
  opened,
  safe,
  jeopardy,
  lost,
  paused,
  reclaimed,
  revoked,
  deadlock,
  step_down,
  suspended,
  resumed
};

// How long to wait: any duration, or a time point of any clock, which is read at once.
struct wait_time {
  constexpr wait_time() = default;
  template <class Rep, class Period>
  constexpr wait_time(std::chrono::duration<Rep, Period> time) {
    const long double wide = wide_duration(time).count();
    if (wide < static_cast<long double>(ns)) ns = wide > 0 ? static_cast<std::int64_t>(wide) : 0;
  }
  template <class Clock, class Duration>
  wait_time(std::chrono::time_point<Clock, Duration> end)
      : wait_time(wide_duration(end.time_since_epoch()) - Clock::now().time_since_epoch()) {}

  using wide_duration = std::chrono::duration<long double, std::nano>;
  std::int64_t ns = DRIFTLOCK_FOREVER;
};
inline constexpr wait_time forever;
inline constexpr wait_time no_wait = std::chrono::seconds(0);

// As driftlock_options. Unless server and key_file are both given, the environment fills in.
struct connect_options {
  std::string server{};
  std::string key_file{};
  std::uint64_t client_id = 0;
  std::optional<std::uint16_t> namespace_id{};
  std::chrono::nanoseconds term{};
  std::chrono::nanoseconds timeout{};
  std::chrono::duration<std::uint32_t, std::milli> lock_delay{};
  std::string description{};
  bool early_grants = false;
  std::function<void(session_event)> on_event{};  // on the library's thread
  std::size_t slots = 0;
  bool lazy = false;  // connect() succeeds while no node answers; later calls wait for one
  std::chrono::nanoseconds resume_within{};  // see held_lock::await_resume()
};

struct lock_options {
  lock_mode mode = lock_mode::exclusive;
  wait_time wait{};
  std::uint16_t permits = 1;
  std::uint16_t permits_max = 0;        // above 0: a semaphore of this size
  std::stop_token stop{};               // ends the wait with errc::cancelled
  std::chrono::nanoseconds hold_max{};  // longest hold without held_lock::extend(); 0: no limit
  bool stands_by = false;  // as a candidate in an election: a long wait raises no alert
  std::chrono::nanoseconds hold_min{};  // least time from the grant until the lock is free
  bool resizes = false;  // a semaphore that is in use with another size gets permits_max
  std::chrono::nanoseconds grace{};   // a leader's time to stop; 0: one second
  int priority = 0;                   // 0 to 100; a higher one is served first
  bool ask_to_yield = false;          // holders of a lower priority are asked to step down
  std::vector<std::string> any_of{};  // the name is a pool: see held_lock::item()
};

// The state of a lock. The fields after `holders` and `waiters` describe the newest holder.
struct lock_state {
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::uint64_t token = 0;
  bool is_kept = false;
  std::string who{};
  std::string value{};
};

// A lock that somebody holds or waits for.
struct listed_lock {
  std::string name;
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::uint64_t token = 0;
  bool is_kept = false;
};

struct group_member {
  std::string_view name;
  lock_mode mode = lock_mode::exclusive;
};

namespace api_detail {

using client_ptr = std::shared_ptr<driftlock_client>;

template <class T>
constexpr bool is_coroutine = requires {
  typename T::promise_type;
};
template <class T>
constexpr bool is_future = requires(T& future) {
  future.wait();
};
template <class Work, class Argument>
concept defers_work = is_coroutine<std::invoke_result_t<Work&, Argument>> ||
    is_future<std::invoke_result_t<Work&, Argument>>;

inline std::error_code code(int outcome) {
  return outcome == DRIFTLOCK_OK ? std::error_code() : std::error_code(outcome, error_category());
}

inline const char* cause_of(const std::error_code& error) {
  if (error.value() < 0) return driftlock_last_error();
  const bool is_explained = error.value() >= DRIFTLOCK_DENIED || error == errc::bad_version;
  return is_explained ? driftlock_last_refusal() : "";
}

inline void check(const std::error_code& error, std::string_view subject,
                  const char* cause = nullptr) {
  if (!error) return;
  if (cause == nullptr) cause = cause_of(error);
  std::string what = "driftlock: " + std::string(subject);
  if (error.value() == DRIFTLOCK_BAD_REQUEST) what += ": 1 <= permits <= permits_max <= 65534";
  if (*cause != 0) what.append(": ").append(cause);
#if defined(__cpp_exceptions)
  throw std::system_error(error, what);
#else
  std::fprintf(stderr, "%s: %s\n", what.c_str(), error.message().c_str());
  std::abort();
#endif
}

// It refers to the items of `given`.
class c_options : public driftlock_lock_options {
 public:
  explicit c_options(const lock_options& given) : driftlock_lock_options{} {
    size = sizeof(driftlock_lock_options);
    mode = given.permits_max > 0 ? int{DRIFTLOCK_SEMAPHORE} : static_cast<int>(given.mode);
    wait_ns = given.wait.ns;
    permits = given.permits;
    permits_max = given.permits_max;
    exclude_own = 1;
    hold_max_ns = given.hold_max.count();
    stands_by = given.stands_by;
    hold_min_ns = given.hold_min.count();
    resizes = given.resizes;
    grace_ns = given.grace.count();
    priority = given.priority;
    ask_to_yield = given.ask_to_yield;
    for (const std::string& item : given.any_of) items_.push_back(item.c_str());
    any_of = items_.empty() ? nullptr : items_.data();
    any_of_count = items_.size();
  }
  c_options(const c_options&) = delete;
  c_options& operator=(const c_options&) = delete;

 private:
  std::vector<const char*> items_;
};

inline std::vector<driftlock_group_member> to_c(const std::vector<group_member>& group) {
  std::vector<driftlock_group_member> members;
  members.reserve(group.size());
  for (const group_member& each : group) {
    members.push_back({each.name.data(), each.name.size(), static_cast<int>(each.mode)});
  }
  return members;
}

}  // namespace api_detail

}  // namespace driftlock
