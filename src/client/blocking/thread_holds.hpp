// ThreadHolds: which thread of a program has which lock, and how often. The node keeps threads
// apart as it keeps other clients; only the thread that has a lock may take it again, which is
// counted here. Guarded by its Client.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>

#include "src/base/block_cache.hpp"
#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"

namespace driftlock::client {

// A thread's number. Unlike a std::thread::id it is never given to a later thread.
enum class ThreadNumber : std::uint64_t {};
[[nodiscard]] ThreadNumber this_thread_number();

class ThreadHolds {
 public:
  // Re-enters the thread's hold, or answers `mode_conflict` if the thread asks for more than it
  // holds, or `not_held` while the hold is suspended. Nothing if the thread does not hold the lock.
  [[nodiscard]] std::optional<Completion> take_again(ThreadNumber thread, const LocalClock& clock,
                                                     const Operation& operation);
  void add(ThreadNumber thread, const Operation& operation, const Completion& granted);
  // Any thread may call it. False if the lock was re-entered and is still held.
  [[nodiscard]] bool release(std::uint64_t token);

 private:
  using Key = std::pair<ThreadNumber, LockName>;
  struct KeyHash {
    std::size_t operator()(const Key& key) const { return LockNameHash{}(key.second); }
  };
  struct Hold {
    Key key;
    wire::Mode mode = wire::Mode::kExclusive;
    std::uint32_t depth = 1;
    std::uint64_t ticket = 0;
    Nanoseconds lease_end_ns = 0;
    std::shared_ptr<LockView> lock;
  };
  void forget(std::uint64_t token);
  void forget_lost();

  BlockCache memory_;
  CachedMap<std::uint64_t, Hold> holds_{memory_};  // by token
  CachedMap<Key, std::uint64_t, KeyHash> tokens_{memory_};
  std::size_t swept_at_ = 64;  // the number of holds at which lost ones are swept
};

}  // namespace driftlock::client
