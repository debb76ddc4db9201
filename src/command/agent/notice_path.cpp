#include "src/command/agent/notice_path.hpp"

#include <sys/socket.h>

#include <array>

#include "hw/client/agent_link.hpp"
#include "hw/os/socket_address.hpp"

namespace driftlock::cli {
namespace {

constexpr Nanoseconds kRepeatsNs = 2 * kSecond;

// 0 before Linux 5.14.
std::uint64_t namespace_of(const Descriptor& socket) {
  constexpr int kNetnsCookie = 71;  // SO_NETNS_COOKIE
  std::uint64_t cookie = 0;
  socklen_t size = sizeof(cookie);
  return getsockopt(socket.get(), SOL_SOCKET, kNetnsCookie, &cookie, &size) == 0 ? cookie : 0;
}

bool is_on_own_host(const Endpoint& node) {
  constexpr Ipv6Address kLoopback{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
  return node.is_ipv6() ? node.ipv6 == kLoopback : node.ipv4 >> 24U == 127 || node.ipv4 == 0;
}

void send_from(const Descriptor& socket, const Endpoint& node,
               std::span<const std::uint8_t> datagram) {
  if (!socket.is_open()) return;
  const bool is_ipv6 = socket_option(socket, SO_DOMAIN) == AF_INET6;
  const SocketAddress to(is_ipv6 ? Endpoint{0, node.udp_port, {}, as_ipv6(node)} : node);
  sendto(socket.get(), datagram.data(), datagram.size(), MSG_DONTWAIT | MSG_NOSIGNAL, to.data(),
         to.size());
}

// Whether anything has come.
bool receive_at(const Descriptor& socket, Witness& witness) {
  constexpr int kDatagramsMax = 1024;  // more than the socket's buffer holds
  std::array<std::uint8_t, wire::kDatagramBytesMax> datagram{};
  int count = 0;
  for (; socket.is_open() && count < kDatagramsMax; ++count) {
    const ssize_t length = recv(socket.get(), datagram.data(), datagram.size(), MSG_DONTWAIT);
    if (length <= 0) break;
    witness.receive({datagram.data(), static_cast<std::size_t>(length)});
  }
  return count != 0;
}

}  // namespace

int socket_option(const Descriptor& socket, int option) {
  int value = 0;
  socklen_t size = sizeof(value);
  return getsockopt(socket.get(), SOL_SOCKET, option, &value, &size) == 0 ? value : 0;
}

// A container's loopback is not the agent's.
void NoticePath::send(const Endpoint& node, std::span<const std::uint8_t> datagram) const {
  send_from(clients_, node, datagram);
  if (!is_on_own_host(node)) send_from(own_, node, datagram);
}

void NoticePath::receive(Witness& witness) {
  receive_at(clients_, witness);
  is_own_answered_ |= receive_at(own_, witness);
}

void NoticePath::begin_leaving(Nanoseconds lock_delay_ns, Nanoseconds now_ns) {
  Descriptor own = socket_for_agent();
  if (namespace_of(own) != 0 && namespace_of(own) == namespace_of(clients_)) return;
  own_ = std::move(own);
  died_ns_ = now_ns;
  leave_by_ns_ = now_ns + lock_delay_ns + kRepeatsNs;
}

Nanoseconds NoticePath::leave_if_due(Nanoseconds now_ns) {
  if (leave_by_ns_ == kNever) return kNever;
  const Nanoseconds soonest_ns = died_ns_ + kRepeatsNs;
  if (now_ns < soonest_ns) return soonest_ns;
  if (!is_own_answered_ && now_ns < leave_by_ns_) return leave_by_ns_;
  clients_ = {};
  return leave_by_ns_ = kNever;
}

}  // namespace driftlock::cli
