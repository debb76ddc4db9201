#include "hw/net/peer_socket.hpp"

namespace driftlock {

PeerSocket::PeerSocket(const SocketAddress& address, Descriptor socket)
    : address_(address),
      socket_(std::move(socket)),
      other_family_(udp_socket(address.is_ipv6() ? AF_INET : AF_INET6)) {}

Result<std::unique_ptr<PeerSocket>> PeerSocket::open(SocketAddress address) {
  Result<Descriptor> socket = listen_udp(address);
  if (!socket.ok()) return socket.error();
  return std::unique_ptr<PeerSocket>(new PeerSocket(address, std::move(socket).value()));
}

void PeerSocket::send(const Endpoint& to, std::span<const std::uint8_t> datagram) const {
  const SocketAddress peer(to, address_.interface());
  const Descriptor& socket = peer.family() == address_.family() ? socket_ : other_family_;
  static_cast<void>(sendto(socket.get(), datagram.data(), datagram.size(), MSG_NOSIGNAL,
                           peer.data(), peer.size()));
}

}  // namespace driftlock
