// Bell: wakes a thread that sleeps in poll(2). Any thread may ring it.
#pragma once

#include <sys/eventfd.h>

#include "hw/os/descriptor.hpp"

namespace driftlock {

class Bell {
 public:
  // Readable from ring() until reset().
  [[nodiscard]] int descriptor() const { return event_.get(); }
  void ring() const { eventfd_write(event_.get(), 1); }
  void reset() const {
    eventfd_t ignored = 0;
    static_cast<void>(eventfd_read(event_.get(), &ignored));
  }

 private:
  const Descriptor event_{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
};

}  // namespace driftlock
