// The fields of Ethernet, IPv4 and IPv6 headers, and their checksums: what frame.cpp and
// neighbours.cpp share.
#pragma once

#include <bit>
#include <cstring>

#include "src/datapath/frame.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::frame {

static_assert(std::endian::native == std::endian::little);

inline constexpr std::uint16_t kTypeIpv4 = 0x0800;
inline constexpr std::uint16_t kTypeIpv6 = 0x86DD;
inline constexpr std::uint16_t kTypeArp = 0x0806;
inline constexpr std::uint16_t kTypeVlan = 0x8100;
inline constexpr std::uint8_t kProtocolIcmp = 1;
inline constexpr std::uint8_t kProtocolUdp = 17;
inline constexpr std::uint8_t kProtocolFragment = 44;
inline constexpr std::uint8_t kProtocolIcmpv6 = 58;
inline constexpr std::uint8_t kTimeToLive = 64;
inline constexpr std::size_t kArpBytes = 28;
inline constexpr std::size_t kIcmpBytes = 8;

inline std::uint16_t big16(const std::uint8_t* from) {
  return std::byteswap(wire::load<std::uint16_t>(from));
}
inline std::uint32_t big32(const std::uint8_t* from) {
  return std::byteswap(wire::load<std::uint32_t>(from));
}
inline void put_big16(std::uint8_t* to, std::uint16_t value) {
  wire::store(to, std::byteswap(value));
}
inline void put_big32(std::uint8_t* to, std::uint32_t value) {
  wire::store(to, std::byteswap(value));
}

// 2^16 = 1 modulo 2^16 - 1, so that the width of the words that are added does not matter to
// folded(), as long as no carry is lost.
inline std::uint64_t halves(std::uint64_t word) {
  return (word & 0xFFFFFFFFU) + (word >> 32);
}

// A sum of whole words, whose carries are counted.
struct WordSum {
  std::uint64_t low;
  std::uint64_t carries = 0;
  void add(std::uint64_t word) {
    low += word;
    carries += static_cast<std::uint64_t>(low < word);
  }
};

inline std::uint64_t sum_of(const std::uint8_t* at, std::size_t left, std::uint64_t start) {
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  WordSum sum{start};
  for (const std::uint8_t* const end = at + left / (4 * kWord) * (4 * kWord); at != end;
       at += 4 * kWord) {
    sum.add(wire::load<std::uint64_t>(at));
    sum.add(wire::load<std::uint64_t>(at + kWord));
    sum.add(wire::load<std::uint64_t>(at + 2 * kWord));
    sum.add(wire::load<std::uint64_t>(at + 3 * kWord));
  }
  left %= 4 * kWord;
  if (left == 0) return halves(sum.low) + sum.carries;  // as in every datagram with records
  for (; left >= kWord; left -= kWord, at += kWord) sum.add(wire::load<std::uint64_t>(at));
  // A loop instead of a call, which would make every caller save its registers.
  for (std::size_t i = 0; i < left; ++i) sum.add(std::uint64_t{at[i]} << (8 * i));
  return halves(sum.low) + sum.carries;
}

inline std::uint64_t sum_of_ipv4_header(const std::uint8_t* header) {
  return halves(wire::load<std::uint64_t>(header)) + halves(wire::load<std::uint64_t>(header + 8)) +
         wire::load<std::uint32_t>(header + 16);
}

// Adding a word to itself rotated by half leaves the sum of both halves, with carry, in the upper
// half.
inline std::uint16_t folded(std::uint64_t sum) {
  const auto half = static_cast<std::uint32_t>((sum + std::rotl(sum, 32)) >> 32);
  return static_cast<std::uint16_t>(~((half + std::rotl(half, 16)) >> 16));
}

// What comes after the Ethernet header, tag included.
struct LinkLayer {
  std::uint16_t type = 0;
  std::size_t header_bytes = 0;
};

inline Refusal parse_link(const Interface& self, std::span<const std::uint8_t> frame,
                          LinkLayer& link) {
  if (frame.size() < kEthernetBytes) return Refusal::kTruncated;
  link = {big16(&frame[12]), kEthernetBytes};
  std::uint16_t vlan = 0;
  if (link.type == kTypeVlan) {
    if (frame.size() < kEthernetBytes + kVlanBytes) return Refusal::kTruncated;
    vlan = big16(&frame[14]) & 0x0FFF;
    link = {big16(&frame[16]), kEthernetBytes + kVlanBytes};
  }
  return vlan == self.vlan ? Refusal::kNone : Refusal::kForeignVlan;
}

inline bool to_own_mac(const Interface& self, const std::uint8_t* destination) {
  return std::memcmp(destination, self.mac.data(), self.mac.size()) == 0;
}

// A source address that must not be answered: 0/8, 127/8, multicast and reserved (224/3), our own.
inline bool is_martian(const Interface& self, std::uint32_t source) {
  const std::uint32_t top = source >> 24;
  return top == 0 || top == 127 || top >= 224 || source == self.ipv4;
}

struct Network {
  std::size_t offset = 0;  // of the IP header
  std::size_t header_bytes = 0;
  std::size_t payload_bytes = 0;
  std::uint8_t protocol = 0;
  HostAddresses source;
};

inline Refusal parse_ipv4(const Interface& self, std::span<const std::uint8_t> frame,
                          std::size_t offset, Ipv4Checksum checksum, Network& network) {
  if (frame.size() < offset + kIpv4Bytes) return Refusal::kTruncated;
  const std::uint8_t* header = frame.data() + offset;
  const std::size_t header_bytes = std::size_t{header[0] & 0x0FU} * 4;
  const std::size_t total_bytes = big16(header + 2);
  if (header[0] >> 4 != 4 || header_bytes < kIpv4Bytes || total_bytes < header_bytes) {
    return Refusal::kBadIpv4;
  }
  if (frame.size() - offset < total_bytes) return Refusal::kTruncated;
  if (checksum == Ipv4Checksum::kVerify && folded(sum_of(header, header_bytes, 0)) != 0) {
    return Refusal::kBadIpv4Checksum;
  }
  // More fragments to come, or not the first of them.
  if ((big16(header + 6) & 0x3FFF) != 0) return Refusal::kFragment;
  if (self.ipv4 == 0 || big32(header + 16) != self.ipv4) return Refusal::kForeignAddress;
  network = {offset, header_bytes, total_bytes - header_bytes, header[9], {big32(header + 12)}};
  return is_martian(self, network.source.ipv4) ? Refusal::kMartianSource : Refusal::kNone;
}

// ::/64 (unspecified, loopback, mapped IPv4), multicast, our own.
inline bool is_martian(const Interface& self, const Ipv6Address& source) {
  return wire::load<std::uint64_t>(source.data()) == 0 || source[0] == 0xFF || source == self.ipv6;
}

// Accepts any source and destination. An extension header counts as a protocol.
inline Refusal read_ipv6(std::span<const std::uint8_t> frame, std::size_t offset,
                         Network& network) {
  if (frame.size() < offset + kIpv6Bytes) return Refusal::kTruncated;
  const std::uint8_t* header = frame.data() + offset;
  if (header[0] >> 4 != 6) return Refusal::kForeignType;
  network = {
      offset, kIpv6Bytes, big16(header + 4), header[6], {0, wire::load<Ipv6Address>(header + 8)}};
  return frame.size() - offset - kIpv6Bytes < network.payload_bytes ? Refusal::kTruncated
                                                                    : Refusal::kNone;
}

inline Refusal parse_ipv6(const Interface& self, std::span<const std::uint8_t> frame,
                          std::size_t offset, Network& network) {
  if (const Refusal refusal = read_ipv6(frame, offset, network); refusal != Refusal::kNone)
    return refusal;
  if (wire::load<Ipv6Address>(&frame[offset + 24]) != self.ipv6) return Refusal::kForeignAddress;
  if (network.protocol == kProtocolFragment) return Refusal::kFragment;
  return is_martian(self, network.source.ipv6) ? Refusal::kMartianSource : Refusal::kNone;
}

// The unfolded sum of the pseudo header (RFC 8200, 8.1).
inline std::uint64_t ipv6_pseudo_sum(const std::uint8_t* header, std::uint8_t protocol,
                                     std::size_t payload_bytes) {
  const std::uint16_t length = std::byteswap(static_cast<std::uint16_t>(payload_bytes));
  return sum_of(header + 8, 2 * sizeof(Ipv6Address), (std::uint64_t{protocol} << 8) + length);
}

// Writes an Ethernet header, with the port's tag; returns its end.
inline std::uint8_t* put_link(std::uint8_t* at, const Interface& self, const MacAddress& to,
                              std::uint16_t type) {
  wire::store(at, to);
  wire::store(at + 6, self.mac);
  if (self.vlan != 0) {
    put_big16(at + 12, kTypeVlan);
    put_big16(at + 14, self.vlan);
    at += kVlanBytes;
  }
  put_big16(at + 12, type);
  return at + kEthernetBytes;
}

struct Ipv6Header {
  const Ipv6Address& from;
  const Ipv6Address& to;
  std::uint8_t protocol = 0;
  std::size_t payload_bytes = 0;
  std::uint8_t hop_limit = kTimeToLive;
  std::uint8_t traffic_class = 0;
};
inline void put_ipv6(std::uint8_t* at, const Ipv6Header& header) {
  put_big32(at, 6U << 28 | std::uint32_t{header.traffic_class} << 20);
  put_big16(at + 4, static_cast<std::uint16_t>(header.payload_bytes));
  at[6] = header.protocol;
  at[7] = header.hop_limit;
  wire::store(at + 8, header.from);
  wire::store(at + 24, header.to);
}

}  // namespace driftlock::frame
