#include "src/datapath/neighbours.hpp"

#include <algorithm>

#include "src/datapath/frame_fields.hpp"

namespace driftlock::frame {
namespace {

constexpr MacAddress kBroadcast = {0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF};
// Ethernet, IPv4, their address lengths, request.
constexpr std::array<std::uint8_t, 8> kArpRequest = {0, 1, 0x08, 0, 6, 4, 0, 1};
constexpr Ipv6Address kAllNodes = {0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};

constexpr std::uint8_t kEchoRequestIpv6 = 128;
constexpr std::uint8_t kListenerReport = 131;
constexpr std::uint8_t kSolicitation = 135;
constexpr std::uint8_t kAdvertisement = 136;
constexpr std::uint8_t kSourceMacOption = 1;
constexpr std::uint8_t kTargetMacOption = 2;
constexpr std::size_t kDiscoveryBytes = kIcmpBytes + sizeof(Ipv6Address);  // without options
constexpr std::size_t kOptionBytes = 8;
constexpr std::uint8_t kOnLinkHopLimit = 255;  // no router has forwarded it

Ipv6Address solicited_group(const Ipv6Address& address) {
  return {0xFF, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xFF, address[13], address[14], address[15]};
}

Endpoint group_endpoint(const Ipv6Address& group) {
  return {0, 0, {0x33, 0x33, group[12], group[13], group[14], group[15]}, group};
}

// 0 if the message already has a correct checksum.
std::uint16_t icmpv6_checksum(const std::uint8_t* ipv6, const std::uint8_t* icmp,
                              std::size_t bytes) {
  return fold(ones_sum({icmp, bytes}, ipv6_pseudo_sum(ipv6, kProtocolIcmpv6, bytes)));
}

void end_at(ControlFrame& frame, const std::uint8_t* end) {
  frame.size = std::max(frame.size, static_cast<std::size_t>(end - frame.bytes.data()));
}

Refusal answer_arp(const Interface& self, std::span<std::uint8_t> frame, std::size_t offset) {
  if (frame.size() < offset + kArpBytes) return Refusal::kTruncated;
  std::uint8_t* arp = frame.data() + offset;
  std::uint8_t* sender_mac = arp + 8;
  std::uint8_t* sender_ipv4 = arp + 14;
  std::uint8_t* target_mac = arp + 18;
  std::uint8_t* target_ipv4 = arp + 24;
  if (std::memcmp(arp, kArpRequest.data(), kArpRequest.size()) != 0 || self.ipv4 == 0 ||
      big32(target_ipv4) != self.ipv4) {
    return Refusal::kForeignType;
  }
  // A group address or another station's: answering would send our replies there.
  if ((sender_mac[0] & 1U) != 0 || std::memcmp(sender_mac, &frame[6], self.mac.size()) != 0) {
    return Refusal::kMartianSource;
  }
  arp[7] = 2;  // reply
  std::memcpy(target_mac, sender_mac, 6);
  std::memcpy(target_ipv4, sender_ipv4, 4);  // 0.0.0.0 if it probes for a duplicate: answered
  std::memcpy(sender_mac, self.mac.data(), 6);
  put_big32(sender_ipv4, self.ipv4);
  return Refusal::kNone;
}

Refusal answer_echo(const Interface& self, std::span<std::uint8_t> frame, std::size_t offset) {
  Network network;
  const Refusal refusal = parse_ipv4(self, frame, offset, Ipv4Checksum::kVerify, network);
  if (refusal != Refusal::kNone) return refusal;
  if (network.protocol != kProtocolIcmp) return Refusal::kForeignProtocol;
  // Options would have to be answered too (a recorded or a source route): not worth it for a ping.
  if (network.header_bytes != kIpv4Bytes) return Refusal::kBadIpv4;
  if (network.payload_bytes < kIcmpBytes) return Refusal::kTruncated;
  std::uint8_t* ipv4 = frame.data() + offset;
  std::uint8_t* icmp = ipv4 + kIpv4Bytes;
  constexpr std::uint8_t kEchoRequest = 8;
  if (icmp[0] != kEchoRequest || icmp[1] != 0) return Refusal::kForeignProtocol;
  if (fold(ones_sum({icmp, network.payload_bytes})) != 0) return Refusal::kBadChecksum;
  icmp[0] = 0;  // echo reply
  wire::store<std::uint16_t>(icmp + 2, 0);
  wire::store(icmp + 2, fold(ones_sum({icmp, network.payload_bytes})));
  put_big32(ipv4 + 12, self.ipv4);
  put_big32(ipv4 + 16, network.source.ipv4);
  ipv4[8] = kTimeToLive;
  wire::store<std::uint16_t>(ipv4 + 10, 0);
  wire::store(ipv4 + 10, fold(ones_sum({ipv4, kIpv4Bytes})));
  return Refusal::kNone;
}

Refusal answer_echo_ipv6(const Interface& self, std::span<std::uint8_t> frame, std::size_t offset) {
  Network network;
  const Refusal refusal = parse_ipv6(self, frame, offset, network);
  if (refusal != Refusal::kNone) return refusal;
  if (network.protocol != kProtocolIcmpv6) return Refusal::kForeignProtocol;
  if (network.payload_bytes < kIcmpBytes) return Refusal::kTruncated;
  std::uint8_t* ipv6 = frame.data() + offset;
  std::uint8_t* icmp = ipv6 + kIpv6Bytes;
  if (icmp[0] != kEchoRequestIpv6 || icmp[1] != 0) return Refusal::kForeignProtocol;
  if (icmpv6_checksum(ipv6, icmp, network.payload_bytes) != 0) return Refusal::kBadChecksum;
  put_ipv6(ipv6, {self.ipv6, network.source.ipv6, kProtocolIcmpv6, network.payload_bytes});
  ++icmp[0];  // echo reply
  wire::store<std::uint16_t>(icmp + 2, 0);
  wire::store(icmp + 2, icmpv6_checksum(ipv6, icmp, network.payload_bytes));
  return Refusal::kNone;
}

std::optional<NeighbourMessage> read_discovery(const Interface& self,
                                               std::span<const std::uint8_t> frame,
                                               std::size_t offset) {
  Network network;
  if (read_ipv6(frame, offset, network) != Refusal::kNone || network.protocol != kProtocolIcmpv6 ||
      network.payload_bytes < kDiscoveryBytes)
    return std::nullopt;
  const std::uint8_t* ipv6 = frame.data() + offset;
  const std::uint8_t* icmp = ipv6 + kIpv6Bytes;
  const bool solicits = icmp[0] == kSolicitation;
  if ((!solicits && icmp[0] != kAdvertisement) || icmp[1] != 0 || ipv6[7] != kOnLinkHopLimit ||
      icmpv6_checksum(ipv6, icmp, network.payload_bytes) != 0)
    return std::nullopt;
  const auto target = wire::load<Ipv6Address>(icmp + kIcmpBytes);
  Endpoint claim{0, 0, wire::load<MacAddress>(&frame[6]), solicits ? network.source.ipv6 : target};
  for (std::size_t at = kDiscoveryBytes; at + kOptionBytes <= network.payload_bytes;
       at += icmp[at + 1] * kOptionBytes) {
    if (icmp[at + 1] == 0) return std::nullopt;
    if (icmp[at] == (solicits ? kSourceMacOption : kTargetMacOption))
      claim.mac = wire::load<MacAddress>(icmp + at + 2);
  }
  return NeighbourMessage{claim, solicits && target == self.ipv6};
}

ControlFrame arp_request(const Interface& self, std::uint32_t sender, std::uint32_t target) {
  ControlFrame frame;
  std::uint8_t* arp = put_link(frame.bytes.data(), self, kBroadcast, kTypeArp);
  wire::store(arp, kArpRequest);
  wire::store(arp + 8, self.mac);
  put_big32(arp + 14, sender);
  put_big32(arp + 24, target);
  return frame;
}

struct Discovery {
  std::uint8_t type = 0;
  std::uint8_t flags = 0;
  Ipv6Address from{};  // if unset, our MAC address is omitted too
  Endpoint to;
  Ipv6Address target{};
};

ControlFrame discovery_frame(const Interface& self, const Discovery& message) {
  ControlFrame frame;
  const std::size_t bytes = kDiscoveryBytes + (message.from == kNoIpv6 ? 0 : kOptionBytes);
  std::uint8_t* ipv6 = put_link(frame.bytes.data(), self, message.to.mac, kTypeIpv6);
  put_ipv6(ipv6, {message.from, message.to.ipv6, kProtocolIcmpv6, bytes, kOnLinkHopLimit});
  std::uint8_t* icmp = ipv6 + kIpv6Bytes;
  icmp[0] = message.type;
  icmp[4] = message.flags;
  wire::store(icmp + kIcmpBytes, message.target);
  icmp[kDiscoveryBytes] = message.type == kSolicitation ? kSourceMacOption : kTargetMacOption;
  icmp[kDiscoveryBytes + 1] = 1;
  wire::store(icmp + kDiscoveryBytes + 2, self.mac);
  wire::store(icmp + 2, icmpv6_checksum(ipv6, icmp, bytes));
  end_at(frame, icmp + bytes);
  return frame;
}

}  // namespace

Refusal answer_neighbour(const Interface& self, std::span<std::uint8_t> frame) {
  LinkLayer link;
  Refusal refusal = parse_link(self, frame, link);
  if (refusal != Refusal::kNone) return refusal;
  const bool to_us = to_own_mac(self, frame.data());
  if (link.type == kTypeArp && (to_us || std::memcmp(frame.data(), kBroadcast.data(), 6) == 0)) {
    refusal = answer_arp(self, frame, link.header_bytes);
  } else if (link.type == kTypeIpv4) {
    refusal = to_us ? answer_echo(self, frame, link.header_bytes) : Refusal::kForeignMac;
  } else if (link.type == kTypeIpv6 && self.ipv6 != kNoIpv6) {
    refusal = to_us ? answer_echo_ipv6(self, frame, link.header_bytes) : Refusal::kForeignMac;
  } else {
    return Refusal::kForeignType;
  }
  if (refusal != Refusal::kNone) return refusal;
  std::memcpy(frame.data(), &frame[6], 6);
  std::memcpy(&frame[6], self.mac.data(), 6);
  return Refusal::kNone;
}

std::optional<NeighbourMessage> read_neighbour_message(const Interface& self,
                                                       std::span<const std::uint8_t> frame) {
  LinkLayer link;
  if (parse_link(self, frame, link) != Refusal::kNone) return std::nullopt;
  std::optional<NeighbourMessage> message;
  const std::uint8_t* arp = frame.data() + link.header_bytes;
  if (link.type == kTypeIpv6 && self.ipv6 != kNoIpv6) {
    message = read_discovery(self, frame, link.header_bytes);
  } else if (link.type == kTypeArp && frame.size() >= link.header_bytes + kArpBytes &&
             std::equal(kArpRequest.begin(), kArpRequest.end() - 1, arp)) {  // request or reply
    message = NeighbourMessage{{big32(arp + 14), 0, wire::load<MacAddress>(arp + 8)}};
  }
  const bool from_group = message && (message->claim.mac[0] & 1U) != 0;
  return from_group ? std::nullopt : message;
}

ControlFrame solicitation(const Interface& self, const Endpoint& target) {
  if (!target.is_ipv6())
    return arp_request(self, target.ipv4 == self.ipv4 ? 0 : self.ipv4, target.ipv4);
  return discovery_frame(self, {.type = kSolicitation,
                                .from = target.ipv6 == self.ipv6 ? kNoIpv6 : self.ipv6,
                                .to = group_endpoint(solicited_group(target.ipv6)),
                                .target = target.ipv6});
}

ControlFrame gratuitous_arp(const Interface& self) {
  return arp_request(self, self.ipv4, self.ipv4);
}

ControlFrame advertisement(const Interface& self, const Endpoint& to) {
  constexpr std::uint8_t kOverride = 0x20;
  constexpr std::uint8_t kSolicitedOverride = 0x60;
  return discovery_frame(self, {.type = kAdvertisement,
                                .flags = to.is_ipv6() ? kSolicitedOverride : kOverride,
                                .from = self.ipv6,
                                .to = to.is_ipv6() ? to : group_endpoint(kAllNodes),
                                .target = self.ipv6});
}

ControlFrame listener_report(const Interface& self) {
  constexpr std::uint8_t kHopByHop = 0;
  constexpr std::array<std::uint8_t, 8> kRouterAlert = {kProtocolIcmpv6, 0, 5, 2, 0, 0, 1, 0};
  const Endpoint group = group_endpoint(solicited_group(self.ipv6));
  Ipv6Address link_local = self.ipv6;  // reports from other source addresses are ignored
  wire::store(link_local.data(), std::array<std::uint8_t, 8>{0xFE, 0x80});
  ControlFrame frame;
  std::uint8_t* ipv6 = put_link(frame.bytes.data(), self, group.mac, kTypeIpv6);
  put_ipv6(ipv6, {link_local, group.ipv6, kHopByHop, kRouterAlert.size() + kDiscoveryBytes, 1});
  wire::store(ipv6 + kIpv6Bytes, kRouterAlert);
  std::uint8_t* icmp = ipv6 + kIpv6Bytes + kRouterAlert.size();
  icmp[0] = kListenerReport;
  wire::store(icmp + kIcmpBytes, group.ipv6);
  wire::store(icmp + 2, icmpv6_checksum(ipv6, icmp, kDiscoveryBytes));
  end_at(frame, icmp + kDiscoveryBytes);
  return frame;
}

ControlFrame port_unreachable(const Interface& self, std::span<const std::uint8_t> frame,
                              const View& view) {
  LinkLayer link;
  parse_link(self, frame, link);
  const auto headers = frame.first(view.payload_offset).subspan(link.header_bytes);  // 68 at most
  const std::size_t bytes = kIcmpBytes + headers.size();
  ControlFrame answer;
  std::uint8_t* ip = put_link(answer.bytes.data(), self, view.peer.mac, link.type);
  std::uint8_t* icmp = ip + (view.peer.is_ipv6() ? kIpv6Bytes : kIpv4Bytes);
  std::copy(headers.begin(), headers.end(), icmp + kIcmpBytes);
  end_at(answer, icmp + bytes);
  if (view.peer.is_ipv6()) {
    put_ipv6(ip, {self.ipv6, view.peer.ipv6, kProtocolIcmpv6, bytes});
    put_big16(icmp, 0x0104);  // destination unreachable: port
    wire::store(icmp + 2, icmpv6_checksum(ip, icmp, bytes));
    return answer;
  }
  ip[0] = 0x45;
  put_big16(ip + 2, static_cast<std::uint16_t>(kIpv4Bytes + bytes));
  ip[8] = kTimeToLive;
  ip[9] = kProtocolIcmp;
  put_big32(ip + 12, self.ipv4);
  put_big32(ip + 16, view.peer.ipv4);
  wire::store(ip + 10, fold(ones_sum({ip, kIpv4Bytes})));
  put_big16(icmp, 0x0303);  // destination unreachable: port
  wire::store(icmp + 2, fold(ones_sum({icmp, bytes})));
  return answer;
}

std::array<MacAddress, 2> multicast_macs(const Ipv6Address& address) {
  return {group_endpoint(solicited_group(address)).mac, group_endpoint(kAllNodes).mac};
}

}  // namespace driftlock::frame
