#include "hw/client/spare_socket.hpp"

#include <sys/epoll.h>

#include "hw/os/errno_error.hpp"

namespace driftlock {

Status SpareSocket::send(const SocketAddress& to, std::span<const std::uint8_t> datagram) {
  epoll_event wanted{};
  wanted.events = EPOLLIN;
  is_used_ = is_used_ || epoll_ctl(poll_, EPOLL_CTL_ADD, socket_.get(), &wanted) == 0;
  const ssize_t sent =
      sendto(socket_.get(), datagram.data(), datagram.size(), MSG_NOSIGNAL, to.data(), to.size());
  return sent >= 0 ? done() : Status(errno_error("send"));
}

std::size_t SpareSocket::receive(std::span<std::uint8_t> buffer, Endpoint& from) {
  if (!is_used_) return 0;
  SocketAddress sender;
  socklen_t size = sizeof(sender);
  const ssize_t bytes =
      recvfrom(socket_.get(), buffer.data(), buffer.size(), 0, sender.data(), &size);
  if (bytes <= 0) return 0;
  from = sender.endpoint();
  return static_cast<std::size_t>(bytes);
}

}  // namespace driftlock
