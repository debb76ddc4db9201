// NotCancellable: defers pthread_cancel() for a scope.
#pragma once

#include <pthread.h>

namespace driftlock {

// A caller's thread must not be cancelled (pthread_cancel) while it does the I/O of others.
class NotCancellable {
 public:
  NotCancellable() { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~NotCancellable() { pthread_setcancelstate(before_, &before_); }
  NotCancellable(const NotCancellable&) = delete;
  NotCancellable& operator=(const NotCancellable&) = delete;

 private:
  int before_ = 0;
};

}  // namespace driftlock
