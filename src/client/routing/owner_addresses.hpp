// OwnerAddresses: nodes name an owner by a word, which has room for an IPv4 address alone
// (wire::endpoint_word()); the map of slots adds IPv6 addresses. This translates between the words
// and the endpoints that a client sends to. Owned by a ClusterCore.
//
// A client keeps to the family by which a node first answered it, if the owner has that family.
#pragma once

#include <map>
#include <optional>

#include "src/wire/endpoint.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

class OwnerAddresses {
 public:
  void prefer_family_of(const Endpoint& node) { prefers_ipv6_ = node.is_ipv6(); }

  // Records an owner from a map. `ipv6` is absent if the node's version has no IPv6.
  void learn(std::uint64_t word, const std::optional<Ipv6Address>& ipv6) {
    if (word == 0 || (!prefers_ipv6_ && !wire::is_stand_in(word))) return;
    Endpoint owner = endpoint_of(word);
    if (!ipv6 && mapped_.contains(word)) return;
    if (ipv6 && *ipv6 != kNoIpv6) owner = {0, owner.udp_port, {}, *ipv6};
    std::erase_if(mapped_, [&](const auto& each) { return each.second == owner; });
    mapped_[word] = owner;
  }

  // False if the map must be read first.
  [[nodiscard]] bool knows(std::uint64_t word) const {
    return word != 0 && (mapped_.contains(word) || (!prefers_ipv6_ && !wire::is_stand_in(word)));
  }
  [[nodiscard]] Endpoint endpoint(std::uint64_t word) const {
    const auto found = mapped_.find(word);
    return found != mapped_.end() ? found->second : endpoint_of(word);
  }
  [[nodiscard]] std::uint64_t word(const Endpoint& owner) const {
    for (const auto& [word, endpoint] : mapped_) {
      if (endpoint == owner) return word;
    }
    return wire::endpoint_word(owner.ipv4, owner.udp_port);
  }

 private:
  bool prefers_ipv6_ = false;
  std::map<std::uint64_t, Endpoint> mapped_;
};

}  // namespace driftlock::client
