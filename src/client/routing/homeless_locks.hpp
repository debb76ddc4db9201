// HomelessLocks: held locks that no session has, because their owner is not known or not ready.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "src/client/session/held_locks.hpp"

namespace driftlock::client {

class HomelessLocks {
 public:
  [[nodiscard]] bool empty() const { return locks_.empty(); }
  [[nodiscard]] std::size_t size() const { return locks_.size(); }
  [[nodiscard]] bool contains(std::uint64_t token) { return find(token) != locks_.end(); }
  [[nodiscard]] const std::vector<MovingLock>& all() const { return locks_; }
  [[nodiscard]] Nanoseconds due_ns() const { return due_ns_; }

  void add(MovingLock lock, Nanoseconds retry_at_ns) {
    locks_.push_back(std::move(lock));
    due_ns_ = std::min(due_ns_, retry_at_ns);
  }
  [[nodiscard]] std::vector<MovingLock> take_all() {
    due_ns_ = kNever;
    return std::exchange(locks_, {});
  }
  // Releases one level of a lock that is here. True if that has ended its hold.
  [[nodiscard]] bool release(std::uint64_t token) {
    const auto lock = find(token);
    if (--lock->depth != 0) return false;
    lock->view->lose();
    locks_.erase(lock);
    return true;
  }

 private:
  [[nodiscard]] std::vector<MovingLock>::iterator find(std::uint64_t token) {
    return std::ranges::find_if(locks_, [token](const MovingLock& lock) {
      return lock.token == token || std::ranges::count(lock.former_tokens, token) != 0;
    });
  }

  std::vector<MovingLock> locks_;
  Nanoseconds due_ns_ = kNever;
};

}  // namespace driftlock::client
