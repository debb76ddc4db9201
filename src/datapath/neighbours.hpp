// The control protocols of a port that implements IP itself: ARP (RFC 826, RFC 5227), neighbour
// discovery (RFC 4861), multicast listeners (RFC 2710), "port unreachable" (RFC 792, RFC 4443).
// Pure functions of frames; ip_host.hpp decides when.
#pragma once

#include <optional>

#include "src/datapath/frame.hpp"

namespace driftlock::frame {

// A whole frame to be sent, padded.
struct ControlFrame {
  std::array<std::uint8_t, 128> bytes{};
  std::size_t size = kFrameBytesMin;
};

struct NeighbourMessage {
  Endpoint
      claim;  // "this IP address has this MAC address"; no IP address: it probes for a duplicate
  bool solicits_us = false;  // IPv6: it wants an advertisement()
};
// Parses an ARP message, a neighbour solicitation or a neighbour advertisement.
[[nodiscard]] std::optional<NeighbourMessage> read_neighbour_message(
    const Interface& self, std::span<const std::uint8_t> frame);

// "Who has `target`?", by ARP or by a solicitation. For our own address it is a probe for a
// duplicate.
[[nodiscard]] ControlFrame solicitation(const Interface& self, const Endpoint& target);
[[nodiscard]] ControlFrame gratuitous_arp(const Interface& self);
// Advertises our IPv6 address; to all nodes if `to` has no address.
[[nodiscard]] ControlFrame advertisement(const Interface& self, const Endpoint& to);
// Switches that snoop forward solicitations only to a port that has reported their group.
[[nodiscard]] ControlFrame listener_report(const Interface& self);
// Builds the ICMP answer to a frame that parse() refused with kForeignUdpPort.
[[nodiscard]] ControlFrame port_unreachable(const Interface& self,
                                            std::span<const std::uint8_t> frame, const View& view);

// The multicast addresses that the NIC must let in for an IPv6 address.
[[nodiscard]] std::array<MacAddress, 2> multicast_macs(const Ipv6Address& address);

}  // namespace driftlock::frame
