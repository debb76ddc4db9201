// What the handles of the C interface point to, and the checks that its functions share.
#pragma once

#include <unistd.h>

#include <array>
#include <atomic>
#include <deque>
#include <mutex>
#include <stop_token>

#include "src/api/driftlock.h"
#include "src/client/blocking/client.hpp"
#include "src/client/refusal.hpp"

struct driftlock_lock {
  driftlock_client* owner = nullptr;
  driftlock::Lock lock;
  const driftlock::Lock* view = nullptr;  // set if the library owns the lock, else null
  bool reentrant = false;                 // other handles may share its token

  [[nodiscard]] const driftlock::Lock& get() const { return view != nullptr ? *view : lock; }

  // A few freed handles are kept, so that a loop of acquire and release does not allocate.
  static inline std::array<std::atomic<void*>, 8> spare{};
  static void* operator new(std::size_t bytes) {
    for (std::atomic<void*>& each : spare) {
      if (void* kept = each.exchange(nullptr)) return kept;
    }
    return ::operator new(bytes);
  }
  static void operator delete(void* freed) {
    for (std::atomic<void*>& each : spare) {
      freed = each.exchange(freed);
      if (freed == nullptr) return;
    }
    ::operator delete(freed);
  }
};

struct driftlock_stop {
  std::stop_source source;
};

struct driftlock_client {
  // An outcome without a callback, until driftlock_next() fetches it.
  struct Outcome {
    std::uint64_t operation = 0;
    int outcome = DRIFTLOCK_PENDING;
    driftlock_lock* lock = nullptr;
    // The cause, for the thread that fetches the outcome.
    std::string error;
    driftlock::wire::Reply reply;
  };

  std::mutex mutex;  // guards outcomes
  std::deque<Outcome> outcomes;
  int descriptor = -1;
  std::int64_t timeout_ns = 0;
  bool disconnected = false;      // by a callback; writer and reader: the client's thread
  bool has_two_services = false;  // writer: the client's thread; reader: a connect that has failed
  std::unique_ptr<driftlock::Client> client;

  // The client's thread writes to the descriptor until it ends, and its remaining locks refer to
  // the client.
  ~driftlock_client() {
    if (client) client->close_all();
    for (const Outcome& each : outcomes) delete each.lock;
    client.reset();
    if (descriptor >= 0) close(descriptor);
  }
};

namespace driftlock::c_api {

inline thread_local std::string last_error;
inline thread_local wire::Reply last_refusal;
inline thread_local const driftlock_client* calling_back =
    nullptr;  // the client whose callback this thread is running
inline thread_local const driftlock_stop* stop_in_use = nullptr;

inline std::stop_token stop_of_thread() {
  return stop_in_use != nullptr ? stop_in_use->source.get_token() : std::stop_token();
}

class InCallback {
 public:
  explicit InCallback(const driftlock_client* client) : outer_(calling_back) {
    calling_back = client;
  }
  ~InCallback() { calling_back = outer_; }
  InCallback(const InCallback&) = delete;
  InCallback& operator=(const InCallback&) = delete;

 private:
  const driftlock_client* outer_;
};

// Writes a line to the log that driftlock_set_log() has chosen.
void warn(const std::string& text);

inline int fail(int outcome, std::string message) {
  last_error = std::move(message);
  return outcome;
}

inline int outcome_in(const wire::Reply& reply) {
  if (reply.status != wire::Status::kOk) last_refusal = reply;
  return static_cast<int>(reply.status);
}

inline bool is_ours(const Client& client) {
  if (client.is_ours()) return true;
  fail(DRIFTLOCK_INVALID,
       "this client belongs to the process that made it, before it forked this one: make another");
  return false;
}

inline bool is_connected(const driftlock_client* owner) {
  if (owner == nullptr) fail(DRIFTLOCK_INVALID, "the client is not connected");
  return owner != nullptr;
}

inline bool may_block(const driftlock_client& owner) {
  if (calling_back != &owner) return is_ours(*owner.client);
  fail(DRIFTLOCK_INVALID, "a callback must not block: it runs on the thread that receives answers");
  return false;
}

inline bool has_name(const char* key, std::size_t key_length) {
  const driftlock::Status named = driftlock::check_lock_name(
      key == nullptr ? std::string_view() : std::string_view(key, key_length));
  if (!named.ok()) fail(DRIFTLOCK_INVALID, named.error().message);
  return named.ok();
}

inline bool fits(int mode, std::int64_t wait_ns) {
  if ((mode == DRIFTLOCK_EXCLUSIVE || mode == DRIFTLOCK_SHARED) && wait_ns >= 0) return true;
  fail(DRIFTLOCK_INVALID, wait_ns < 0 ? "wait_ns is negative" : "mode must be exclusive or shared");
  return false;
}

}  // namespace driftlock::c_api
