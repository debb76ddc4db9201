#include "src/wire/endpoint.hpp"

#include <charconv>

namespace driftlock {
namespace {

constexpr std::size_t kGroups = 8;

std::string ipv6_text(const Ipv6Address& address) {
  const auto group = [&](std::size_t i) { return address[2 * i] << 8 | address[2 * i + 1]; };
  // The first of the longest runs of zero groups is left out, if it has two or more.
  std::size_t gap_at = kGroups;
  std::size_t gap = 1;
  for (std::size_t i = 0, run = 0; i < kGroups; ++i) {
    run = group(i) == 0 ? run + 1 : 0;
    if (run <= gap) continue;
    gap = run;
    gap_at = i + 1 - run;
  }
  std::string text;
  for (std::size_t i = 0; i < kGroups; ++i) {
    if (i == gap_at) text += "::";
    if (i >= gap_at && i < gap_at + gap) continue;
    if (!text.empty() && text.back() != ':') text += ':';
    std::array<char, 4> digits{};
    text.append(digits.data(), std::to_chars(digits.begin(), digits.end(), group(i), 16).ptr);
  }
  return text;
}

}  // namespace

std::vector<Endpoint> HostAddresses::each_at(std::uint16_t udp_port) const {
  std::vector<Endpoint> all;
  if (ipv4 != 0) all.push_back({ipv4, udp_port});
  if (ipv6 != kNoIpv6) all.push_back({0, udp_port, {}, ipv6});
  return all;
}

std::string host_text(const Endpoint& endpoint) {
  if (endpoint.is_ipv6()) return ipv6_text(endpoint.ipv6);
  std::string text;
  for (int shift = 24; shift >= 0; shift -= 8) {
    text += std::to_string(endpoint.ipv4 >> shift & 0xFF) + (shift == 0 ? "" : ".");
  }
  return text;
}

std::string address_text(const Endpoint& endpoint) {
  const std::string host = host_text(endpoint);
  return (endpoint.is_ipv6() ? "[" + host + "]" : host) + ":" + std::to_string(endpoint.udp_port);
}

}  // namespace driftlock
