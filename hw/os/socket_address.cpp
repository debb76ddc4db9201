#include "hw/os/socket_address.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "src/base/text_lists.hpp"

namespace driftlock {

SocketAddress::SocketAddress(const Endpoint& endpoint, std::uint32_t interface) {
  if (!endpoint.is_ipv6()) {
    ipv4_ = {AF_INET, htons(endpoint.udp_port), {htonl(endpoint.ipv4)}, {}};
    return;
  }
  ipv6_.sin6_family = AF_INET6;
  ipv6_.sin6_port = htons(endpoint.udp_port);
  std::ranges::copy(endpoint.ipv6, ipv6_.sin6_addr.s6_addr);
  if (IN6_IS_ADDR_LINKLOCAL(&ipv6_.sin6_addr)) ipv6_.sin6_scope_id = interface;
}

SocketAddress::SocketAddress(const sockaddr& address) {
  std::memcpy(&ipv6_, &address, address.sa_family == AF_INET6 ? sizeof(ipv6_) : sizeof(ipv4_));
  if (is_ipv6() && IN6_IS_ADDR_V4MAPPED(&ipv6_.sin6_addr)) {
    ipv4_ = {AF_INET, ipv6_.sin6_port, {ipv6_.sin6_addr.s6_addr32[3]}, {}};
  }
}

std::optional<SocketAddress> SocketAddress::parse(std::string text) {
  SocketAddress address;
  if (inet_pton(AF_INET, text.c_str(), &address.ipv4_.sin_addr) == 1) return address;
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  address.ipv6_ = {};
  address.ipv6_.sin6_family = AF_INET6;
  if (const std::size_t percent = text.find('%'); percent != std::string::npos) {
    address.ipv6_.sin6_scope_id = if_nametoindex(text.c_str() + percent + 1);
    text.resize(percent);
  }
  if (inet_pton(AF_INET6, text.c_str(), &address.ipv6_.sin6_addr) != 1) return std::nullopt;
  return SocketAddress(*address.data());
}

SocketAddress SocketAddress::with_port(std::uint16_t port) const {
  SocketAddress other = *this;
  (is_ipv6() ? other.ipv6_.sin6_port : other.ipv4_.sin_port) = htons(port);
  return other;
}

Endpoint SocketAddress::endpoint() const {
  if (!is_ipv6()) return {ntohl(ipv4_.sin_addr.s_addr), ntohs(ipv4_.sin_port), {}};
  return {0, ntohs(ipv6_.sin6_port), {}, std::to_array(ipv6_.sin6_addr.s6_addr)};
}

std::string SocketAddress::text() const {
  if (is_ipv6() && is_any()) return "[::]:" + std::to_string(endpoint().udp_port);
  return address_text(endpoint());
}

std::vector<SocketAddress> parse_addresses(const std::string& text) {
  std::vector<SocketAddress> all;
  for (const std::string& part : split(text, ',')) {
    const std::optional<SocketAddress> address = SocketAddress::parse(part);
    if (!address || std::ranges::count(all, address->family(), &SocketAddress::family) != 0)
      return {};
    all.insert(address->is_ipv6() ? all.end() : all.begin(), *address);
  }
  return all;
}

HostAddresses host_addresses(const std::string& text) {
  const std::vector<SocketAddress> all = parse_addresses(text);
  if (all.empty()) return {};
  return {all.front().endpoint().ipv4, all.back().endpoint().ipv6};
}

bool kernel_has_address(const Endpoint& host) {
  return !interface_with_address(host).empty();
}

std::string interface_with_address(const Endpoint& host) {
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return "";
  std::string name;
  for (const ifaddrs* each = all; each != nullptr && name.empty(); each = each->ifa_next) {
    const int family = each->ifa_addr != nullptr ? each->ifa_addr->sa_family : AF_UNSPEC;
    if (family != AF_INET && family != AF_INET6) continue;
    if (SocketAddress(*each->ifa_addr).endpoint().same_host(host)) name = each->ifa_name;
  }
  freeifaddrs(all);
  return name;
}

Descriptor udp_socket(int family) {
  Descriptor opened(socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (opened.is_open() && family == AF_INET6)
    set_socket_option(opened, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  return opened;
}

Result<Descriptor> listen_udp(SocketAddress& address) {
  Descriptor opened = udp_socket(address.family());
  // For a second or two a new IPv6 address is tentative, and cannot be bound otherwise.
  if (opened.is_open() && address.is_ipv6() && kernel_has_address(address.endpoint())) {
    set_socket_option(opened, IPPROTO_IPV6, IPV6_FREEBIND, 1);
  }
  socklen_t size = address.size();
  if (opened.is_open() && bind(opened.get(), address.data(), size) == 0 &&
      getsockname(opened.get(), address.data(), &size) == 0) {
    return opened;
  }
  const std::string reason = std::strerror(errno);
  return Error{"cannot listen on UDP " + address.text() +
               " (is the address this machine's, and the port free?): " + reason};
}

bool set_socket_option(const Descriptor& socket, int level, int option, int value) {
  return setsockopt(socket.get(), level, option, &value, sizeof(value)) == 0;
}

}  // namespace driftlock
