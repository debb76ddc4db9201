// Endpoint: one end of a datagram, over IPv4 or IPv6. Plain values.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace driftlock {

using Ipv6Address = std::array<std::uint8_t, 16>;  // in network byte order
inline constexpr Ipv6Address kNoIpv6{};

// An endpoint has an address of one family; the other address is zero.
struct Endpoint {
  std::uint32_t ipv4 = 0;  // in host byte order
  std::uint16_t udp_port = 0;
  // The way back, which only the port reads: the sender's MAC address if the port builds frames,
  // else which of the machine's addresses was asked (hw/net/local_addresses.hpp).
  std::array<std::uint8_t, 6> mac{};
  Ipv6Address ipv6{};

  [[nodiscard]] bool is_ipv6() const { return ipv4 == 0 && ipv6 != kNoIpv6; }
  [[nodiscard]] bool same_host(const Endpoint& other) const {
    return ipv4 == other.ipv4 && ipv6 == other.ipv6;
  }
  // A peer that is reached another way is the same peer.
  friend bool operator==(const Endpoint& a, const Endpoint& b) {
    return a.udp_port == b.udp_port && a.same_host(b);
  }
};
static_assert(sizeof(Endpoint) == 28);

// The addresses of a host that may have one of each family. Zero: it has none of that family.
struct HostAddresses {
  std::uint32_t ipv4 = 0;
  Ipv6Address ipv6{};

  // By IPv4 if it has both.
  [[nodiscard]] Endpoint at(std::uint16_t udp_port) const {
    return {ipv4, udp_port, {}, ipv4 != 0 ? kNoIpv6 : ipv6};
  }
  [[nodiscard]] std::vector<Endpoint> each_at(std::uint16_t udp_port) const;
  friend bool operator==(const HostAddresses&, const HostAddresses&) = default;
};

// The inverse of wire::endpoint_word().
inline Endpoint endpoint_of(std::uint64_t word) {
  return {static_cast<std::uint32_t>(word >> 16), static_cast<std::uint16_t>(word & 0xFFFF), {}};
}

// "192.0.2.7", or "2001:db8::7" as RFC 5952 writes it.
[[nodiscard]] std::string host_text(const Endpoint& endpoint);
// "192.0.2.7:4780" or "[2001:db8::7]:4780".
[[nodiscard]] std::string address_text(const Endpoint& endpoint);

}  // namespace driftlock
