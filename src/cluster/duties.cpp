#include "src/cluster/duties.hpp"

#include <algorithm>

#include "src/wire/wire.hpp"

namespace driftlock::cluster {
namespace {

std::uint64_t word_of(const HostAddresses& host, NodeId id, int udp_port) {
  const std::uint32_t ipv4 = host.at(0).is_ipv6() ? wire::kStandInNetwork + id : host.ipv4;
  return wire::endpoint_word(ipv4, static_cast<std::uint16_t>(udp_port));
}

// Null where it is not known.
const NodeRecord* record_of(const Member& member, NodeId node) {
  if (node == member.self().id) return &member.in_service();
  const auto peer = member.peers().find(node);
  return peer == member.peers().end() ? nullptr : &peer->second.record;
}

// docs/protocol.md, "Slots". ipv6_of(slot): the IPv6 address of its owner.
template <typename Ipv6Of>
void write_map_bytes(Duties& duties, Ipv6Of ipv6_of) {
  std::vector<Ipv6Address> addresses;
  std::vector<std::uint64_t> words;
  std::array<std::uint16_t, kSlotCount> places{};
  std::array<std::uint32_t, kSlotCount> epochs{};
  for (std::uint32_t i = 0; i < kSlotCount; ++i) {
    const std::uint64_t word = duties.slots[i].owner;
    const auto found = std::find(words.begin(), words.end(), word);
    places[i] = static_cast<std::uint16_t>(found - words.begin());
    if (found == words.end()) {
      words.push_back(word);
      addresses.push_back(ipv6_of(i));
    }
    epochs[i] = duties.slots[i].epoch;
  }
  std::vector<std::uint8_t> bytes(4 + 8 * words.size() + sizeof(places) + sizeof(epochs));
  wire::store(bytes.data(), static_cast<std::uint16_t>(words.size()));
  wire::store(bytes.data() + 2, static_cast<std::uint16_t>(kSlotCount));
  for (std::size_t i = 0; i < words.size(); ++i) wire::store(bytes.data() + 4 + 8 * i, words[i]);
  wire::store(bytes.data() + 4 + 8 * words.size(), places);
  wire::store(bytes.data() + 4 + 8 * words.size() + sizeof(places), epochs);
  for (const Ipv6Address& each : addresses) bytes.insert(bytes.end(), each.begin(), each.end());
  duties.map_bytes = std::move(bytes);
  duties.ipv6_bytes = addresses.size() * sizeof(Ipv6Address);
}

}  // namespace

std::uint64_t endpoint_word_of(const Member& member, const OwnerEndpoint& owner) {
  const NodeRecord* record = record_of(member, owner.node);
  if (record == nullptr || record->udp_port == 0) return 0;
  return word_of({record->ipv4, record->ipv6}, record->id,
                 record->udp_port + record->lcore_of(owner.shard));
}

bool serves_at(const NodeRecord& record, std::uint64_t endpoint_word) {
  const std::uint64_t first = word_of({record.ipv4, record.ipv6}, record.id, record.udp_port);
  return endpoint_word >= first && endpoint_word - first < record.shards;
}

void fill_duties(const Member& member, Duties& duties, std::uint16_t lcore) {
  const SlotMap& map = member.map();
  duties.version = static_cast<std::uint32_t>(map.version);
  duties.pace = member.tokens().pace();
  if (member.phase() != MemberPhase::kOusted)
    duties.own_word = endpoint_word_of(member, {member.self().id, lcore});
  for (std::uint32_t i = 0; i < kSlotCount; ++i) {
    const SlotEntry& entry = map.slots[i];
    SlotDuty& duty = duties.slots[i];
    const bool mine = member.phase() != MemberPhase::kOusted &&
                      entry.owner.node == member.self().id &&
                      member.self().lcore_of(entry.owner.shard) == lcore;
    duty.state = mine ? DutyState::kServed : DutyState::kForeign;
    duty.handed_over = entry.handed_over;
    duty.epoch = entry.epoch;
    duty.first_token = mine ? map.first_token : 0;
    duty.leases_until_tai_ns = entry.leases_until_tai_ns;
    duty.owner = endpoint_word_of(member, entry.owner);
  }
  if (const MoveOrder* move = member.moving()) {
    for (const std::uint16_t slot : move->slots) {
      if (duties.slots[slot].state == DutyState::kServed) {
        duties.slots[slot].state = DutyState::kMoving;
      }
    }
  }
  write_map_bytes(duties, [&](std::uint32_t slot) {
    const NodeRecord* record = record_of(member, map.slots[slot].owner.node);
    return record != nullptr ? record->ipv6 : kNoIpv6;
  });
}

PeerList gossiping_peers(const Member& member) {
  std::vector<Peer> peers;
  for (const auto& [id, peer] : member.peers()) {
    const NodeRecord& record = peer.record;
    if (record.gossip_port == 0) continue;
    peers.push_back({id, record.gossip_ipv4, record.gossip_port, record.gossip_ipv6});
  }
  return PeerList(std::move(peers));
}

}  // namespace driftlock::cluster
