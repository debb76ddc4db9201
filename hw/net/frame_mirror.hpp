// FrameMirror: copies a DPDK port's frames, which bypass the kernel, to an interface for tcpdump.
// It works only while that interface is up: a copy costs the lcore a system call. follow() belongs
// to a control thread, the rest to the lcores.
#pragma once

#include <linux/if_packet.h>
#include <net/if.h>
#include <sys/socket.h>

#include <atomic>
#include <span>
#include <string>

#include "hw/os/descriptor.hpp"
#include "hw/os/interface.hpp"

namespace driftlock {

class FrameMirror {
 public:
  void follow(const std::string& interface) {
    const bool up = (flags_of(interface).value_or(0) & IFF_UP) != 0;
    if (up && !socket_.is_open())
      socket_ = Descriptor(socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    index_ = up && socket_.is_open() ? static_cast<int>(if_nametoindex(interface.c_str())) : 0;
  }

  [[nodiscard]] bool is_on() const { return index_.load(std::memory_order_acquire) != 0; }
  void copy(std::span<const std::uint8_t> frame) const {
    sockaddr_ll to{};
    to.sll_family = AF_PACKET;
    to.sll_ifindex = index_;
    static_cast<void>(sendto(socket_.get(), frame.data(), frame.size(), 0,
                             reinterpret_cast<const sockaddr*>(&to), sizeof(to)));
  }

 private:
  Descriptor socket_;  // open before `index_` is first set
  std::atomic<int> index_{0};
};

}  // namespace driftlock
