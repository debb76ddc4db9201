// SocketAddress: an address and a port as the kernel's sockets take them. Unlike an Endpoint it
// tells 0.0.0.0 from ::, and has the interface of a link-local address. A plain value.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <optional>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock {

class SocketAddress {
 public:
  SocketAddress() : SocketAddress(Endpoint{}) {}
  // `interface`: its index, for a link-local address.
  explicit SocketAddress(const Endpoint& endpoint, std::uint32_t interface = 0);
  // Of AF_INET or AF_INET6.
  explicit SocketAddress(const sockaddr& address);
  // "192.0.2.7", "2001:db8::7", "[2001:db8::7]" or "fe80::7%eth0"; no name.
  [[nodiscard]] static std::optional<SocketAddress> parse(std::string text);

  [[nodiscard]] SocketAddress with_port(std::uint16_t port) const;
  [[nodiscard]] Endpoint endpoint() const;
  [[nodiscard]] int family() const { return ipv4_.sin_family; }
  [[nodiscard]] bool is_ipv6() const { return family() == AF_INET6; }
  [[nodiscard]] bool is_any() const { return endpoint().same_host({}); }
  [[nodiscard]] std::uint32_t interface() const { return is_ipv6() ? ipv6_.sin6_scope_id : 0; }
  [[nodiscard]] std::string text() const;

  [[nodiscard]] sockaddr* data() { return reinterpret_cast<sockaddr*>(this); }
  [[nodiscard]] const sockaddr* data() const { return reinterpret_cast<const sockaddr*>(this); }
  [[nodiscard]] socklen_t size() const { return is_ipv6() ? sizeof(ipv6_) : sizeof(ipv4_); }

 private:
  union {
    sockaddr_in ipv4_;
    sockaddr_in6 ipv6_{};
  };
};

// One address, or one of each family with a comma between: IPv4 comes first. Empty if the text is
// anything else.
[[nodiscard]] std::vector<SocketAddress> parse_addresses(const std::string& text);
[[nodiscard]] HostAddresses host_addresses(const std::string& text);

// The kernel interface that has this address; empty if none has.
[[nodiscard]] std::string interface_with_address(const Endpoint& host);
[[nodiscard]] bool kernel_has_address(const Endpoint& host);

// Non-blocking, and for that family alone.
[[nodiscard]] Descriptor udp_socket(int family);
// If the kernel chooses the port, `address` has it afterwards.
[[nodiscard]] Result<Descriptor> listen_udp(SocketAddress& address);
bool set_socket_option(const Descriptor& socket, int level, int option, int value);

}  // namespace driftlock
