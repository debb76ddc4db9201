// GossipSocket: the UDP socket that nodes gossip over. Receive stamps are the kernel's
// (SO_TIMESTAMPNS, taken where the packet leaves the driver), brought to this machine's tick
// counter by their age; the tick count at reading stands in if there is none. One thread
// receives; any may send.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "hw/net/peer_socket.hpp"
#include "src/base/result.hpp"
#include "src/base/time.hpp"

namespace driftlock {

class GossipSocket {
 public:
  // Port 0: the kernel chooses.
  [[nodiscard]] static Result<std::unique_ptr<GossipSocket>> open(const SocketAddress& address);

  struct Received {
    std::size_t length = 0;  // 0: nothing there
    std::uint64_t ticks = 0;
    StampSource stamp = StampSource::kNone;
    Endpoint from;
  };
  [[nodiscard]] Received receive(std::span<std::uint8_t> buffer);
  // A datagram that cannot be sent is lost, as any may be.
  void send(std::span<const std::uint8_t> datagram, const Endpoint& to) {
    socket_->send(to, datagram);
  }
  [[nodiscard]] int descriptor() const { return socket_->descriptor(); }
  [[nodiscard]] std::uint16_t udp_port() const { return socket_->udp_port(); }

 private:
  explicit GossipSocket(std::unique_ptr<PeerSocket> socket) : socket_(std::move(socket)) {}

  const std::unique_ptr<PeerSocket> socket_;
  double ns_per_tick_ = 1.0;
};

}  // namespace driftlock
