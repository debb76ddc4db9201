// DescriptorWatch: waits until a descriptor is readable. Another thread can mute it without waking
// the one that waits.
#pragma once

#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <array>

#include "hw/os/descriptor.hpp"
#include "src/client/local_time.hpp"

namespace driftlock {

class DescriptorWatch final : public client::DatagramWatch {
 public:
  explicit DescriptorWatch(int watched) : watched_(watched), added_(change(EPOLL_CTL_ADD, false)) {}
  [[nodiscard]] bool is_open() const { return added_ && waker_.is_open(); }

  void wait(Nanoseconds timeout_ns) override {
    std::array waiting{pollfd{poll_.get(), POLLIN, 0}, pollfd{waker_.get(), POLLIN, 0}};
    const timespec timeout{timeout_ns / kSecond, timeout_ns % kSecond};
    if (ppoll(waiting.data(), waiting.size(), &timeout, nullptr) <= 0) return;
    eventfd_t count = 0;
    if (waiting[1].revents != 0) eventfd_read(waker_.get(), &count);
  }
  void wake() override { eventfd_write(waker_.get(), 1); }
  void mute(bool muted) override { change(EPOLL_CTL_MOD, muted); }

 private:
  bool change(int how, bool muted) {
    epoll_event wanted{};
    if (!muted) wanted.events = EPOLLIN;
    return epoll_ctl(poll_.get(), how, watched_, &wanted) == 0;
  }

  const Descriptor poll_{epoll_create1(EPOLL_CLOEXEC)};
  const Descriptor waker_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  const int watched_;
  const bool added_;
};

}  // namespace driftlock
