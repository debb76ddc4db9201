// SpareSocket: the way to any node for a process that has no descriptor left. A holder must follow
// its locks to a node that it has not talked to, so it reserves this socket when it connects.
// One thread at a time.
#pragma once

#include <cstdint>
#include <span>

#include "hw/os/socket_address.hpp"

namespace driftlock {

class SpareSocket {
 public:
  // At its first use it joins the epoll instance `poll`.
  SpareSocket(int family, int poll) : socket_(udp_socket(family)), family_(family), poll_(poll) {}

  [[nodiscard]] int family() const { return family_; }
  [[nodiscard]] Status send(const SocketAddress& to, std::span<const std::uint8_t> datagram);
  // 0: nothing there.
  [[nodiscard]] std::size_t receive(std::span<std::uint8_t> buffer, Endpoint& from);

 private:
  Descriptor socket_;
  int family_;
  int poll_;
  bool is_used_ = false;
};

}  // namespace driftlock
