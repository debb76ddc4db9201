#include "src/datapath/ip_host.hpp"

#include <algorithm>
#include <cstring>

namespace driftlock {
namespace {

constexpr std::uint64_t kAnnounceForS = 3;  // one a second: some may be lost while a link comes up
// Often enough to follow a router's new MAC address within a lease.
constexpr std::uint64_t kAskGatewayEveryS = 2;
constexpr std::uint64_t kProbeEveryS = 60;  // switches forget a listener after 260 s

bool exists(const Endpoint& address) {
  return !address.same_host({});
}

std::uint64_t word_of(const frame::MacAddress& mac) {
  std::uint64_t word = 0;
  std::memcpy(&word, mac.data(), mac.size());
  return word;
}

Endpoint with_mac(Endpoint endpoint, std::uint64_t word) {
  std::memcpy(endpoint.mac.data(), &word, endpoint.mac.size());
  return endpoint;
}

}  // namespace

IpHost::IpHost(const frame::Interface& self, const IpHostOptions& options)
    : options_(options), alone_(self) {
  if (options.shares_ipv4) alone_.ipv4 = 0;
  if (options.shares_ipv6) alone_.ipv6 = {};
  families_[0].address.ipv4 = alone_.ipv4;
  families_[0].gateway.ipv4 = options.gateway.ipv4;
  families_[1].address.ipv6 = alone_.ipv6;
  families_[1].gateway.ipv6 = options.gateway.ipv6;
}

bool IpHost::is_on_link(const Endpoint& peer) const {
  if (!peer.is_ipv6())
    return std::uint64_t{peer.ipv4 ^ alone_.ipv4} >> (32 - options_.ipv4_prefix_length) == 0;
  if (peer.ipv6[0] == 0xFE && peer.ipv6[1] == 0x80) return true;
  for (unsigned bit = 0; bit < options_.ipv6_prefix_length; bit += 8) {
    const unsigned beyond = 8 - std::min(8U, options_.ipv6_prefix_length - bit);
    if ((peer.ipv6[bit / 8] ^ alone_.ipv6[bit / 8]) >> beyond != 0) return false;
  }
  return true;
}

Endpoint IpHost::routed(Endpoint peer) const {
  const std::uint64_t gateway =
      families_[peer.is_ipv6() ? 1 : 0].gateway_mac.load(std::memory_order_relaxed);
  return gateway == 0 || is_on_link(peer) ? peer : with_mac(peer, gateway);
}

bool IpHost::hear(const frame::NeighbourMessage& message) {
  const Endpoint& claim = message.claim;
  // The MAC address alone does not mark a frame as ours: both ends of a TAP device have the same.
  const bool has_our_mac = claim.mac == alone_.mac;
  if (!exists(claim)) return !has_our_mac;
  Family& family = families_[claim.is_ipv6() ? 1 : 0];
  if (claim.same_host(family.gateway))
    family.gateway_mac.store(word_of(claim.mac), std::memory_order_relaxed);
  if (!claim.same_host(family.address)) return true;
  if (!has_our_mac) family.rival_mac.store(word_of(claim.mac), std::memory_order_relaxed);
  return false;
}

std::vector<frame::ControlFrame> IpHost::frames_due(std::uint64_t second) const {
  std::vector<frame::ControlFrame> frames;
  const bool announces = second < kAnnounceForS;
  for (const Family& family : families_) {
    if (!exists(family.address)) continue;
    const bool ipv6 = family.address.is_ipv6();
    if (announces || second % kProbeEveryS == 0) {
      if (ipv6) frames.push_back(frame::listener_report(alone_));
      frames.push_back(frame::solicitation(alone_, family.address));
    }
    if (announces)
      frames.push_back(ipv6 ? frame::advertisement(alone_, {}) : frame::gratuitous_arp(alone_));
    if (exists(family.gateway) && (family.gateway_mac == 0 || second % kAskGatewayEveryS == 0)) {
      frames.push_back(frame::solicitation(alone_, family.gateway));
    }
  }
  return frames;
}

std::vector<Endpoint> IpHost::silent_gateways() const {
  std::vector<Endpoint> silent;
  for (const Family& family : families_) {
    if (exists(family.gateway) && family.gateway_mac == 0) silent.push_back(family.gateway);
  }
  return silent;
}

std::vector<Endpoint> IpHost::take_conflicts() {
  std::vector<Endpoint> conflicts;
  for (Family& family : families_) {
    if (const std::uint64_t rival = family.rival_mac.exchange(0))
      conflicts.push_back(with_mac(family.address, rival));
  }
  return conflicts;
}

}  // namespace driftlock
