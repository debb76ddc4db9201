// LocalAddresses: an answer must come from the address that was asked, of which a machine has many.
// A socket port notes it in the six bytes of an Endpoint's way back: an IPv4 address as it is, an
// IPv6 address and its interface by their place in this table. Owned by the port's thread.
#pragma once

#include <netinet/in.h>

#include <algorithm>
#include <array>

#include "src/wire/endpoint.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

class LocalAddresses {
 public:
  static void note(const in_pktinfo& asked, Endpoint& peer) {
    wire::store(peer.mac.data(), asked.ipi_spec_dst);
  }
  void note(const in6_pktinfo& asked, Endpoint& peer) {
    const auto is_it = [&asked](const in6_pktinfo& each) {
      return each.ipi6_ifindex == asked.ipi6_ifindex &&
             IN6_ARE_ADDR_EQUAL(&each.ipi6_addr, &asked.ipi6_addr);
    };
    const auto end = ipv6_.begin() + std::min(added_, ipv6_.size());
    auto found = std::find_if(ipv6_.begin(), end, is_it);
    if (found == end) {  // in a full table the oldest gives way
      found = ipv6_.begin() + added_++ % ipv6_.size();
      *found = asked;
    }
    wire::store(peer.mac.data(), static_cast<std::uint16_t>(found - ipv6_.begin() + 1));
  }

  // All zero if none was noted: the kernel chooses.
  [[nodiscard]] static in_pktinfo ipv4_for(const Endpoint& peer) {
    return {0, wire::load<in_addr>(peer.mac.data()), {}};
  }
  [[nodiscard]] in6_pktinfo ipv6_for(const Endpoint& peer) const {
    const std::size_t place = wire::load<std::uint16_t>(peer.mac.data());
    return place == 0 || place > ipv6_.size() ? in6_pktinfo{} : ipv6_[place - 1];
  }

 private:
  std::array<in6_pktinfo, 1024> ipv6_{};
  std::size_t added_ = 0;
};

}  // namespace driftlock
