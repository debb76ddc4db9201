#include "src/datapath/frame.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

#include "src/base/assert.hpp"
#include "src/datapath/frame_fields.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::frame {

const char* to_string(Refusal refusal) {
  constexpr std::array<const char*, kRefusalCount> kNames = {"none",
                                                             "truncated",
                                                             "foreign_mac",
                                                             "foreign_vlan",
                                                             "foreign_type",
                                                             "bad_ipv4",
                                                             "bad_ipv4_sum",
                                                             "fragment",
                                                             "foreign_address",
                                                             "martian_source",
                                                             "foreign_protocol",
                                                             "bad_udp_length",
                                                             "foreign_udp_port",
                                                             "bad_checksum"};
  const auto index = static_cast<std::size_t>(refusal);
  return index < kNames.size() ? kNames[index] : "unknown";
}

std::uint64_t ones_sum(std::span<const std::uint8_t> bytes, std::uint64_t start) {
  return sum_of(bytes.data(), bytes.size(), start);
}

std::uint16_t fold(std::uint64_t sum) {
  return folded(sum);
}

namespace {

// The frame that all but a few are: untagged, no IPv4 options, whole, for us. False says nothing:
// the long way finds out what it is.
bool parse_plain(const Interface& self, std::span<const std::uint8_t> frame, Ipv4Checksum checksum,
                 View& view) {
  constexpr std::size_t kHeaders = kEthernetBytes + kIpv4Bytes + kUdpBytes;
  if (frame.size() < kHeaders || self.vlan != 0 || self.ipv4 == 0) return false;
  const std::uint8_t* const ipv4 = frame.data() + kEthernetBytes;
  const std::uint8_t* const udp = ipv4 + kIpv4Bytes;
  const std::uint32_t source = big32(ipv4 + 12);
  const std::size_t total_bytes = big16(ipv4 + 2);
  const std::size_t udp_bytes = big16(udp + 4);
  const std::uint16_t source_port = big16(udp);
  const bool plain =
      big16(&frame[12]) == kTypeIpv4 && to_own_mac(self, frame.data()) && ipv4[0] == 0x45 &&
      (big16(ipv4 + 6) & 0x3FFF) == 0 && ipv4[9] == kProtocolUdp && big32(ipv4 + 16) == self.ipv4 &&
      total_bytes == udp_bytes + kIpv4Bytes && total_bytes <= frame.size() - kEthernetBytes &&
      udp_bytes >= kUdpBytes && big16(udp + 2) == self.udp_port && source_port != 0 &&
      !is_martian(self, source);
  if (!plain) return false;
  if (checksum == Ipv4Checksum::kVerify && folded(sum_of_ipv4_header(ipv4)) != 0) return false;
  view.payload_offset = kHeaders;
  view.payload_length = static_cast<std::uint16_t>(udp_bytes - kUdpBytes);
  view.peer.ipv4 = source;
  view.peer.ipv6 = {};
  view.peer.udp_port = source_port;
  std::memcpy(view.peer.mac.data(), &frame[6], 6);
  return true;
}

// Any frame. Apart, since its many variables would have the plain ones save registers too.
[[gnu::noinline]] Refusal parse_any(const Interface& self, std::span<const std::uint8_t> frame,
                                    Ipv4Checksum checksum, View& view) {
  LinkLayer link;
  if (const Refusal refusal = parse_link(self, frame, link); refusal != Refusal::kNone) {
    return refusal;
  }
  const bool ipv6 = link.type == kTypeIpv6 && self.ipv6 != kNoIpv6;
  if (link.type != kTypeIpv4 && !ipv6) return Refusal::kForeignType;
  if (!to_own_mac(self, frame.data())) return Refusal::kForeignMac;
  Network network;
  const Refusal refusal = ipv6 ? parse_ipv6(self, frame, link.header_bytes, network)
                               : parse_ipv4(self, frame, link.header_bytes, checksum, network);
  if (refusal != Refusal::kNone) return refusal;
  view.peer = {network.source.ipv4, 0, wire::load<MacAddress>(&frame[6]), network.source.ipv6};
  if (network.protocol != kProtocolUdp) return Refusal::kForeignProtocol;
  if (network.payload_bytes < kUdpBytes) return Refusal::kTruncated;
  const std::size_t udp_offset = network.offset + network.header_bytes;
  const std::uint8_t* udp = frame.data() + udp_offset;
  const std::uint16_t udp_bytes = big16(udp + 4);
  if (udp_bytes < kUdpBytes || udp_bytes > network.payload_bytes) return Refusal::kBadUdpLength;
  view.payload_offset = static_cast<std::uint16_t>(udp_offset + kUdpBytes);
  view.payload_length = static_cast<std::uint16_t>(udp_bytes - kUdpBytes);
  view.peer.udp_port = big16(udp);
  if (big16(udp + 2) != self.udp_port) return Refusal::kForeignUdpPort;
  return view.peer.udp_port != 0 ? Refusal::kNone : Refusal::kMartianSource;
}

}  // namespace

Refusal parse(const Interface& self, std::span<const std::uint8_t> frame, Ipv4Checksum checksum,
              View& view) {
  if (parse_plain(self, frame, checksum, view)) return Refusal::kNone;
  return parse_any(self, frame, checksum, view);
}

std::uint16_t destination_port(std::span<const std::uint8_t> frame, const View& view) {
  return big16(&frame[view.payload_offset - kUdpBytes + 2]);
}

HeaderWriter::HeaderWriter(const Interface& self)
    : self_(self), size_(kIpv4HeadersBytesMax - (self.vlan == 0 ? kVlanBytes : 0)) {
  std::uint8_t* const udp = template_.data() + kIpv4HeadersBytesMax - kUdpBytes;
  std::uint8_t* const ipv4 = udp - kIpv4Bytes;
  put_link(template_.data() + kIpv4HeadersBytesMax - size_, self, {}, kTypeIpv4);
  ipv4[0] = 0x45;
  put_big16(ipv4 + 6, 0x4000);  // do not fragment
  ipv4[8] = kTimeToLive;
  ipv4[9] = kProtocolUdp;
  put_big32(ipv4 + 12, self.ipv4);
  put_big16(udp, self.udp_port);
  ipv4_sum_ = ones_sum({ipv4, kIpv4Bytes});
  const std::array<std::uint8_t, 2> protocol = {0, kProtocolUdp};
  pseudo_sum_ = ones_sum({ipv4 + 12, 4}, ones_sum(protocol));
  own_port_ = wire::load<std::uint16_t>(udp);
}

std::uint8_t* HeaderWriter::write(std::uint8_t* payload, std::uint16_t length, const Endpoint& peer,
                                  Checksums checksums, std::uint8_t traffic_class) const {
  if (peer.ipv4 == 0) return write_ipv6(payload, length, peer, checksums, traffic_class);
  std::uint8_t* const begin = payload - size_;
  std::uint8_t* const udp = payload - kUdpBytes;
  std::uint8_t* const ipv4 = udp - kIpv4Bytes;
  // One copy of a fixed size; without a tag its first bytes fall before the frame.
  std::memcpy(payload - kIpv4HeadersBytesMax, template_.data(), kIpv4HeadersBytesMax);
  std::memcpy(begin, peer.mac.data(), 6);
  // Everything below is in network order, as it is stored and summed.
  const std::uint32_t destination = std::byteswap(peer.ipv4);
  const std::uint16_t port = std::byteswap(peer.udp_port);
  const std::uint16_t udp_bytes = std::byteswap(static_cast<std::uint16_t>(length + kUdpBytes));
  const std::uint16_t ipv4_bytes =
      std::byteswap(static_cast<std::uint16_t>(length + kUdpBytes + kIpv4Bytes));
  ipv4[1] = traffic_class;
  wire::store(ipv4 + 2, ipv4_bytes);
  wire::store(ipv4 + 16, destination);
  const std::uint64_t class_word = std::uint64_t{traffic_class} << 8;  // the second byte of a word
  wire::store(ipv4 + 10, folded(ipv4_sum_ + class_word + ipv4_bytes + destination));
  wire::store(udp + 2, port);
  wire::store(udp + 4, udp_bytes);
  const std::uint64_t pseudo = pseudo_sum_ + destination + udp_bytes;
  if (checksums == Checksums::kLeftToDevice) {
    // The complement of the checksum: the device adds the rest and complements.
    wire::store(udp + 6, static_cast<std::uint16_t>(~folded(pseudo)));
    return begin;
  }
  // The header's words are added from registers: they are still on their way to memory.
  const std::uint16_t checksum =
      folded(sum_of(payload, length, pseudo + own_port_ + port + udp_bytes));
  // Zero means "none" (RFC 768); all ones is the same sum.
  wire::store(udp + 6, checksum == 0 ? std::uint16_t{0xFFFF} : checksum);
  return begin;
}

std::uint8_t* HeaderWriter::write_ipv6(std::uint8_t* payload, std::uint16_t length,
                                       const Endpoint& peer, Checksums checksums,
                                       std::uint8_t traffic_class) const {
  std::uint8_t* const udp = payload - kUdpBytes;
  std::uint8_t* const begin = udp - kIpv6Bytes - ethernet_bytes();
  std::uint8_t* const ipv6 = put_link(begin, self_, peer.mac, kTypeIpv6);
  const auto udp_bytes = static_cast<std::uint16_t>(length + kUdpBytes);
  put_ipv6(ipv6, {self_.ipv6, peer.ipv6, kProtocolUdp, udp_bytes, kTimeToLive, traffic_class});
  put_big16(udp, self_.udp_port);
  put_big16(udp + 2, peer.udp_port);
  put_big16(udp + 4, udp_bytes);
  wire::store(udp + 6,
              static_cast<std::uint16_t>(~folded(ipv6_pseudo_sum(ipv6, kProtocolUdp, udp_bytes))));
  if (checksums == Checksums::kLeftToDevice) return begin;
  const std::uint16_t checksum = folded(sum_of(udp, udp_bytes, 0));
  wire::store(udp + 6, checksum == 0 ? std::uint16_t{0xFFFF} : checksum);
  return begin;
}

}  // namespace driftlock::frame
