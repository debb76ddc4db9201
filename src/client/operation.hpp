// What a program asks of a session, and what it gets: plain values, owned by whoever holds them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/client/lease_view.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/long_name.hpp"
#include "src/wire/pools.hpp"
#include "src/wire/requests.hpp"

namespace driftlock::client {

using OperationId = std::uint64_t;  // never reused; 0 = none

// Names a lock.
struct LockName {
  std::uint16_t namespace_id = 0;
  std::uint8_t length = 0;
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes{};

  LockName() = default;
  // A name that is longer than a key is replaced by key_of_name(), as in all clients.
  LockName(std::uint16_t id, std::string_view name) : namespace_id(id) {
    DRIFTLOCK_ASSERT(!name.empty() && name.size() <= kNameBytesMax);
    const auto set = [this](std::string_view key) {
      length = static_cast<std::uint8_t>(key.size());
      std::memcpy(bytes.data(), key.data(), key.size());
    };
    if (name.size() > bytes.size()) {
      set(key_of_name(name));
    } else {
      set(name);
    }
  }
  [[nodiscard]] std::string key() const { return {bytes.begin(), bytes.begin() + length}; }
  [[nodiscard]] std::string_view text() const {
    return {reinterpret_cast<const char*>(bytes.data()), length};
  }
  friend bool operator==(const LockName&, const LockName&) = default;
};

struct LockNameHash {
  std::size_t operator()(const LockName& name) const {
    return std::hash<std::string_view>{}(name.text()) ^ name.namespace_id;
  }
};

// The lock that a record names.
template <typename Request>
LockName name_in(const Request& record) {
  LockName name;
  name.namespace_id = record.namespace_id;
  name.length = record.key_length;
  name.bytes = record.key;
  return name;
}

struct GroupMember {
  LockName name;
  wire::Mode mode = wire::Mode::kExclusive;  // or shared
};

struct Operation {
  // acquire, acquire group, release, convert, query, time or probe report
  wire::Op op = wire::Op::kNone;
  LockName name;
  std::string full_name;  // a name longer than a key; sent to the node for display
  wire::Mode mode = wire::Mode::kExclusive;
  std::uint16_t permits = 0;  // semaphore: how many of permits_max
  std::uint16_t permits_max = 0;
  // Acquire: 0 = try. Query: how long to wait for the change after number `page_from`.
  Nanoseconds wait_ns = 0;
  std::uint64_t token = 0;  // release, convert
  bool take_over = false;   // acquire, in a namespace whose policy is `fence`
  // Acquire, group: take a separate hold. The session's other holds of the lock exclude it, as
  // those of other clients do.
  bool own_hold = false;
  Nanoseconds waited_ns = 0;       // acquire, group: time already waited in an earlier session
  wire::ProbeReport report;        // probe report; the library numbers it
  std::vector<GroupMember> group;  // acquire group: 1 to wire::kGroupKeysMax locks
  Nanoseconds hold_ns = 0;         // acquire: how long the lock will be held; 0 = as predicted
  // Paged answers: where this page begins, and which node is asked (port 0: any).
  std::uint64_t page_from = 0;
  Endpoint at;
  bool asks_who = false;  // query: also list holders and waiters, in Completion::page
  // Describe, and a wire::TextRequest: its text. Acquire: an ItemList, if `name` is a pool.
  std::string text;
  // Slot map: an owner that does not answer (wire::endpoint_word()), 0 = none.
  std::uint64_t unreachable = 0;
  // After this long beyond wait_ns without an answer the operation ends as kUnreachable. An acquire
  // is then cancelled in the background, so that a late grant does not stay behind.
  Nanoseconds patience_ns = 5 * kSecond;
  // With own_hold: the acquire may be sent before a release of the same lock is answered. If it
  // arrives first, it queues behind the old hold; if it is refused for that reason, it is retried.
  bool passes_release = false;
  std::uint32_t map_version = 0;  // reclaim complete: the map under which the locks moved
  bool stands_by = false;         // acquire: as a candidate in an election; a long wait is expected
  std::uint8_t priority = 0;      // acquire
  bool asks_to_yield = false;     // acquire: holders of a lower priority are asked to step down
  Nanoseconds hold_max_ns = 0;    // acquire, group: see HoldLimits; 0 = only the namespace's limit
  bool resizes = false;           // acquire: a semaphore in use with another size gets this one
  Nanoseconds hold_min_ns = 0;    // Client::acquire(): keep the lock for this time
  Nanoseconds keep_ns = 0;        // keep for: from now
  std::uint64_t secret = 0;       // end kept: of the lock's handle
  std::uint64_t serial = 0;       // set value: of two values of one hold, the higher serial stays

  // The field that travels as wire::TextRequest::argument depends on `op`.
  [[nodiscard]] std::uint64_t argument() const {
    if (op == wire::Op::kKeepFor) return static_cast<std::uint64_t>(keep_ns);
    if (op == wire::Op::kEndKept) return secret;
    return op == wire::Op::kSetValue ? serial : page_from;
  }
  void set_argument(std::uint64_t value) {
    if (op == wire::Op::kKeepFor) {
      keep_ns = static_cast<Nanoseconds>(value);
    } else if (op == wire::Op::kEndKept) {
      secret = value;
    } else {
      (op == wire::Op::kSetValue ? serial : page_from) = value;
    }
  }

  // These two are for an acquire.
  [[nodiscard]] bool is_for_item() const { return !text.empty(); }
  [[nodiscard]] bool is_ranked() const { return priority != 0 || is_for_item(); }
  void name_lock(std::uint16_t namespace_id, std::string_view lock) {
    name = LockName(namespace_id, lock);
    full_name = lock.size() > wire::kKeyBytesMax ? lock : std::string_view();
  }
  [[nodiscard]] std::string lock_name() const { return full_name.empty() ? name.key() : full_name; }
};

[[nodiscard]] constexpr bool is_acquire(wire::Op op) {
  return op == wire::Op::kAcquire || op == wire::Op::kAcquireGroup;
}

enum class Verdict : std::uint8_t {
  kAnswered,     // the node's answer is in `reply`
  kUnreachable,  // no answer in time; what was asked may or may not have happened
  kSessionLost,  // the session ended first; whatever it held is gone
};

struct Completion {
  OperationId id = 0;
  wire::Op op = wire::Op::kNone;
  Verdict verdict = Verdict::kAnswered;
  alignas(8) wire::Reply reply;  // kAnswered; aligned, so that its fields may be referred to
  Nanoseconds took_ns = 0;
  std::uint32_t tries = 1;  // in a cluster, redirects and deferrals add tries
  // How often the operation was resubmitted because its session ended or its slot moved before an
  // answer came. Each earlier attempt may have left an unused grant.
  std::uint32_t asked_anew = 0;
  // Release: no node answered it. The lock was between two owners or incarnations, and becomes free
  // because it is not reclaimed; a re-entered lock stays held. It is unknown whether another client
  // had taken it over under policy `fence`.
  bool unheard = false;
  bool repeated = false;           // asked more than once: an answer may have been lost
  std::shared_ptr<LockView> lock;  // acquire, convert: granted
  struct Granted {
    std::uint64_t token = 0;
    std::shared_ptr<LockView> lock;
  };
  std::vector<Granted> group;      // acquire group: granted, in the order of the request
  std::vector<std::uint8_t> page;  // slot map, held, query: the continuation records
  bool passed_release = false;     // it was sent while a release of its lock was unanswered
  std::uint64_t kept_secret = 0;   // of an acquire with a least hold: it ends that hold
};

// The lock that an acquire was granted.
[[nodiscard]] inline LockName granted_name(const Operation& acquire, const Completion& granted) {
  const bool is_item = acquire.is_for_item() && granted.lock != nullptr;
  return is_item ? LockName(acquire.name.namespace_id, granted.lock->name()) : acquire.name;
}

// Checks and sets the fields of an acquire whose name and mode are set. The Error is for people.
[[nodiscard]] inline Status set_rank(Operation& acquire, std::int64_t priority, bool asks_to_yield,
                                     std::vector<std::string> items) {
  if (priority < 0 || priority > wire::kPriorityMax)
    return Error{"a priority is 0 to 100", ErrorCode::kUsage};
  if (asks_to_yield && priority == 0)
    return Error{"a wait that asks holders to yield needs a priority above 0", ErrorCode::kUsage};
  acquire.priority = static_cast<std::uint8_t>(priority);
  acquire.asks_to_yield = asks_to_yield;
  if (items.empty()) return done();
  if (acquire.mode != wire::Mode::kExclusive)
    return Error{"an item of a pool is held exclusively", ErrorCode::kUsage};
  auto list = ItemList::encode(acquire.lock_name(), std::move(items));
  if (!list) return Error{list.error(), ErrorCode::kUsage};
  acquire.text = std::move(list).value();
  acquire.own_hold = true;
  return done();
}

enum class EventKind : std::uint8_t {
  kOpened,       // a session is open (again): nothing is held in it yet
  kOpenRefused,  // the node answered the open with `status`; it is tried again
  kSafe,         // renewals are answered again
  kJeopardy,     // the lease ends at `safe_until_ns` unless a renewal is answered before
  kLost,         // the session and all its locks are gone
  // The node restarted and the locks were reclaimed, except those reported by kRevoked.
  kReclaimed,
  kRevoked,       // the lock with this `token` is gone, the session is not
  kPaused,        // this program did not run for `pause_ns` although it had something to do
  kClockStepped,  // the node's clock contradicts what it said before
  kClosed,        // the session was closed, acknowledged by the node or not
  kNodeHint,      // an unauthenticated error: worth a message if nothing else arrives
  // One of this client's waits is in a cycle of clients that wait for each other. It goes on; if it
  // ends as kTimeout, its WaitReply has `is_deadlocked`.
  kDeadlock,
  kStepDown,   // this program seems about to fail, and should release the lock with this `token`
  kSuspended,  // the lease of the lock with this `token` has run out; kResumed or kRevoked follows
  kResumed,
  kCannotResume,  // the node had no room to store a hold, which therefore ends with its lease
  kTwoServices,   // the client's servers are not one service, so it takes no lock
};

inline constexpr const char* kCannotResumeText =
    "a lock cannot be resumed, and ends with its lease: the node's table or quota of kept locks is "
    "full";

struct Event {
  EventKind kind = EventKind::kOpened;
  wire::Status status = wire::Status::kOk;
  Nanoseconds safe_until_ns = 0;
  Nanoseconds pause_ns = 0;
  std::uint64_t token = 0;
  std::size_t locks = 0;  // kLost: the number of locks that were held
  std::string text{};     // kTwoServices: for people
};

}  // namespace driftlock::client
