// Condition: a condition variable for any mutex that is notified often and seldom waited for. The
// standard's takes a mutex of its own for every notification. Guarded by the waiters' mutex.
#pragma once

#include <condition_variable>
#include <cstddef>

namespace driftlock::client {

class Condition {
 public:
  template <typename Held, typename IsMet>
  void wait(Held& held, IsMet is_met) {
    ++waiting_;
    variable_.wait(held, is_met);
    --waiting_;
  }
  void notify_all() {
    if (waiting_ != 0) variable_.notify_all();
  }

 private:
  std::condition_variable_any variable_;
  std::size_t waiting_ = 0;
};

}  // namespace driftlock::client
