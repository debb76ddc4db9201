// PeerSocket: a UDP socket that nodes talk to each other on. It listens at one address, and sends
// to either family, so that a cluster can change from one to the other node by node. Owned by one
// thread; nothing blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "hw/os/socket_address.hpp"

namespace driftlock {

class PeerSocket {
 public:
  // Port 0: the kernel chooses.
  [[nodiscard]] static Result<std::unique_ptr<PeerSocket>> open(SocketAddress address);

  // What cannot be sent is lost, as any datagram may be.
  void send(const Endpoint& to, std::span<const std::uint8_t> datagram) const;
  [[nodiscard]] int descriptor() const { return socket_.get(); }
  [[nodiscard]] std::uint16_t udp_port() const { return address_.endpoint().udp_port; }

 private:
  PeerSocket(const SocketAddress& address, Descriptor socket);

  const SocketAddress address_;
  const Descriptor socket_;
  const Descriptor other_family_;  // sends only
};

}  // namespace driftlock
