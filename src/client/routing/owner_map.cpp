#include "src/client/routing/owner_map.hpp"

#include <utility>

#include "src/wire/map_runs.hpp"

namespace driftlock::client {

std::vector<Endpoint> OwnerMap::endpoints() const {
  std::vector<Endpoint> all;
  for (const Endpoint& owner : owners_) {
    if (owner.udp_port != 0 && std::ranges::find(all, owner) == all.end()) all.push_back(owner);
  }
  if (all.empty()) all.emplace_back();  // a node that is alone: whoever answers
  return all;
}

bool OwnerMap::splits(std::span<const GroupMember> group) const {
  return std::ranges::any_of(group, [&](const GroupMember& each) {
    return owner_of(each.name) != owner_of(group.front().name);
  });
}

// docs/protocol.md, "Slots".
bool OwnerMap::take(std::uint32_t version, std::vector<std::uint8_t> bytes) {
  constexpr std::size_t kHead = 4;
  if (version < version_ || !wire::unpack_map(bytes)) return false;
  const std::size_t words = wire::load<std::uint16_t>(bytes.data());
  const auto slots = wire::load<std::uint16_t>(bytes.data() + 2);
  const std::size_t ipv6_at = kHead + 8 * words + std::size_t{6} * kSlotCount;
  const bool with_ipv6 = bytes.size() == ipv6_at + words * sizeof(Ipv6Address);
  if (slots != kSlotCount || (bytes.size() != ipv6_at && !with_ipv6)) return false;
  const std::uint8_t* places = bytes.data() + kHead + 8 * words;
  const std::uint8_t* epochs = places + std::size_t{2} * kSlotCount;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    if (wire::load<std::uint16_t>(places + 2 * i) >= words) return false;
  }
  std::vector<Endpoint> owners;
  for (std::size_t i = 0; i < words; ++i) {
    const auto word = wire::load<std::uint64_t>(bytes.data() + kHead + 8 * i);
    std::optional<Ipv6Address> ipv6;
    if (with_ipv6) ipv6 = wire::load<Ipv6Address>(&bytes[ipv6_at + i * sizeof(Ipv6Address)]);
    addresses_.learn(word, ipv6);
    owners.push_back(addresses_.endpoint(word));
  }
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const std::size_t place = wire::load<std::uint16_t>(places + 2 * i);
    learn_owner(i, owners[place], wire::load<std::uint32_t>(epochs + 4 * i), version);
  }
  version_ = version;
  return true;
}

void OwnerMap::take_redirect(const LockName& name, const wire::RedirectReply& redirect) {
  learn_owner(slot_of({name.namespace_id, {name.bytes.data(), name.length}}),
              addresses_.endpoint(redirect.owner), static_cast<std::uint32_t>(redirect.epoch),
              redirect.map_version);
  version_ = std::max(version_, 1U);
  version_told_ = redirect.map_version;
}

void OwnerMap::take_lone_node(const Endpoint& node, std::uint32_t epoch) {
  for (std::size_t i = 0; i < kSlotCount; ++i) learn_owner(i, node, epoch, version_ + 1);
}

void OwnerMap::learn_owner(std::size_t slot, const Endpoint& owner, std::uint32_t epoch,
                           std::uint32_t version) {
  owners_[slot] = owner;
  if (std::exchange(epochs_[slot], epoch) == epoch) return;
  reowned_[slot] = true;
  learned_with_[slot] = std::max(learned_with_[slot], version);
}

}  // namespace driftlock::client
