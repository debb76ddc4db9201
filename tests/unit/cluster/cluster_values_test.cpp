// The cluster's plain values: slots, placement, records, messages.
#include <gtest/gtest.h>

#include <set>

#include "src/cluster/duties.hpp"
#include "src/cluster/placement.hpp"
#include "src/cluster/records/bytes.hpp"
#include "src/cluster/records/node_record.hpp"
#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {
namespace cluster_values_test {

SlotMap owned_by_one() {
  SlotMap map;
  map.version = 1;
  for (SlotEntry& slot : map.slots) slot = {{1, 0}, 7, 5, false};
  return map;
}

void carry_out(SlotMap& map, const std::vector<SlotMove>& moves) {
  for (const SlotMove& move : moves) map.slots[move.slot].owner = move.to;
}

TEST(Slots, AreAPublicHash) {
  const std::string key = "backup";
  const LockKey name{0, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}};
  EXPECT_EQ(slot_of(name), slot_of(name));
  std::set<std::uint16_t> seen;
  for (int i = 0; i < 20000; ++i) {
    const std::string each = "k" + std::to_string(i);
    seen.insert(slot_of({3, {reinterpret_cast<const std::uint8_t*>(each.data()), each.size()}}));
  }
  EXPECT_EQ(seen.size(), kSlotCount);
}

// Who made the map knew the node with more lcores than it has.
TEST(Duties, AnLcoreThatIsGoneHasAnother) {
  NodeRecord record;
  record.ipv4 = 0x0A000001;
  record.udp_port = 4780;
  record.shards = 2;
  EXPECT_EQ(record.lcore_of(3), 1);
  EXPECT_TRUE(serves_at(record, wire::endpoint_word(0x0A000001, 4781)));
  EXPECT_FALSE(serves_at(record, wire::endpoint_word(0x0A000001, 4782)));
  EXPECT_FALSE(serves_at(record, wire::endpoint_word(0x0A000002, 4780)));
}

// Another machine has its id: whatever the map gives to that id is served there.
TEST(Duties, ANodeThatHasEndedItsServiceSendsItsClientsOn) {
  Incarnation self;
  self.record.id = 1;
  self.identity = {1, 1};
  const MemberOptions options;
  ClockReading now;
  now.tai = Interval::around(1000 * kSecond, kMillisecond);
  now.state = ClockState::kSync;
  Member member(
      options, self, [now] { return now; }, [] { return 0; });
  NodeRecord other = self.record;
  other.ipv4 = 0x0A000002;
  other.udp_port = 4780;
  CoordinatorAnswer seen;
  seen.reached = seen.succeeded = true;
  for (seen.revision = 5; seen.revision < 8; ++seen.revision) {  // it renews its record
    seen.read = {{options.prefix + "map", encode(owned_by_one()), 5},
                 {options.prefix + "nodes/1", encode(other), seen.revision}};
    member.answered(seen);
  }
  ASSERT_EQ(member.phase(), MemberPhase::kOusted);
  Duties duties;
  fill_duties(member, duties);
  for (const SlotDuty& duty : duties.slots) {
    EXPECT_EQ(duty.state, DutyState::kForeign);
    EXPECT_EQ(duty.owner, wire::endpoint_word(0x0A000002, 4780));
  }
}

TEST(Placement, BalancesWithTheFewestMoves) {
  SlotMap map = owned_by_one();
  const std::vector<OwnerEndpoint> three{{1, 0}, {2, 0}, {3, 0}};
  std::vector<SlotMove> moves = balance(map, three);
  EXPECT_EQ(moves.size(), kSlotCount - 342U);
  carry_out(map, moves);
  EXPECT_EQ(map.count_of(1), 342U);
  EXPECT_EQ(map.count_of(2), 341U);
  EXPECT_TRUE(balance(map, three).empty());
  const std::vector<OwnerEndpoint> two{{3, 0}, {2, 0}};
  moves = balance(map, two);
  EXPECT_EQ(moves.size(), 342U);
  carry_out(map, moves);
  EXPECT_EQ(map.count_of(2), 512U);
  EXPECT_EQ(map.count_of(3), 512U);
  EXPECT_TRUE(balance(map, {}).empty());
}

TEST(Placement, AFailOverMovesOnlyWhatWasLost) {
  SlotMap map = owned_by_one();
  carry_out(map, balance(map, std::vector<OwnerEndpoint>{{1, 0}, {2, 0}, {3, 0}, {3, 1}}));
  const SlotMap before = map;
  const std::vector<SlotMove> moves =
      fail_over(map, 1, std::vector<OwnerEndpoint>{{2, 0}, {3, 0}, {3, 1}});
  EXPECT_EQ(moves.size(), before.count_of(1));
  carry_out(map, moves);
  EXPECT_EQ(map.count_of(1), 0U);
  EXPECT_NEAR(map.count_of(2), 341, 1);
}

// Two owners with one epoch would give two locks the same token, each by its own counter; a client
// that comes to hold both at a third owner would take them for one.
TEST(SlotMap, NoTwoOwnersHaveOneEpoch) {
  SlotMap map = owned_by_one();
  map.slots[3].epoch = 40;
  NewEpochs epochs(map);
  const std::uint32_t first = epochs.of({2, 0});
  EXPECT_GT(first, 40U);
  EXPECT_GT(epochs.of({2, 1}), first);
  EXPECT_GT(epochs.of({3, 0}), epochs.of({2, 1}));
  EXPECT_EQ(epochs.of({2, 0}), first);
}

TEST(SlotMap, SurvivesItsCoding) {
  SlotMap map = owned_by_one();
  map.slots[9] = {{65535, 3}, 0x7FFFFF, kNever, true};
  const Result<SlotMap> again = decode_slot_map(encode(map));
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again.value(), map);
  EXPECT_FALSE(decode_slot_map(encode(map).substr(1)).ok());
  EXPECT_FALSE(decode_slot_map(encode(map) + "x").ok());
  EXPECT_FALSE(decode_slot_map("").ok());
}

TEST(NodeRecord, SurvivesItsCoding) {
  NodeRecord record;
  record.id = 3;
  record.name = "c";
  record.ipv4 = 0x0A000001;
  record.udp_port = 4780;
  record.lease_end_tai_ns = 77;
  const Result<NodeRecord> again = decode_node_record(encode(record));
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again.value(), record);
  EXPECT_FALSE(decode_node_record("nonsense").ok());
  EXPECT_FALSE(decode_node_record(encode(NodeRecord{})).ok());
}

TEST(NodeRecord, ARecordKeepsItsLayoutWithAndWithoutIpv6) {
  NodeRecord record;
  record.id = 3;
  record.name = "c";
  const std::string first = encode(record);
  ASSERT_EQ(first.substr(0, 6), std::string("DLN2\3\0", 6));
  const std::string name = Reader(std::string_view(first).substr(6)).text();
  ASSERT_TRUE(name.starts_with("c more=")) << name;
  record.ipv6 = {0xFD, 1};
  record.gossip_ipv6 = {0xFD, 2};
  std::string later = encode(record);
  EXPECT_TRUE(later.ends_with(first.substr(8 + name.size())));
  EXPECT_EQ(decode_node_record(later).value(), record);
  later[later.find("fd02")] = 'x';
  EXPECT_FALSE(decode_node_record(later).ok());
}

TEST(PeerMessage, IsForOneNode) {
  PeerMessage message;
  message.from = 2;
  message.to = 5;
  message.sequence = 9;
  message.lease_end_tai_ns = 1234;
  ClockReading now;
  now.tai = Interval::around(1000, 10);
  const auto bytes = write(message, now);
  EXPECT_EQ(read_peer_message(bytes, 5).value().lease_end_tai_ns, 1234);
  EXPECT_FALSE(read_peer_message(bytes, 4).has_value());
}

}  // namespace cluster_values_test
}  // namespace driftlock::cluster
