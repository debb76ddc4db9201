// What a cluster's members promise: one owner at a time, horizons respected, whatever fails.
#include <gtest/gtest.h>

#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_member_test {

bool settled(ClusterWorld& world, std::initializer_list<std::size_t> nodes) {
  std::uint32_t total = 0;
  for (const std::size_t node : nodes) {
    const std::uint32_t served = world.served(node);
    if (served < kSlotCount / nodes.size() || served > kSlotCount / nodes.size() + 1) return false;
    total += served;
  }
  return total == kSlotCount;
}

// Three nodes that share the slots.
void settle(ClusterWorld& world) {
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return settled(world, {0, 1, 2}); }));
  world.run(3 * kSecond);  // beyond the grace of a newcomer
}

TEST(ClusterMember, ShareTheSlots) {
  ClusterWorld world(3);
  settle(world);
  EXPECT_EQ(world.member(0).map(), world.member(2).map());
}

TEST(ClusterMember, TheDeadAreReplacedWhenTheirLeaseHasEnded) {
  ClusterWorld world(3);
  settle(world);
  world.node(0).running = false;
  const Nanoseconds killed = world.now_ns;
  ASSERT_TRUE(world.run(2 * kSecond, [&] { return settled(world, {1, 2}); }));
  EXPECT_LE(world.now_ns - killed, 140 * kMillisecond);
  const SlotMap& map = world.member(1).map();
  for (const SlotEntry& slot : map.slots) EXPECT_LE(slot.leases_until_tai_ns, killed + kSecond / 2);
}

Nanoseconds take_over_time(bool has_kept, Nanoseconds term_ns) {
  ClusterWorld world(3);
  world.options.term_default_ns = term_ns;
  for (std::size_t i = 0; i < 3; ++i) world.start(i);
  world.member(0).giver().want_kept(has_kept);
  settle(world);
  EXPECT_EQ(world.member(1).map().has_kept, has_kept);
  world.store_delay_ns = 150 * kMillisecond;
  world.run(3 * kSecond);
  world.node(0).running = false;
  const Nanoseconds stopped_ns = world.now_ns;
  EXPECT_TRUE(world.run(10 * kSecond, [&] { return world.member(1).map().count_of(1) == 0; }));
  return world.now_ns - stopped_ns;
}

TEST(ClusterMember, WithKeptLocksASilentPeerGetsOneMoreRoundTripIfLeasesAllowIt) {
  const Nanoseconds patient_ns = take_over_time(true, 5 * kSecond);
  EXPECT_GT(patient_ns, take_over_time(false, 5 * kSecond) + 150 * kMillisecond);
  EXPECT_GT(patient_ns, take_over_time(true, kSecond) + 150 * kMillisecond);
}

TEST(ClusterMember, TheFrozenServesNothingWhenItWakes) {
  ClusterWorld world(3);
  settle(world);
  world.node(1).running = false;
  ASSERT_TRUE(world.run(2 * kSecond, [&] { return settled(world, {0, 2}); }));
  world.node(1).running = true;
  EXPECT_EQ(world.served(1), 0U);
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return settled(world, {0, 1, 2}); }));
}

TEST(ClusterMember, WhoseClockIsOffGivesItsSlotsAwayAlthoughItsBoundIsWide) {
  ClusterWorld world(3);
  settle(world);
  world.node(0).doubt_ns = 150 * kMillisecond;  // longer than a lease
  world.member(0).judge_clock(false, true);
  EXPECT_TRUE(world.run(5 * kSecond, [&] { return settled(world, {1, 2}); }));
  world.node(0).doubt_ns = 0;
  world.member(0).judge_clock(true, false);
  EXPECT_TRUE(world.run(10 * kSecond, [&] { return settled(world, {0, 1, 2}); }));
}

TEST(ClusterMember, ACoordinatorWithoutALeaderStopsNobody) {
  ClusterWorld world(3);
  settle(world);
  world.store_up = false;
  world.run(1500 * kMillisecond, [&] {
    EXPECT_EQ(world.served_by_all(), kSlotCount);
    return ::testing::Test::HasFailure();
  });
  world.store_up = true;
  world.run(kSecond);
  EXPECT_EQ(world.served_by_all(), kSlotCount);
}

TEST(ClusterMember, WithoutACoordinatorAndAPeerOwnersLapseAndComeBack) {
  ClusterWorld world(3);
  settle(world);
  world.store_up = world.node(2).reaches_peers = false;
  world.run(3 * kSecond);
  world.node(2).reaches_peers = true;
  ASSERT_TRUE(world.run(5 * kSecond, [&] { return world.served_by_all() == 0; }));
  EXPECT_TRUE(world.member(0).tenure().lease().lapsed());
  world.store_up = true;
  ASSERT_TRUE(world.run(5 * kSecond, [&] { return world.served_by_all() == kSlotCount; }));
}

TEST(ClusterMember, CutOffFromTheCoordinatorANodeIsReplacedAfterTheGrace) {
  ClusterWorld world(3);
  settle(world);
  const std::uint64_t renewals = world.member(2).counters().renewals;  // the grace begins with one
  ASSERT_TRUE(world.run(kSecond, [&] { return world.member(2).counters().renewals > renewals; }));
  world.node(2).reaches_store = false;
  world.run(1500 * kMillisecond);
  EXPECT_GT(world.served(2), 0U);
  ASSERT_TRUE(world.run(3 * kSecond, [&] { return settled(world, {0, 1}); }));
}

// They would wait there for somebody to take them over, and for the leases of before.
TEST(ClusterMember, NothingIsHandedToTheDead) {
  ClusterWorld world(3);
  settle(world);
  world.node(2).running = false;
  ASSERT_TRUE(world.run(2 * kSecond, [&] { return settled(world, {0, 1}); }));
  const auto& slots = world.member(0).map().slots;
  const auto own = std::find_if(slots.begin(), slots.end(),
                                [](const SlotEntry& slot) { return slot.owner.node == 1; });
  world.member(0).giver().want_move(static_cast<std::uint16_t>(own - slots.begin()), {3, 0});
  world.run(2 * kSecond, [&] {
    EXPECT_EQ(world.served_by_all(), kSlotCount);
    return ::testing::Test::HasFailure();
  });
  EXPECT_EQ(world.member(1).map().count_of(3), 0U);
}

// Otherwise orders at several nodes could pass the slot around in a circle for ever.
TEST(ClusterMember, AnOrderEndsEvenIfItsSlotIsBackBeforeTheNextTurn) {
  ClusterWorld world(2);
  const ClockReading now = world.reading(world.node(0));
  cluster::Notes notes;
  cluster::Moves moves(world.options, notes);
  SlotMap here;
  for (SlotEntry& slot : here.slots) slot.owner = {1, 0};
  SlotMap there = here;
  there.slots[7].owner = {2, 0};
  moves.want(7, {2, 0});
  std::optional<MoveOrder> order = moves.find_due(here, world.node(0).record, false, now, false);
  ASSERT_TRUE(order);
  moves.begin(*std::move(order));
  ASSERT_EQ(moves.follow(there, now), 1U);
  EXPECT_FALSE(moves.find_due(here, world.node(0).record, false, now, false));
}

TEST(ClusterMember, TwoDeadNodesAreRemovedAtOnce) {
  ClusterWorld world(3);
  settle(world);
  world.node(1).running = world.node(2).running = false;
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return world.served(0) == kSlotCount; }));
  world.member(0).remove(2);
  world.member(0).remove(3);
  EXPECT_TRUE(world.run(20 * kSecond, [&] { return world.member(0).peers().empty(); }));
}

// The take-over of the second node changes the map while the first node's removal is under way.
TEST(ClusterMember, OneOrderRemovesANodeThatStillOwnsSlots) {
  for (Nanoseconds away_ns = kSecond; away_ns < 20 * kSecond; away_ns += 1700 * kMillisecond) {
    SCOPED_TRACE(away_ns);
    ClusterWorld world(3);
    settle(world);
    world.node(1).running = world.node(2).running = false;
    world.node(0).reaches_store = false;
    world.run(away_ns);
    world.node(0).reaches_store = true;
    world.member(0).remove(2);
    world.member(0).remove(3);
    EXPECT_TRUE(world.run(60 * kSecond, [&] { return world.member(0).peers().empty(); }));
    EXPECT_EQ(world.served(0), kSlotCount);
  }
}

TEST(ClusterMember, AnOrderToRemoveOutlastsALostClock) {
  for (Nanoseconds after_ns = 0; after_ns < 40 * kMillisecond; after_ns += kMillisecond) {
    SCOPED_TRACE(after_ns);
    ClusterWorld world(3);
    settle(world);
    world.node(1).running = world.node(2).running = false;
    ASSERT_TRUE(world.run(20 * kSecond, [&] { return world.served(0) == kSlotCount; }));
    world.run(after_ns);  // a renewal may be under way
    world.member(0).remove(2);
    world.node(0).has_lost_clock = true;
    world.run(20 * kMillisecond);
    world.node(0).has_lost_clock = false;
    EXPECT_TRUE(world.run(20 * kSecond, [&] { return !world.member(0).peers().contains(2); }));
  }
}

TEST(ClusterMember, ADrainedNodeHandsOverAndLeaves) {
  ClusterWorld world(3);
  settle(world);
  world.member(0).giver().drain(true);
  ASSERT_TRUE(world.run(5 * kSecond, [&] {
    EXPECT_GE(world.served_by_all(), kSlotCount - 128);
    return settled(world, {1, 2});
  }));
  for (const SlotEntry& slot : world.member(1).map().slots) {
    EXPECT_LT(slot.fresh_after_tai_ns(), world.now_ns);
  }
  world.member(0).leave();
  ASSERT_TRUE(world.run(kSecond, [&] { return world.member(0).phase() == MemberPhase::kLeft; }));
  world.run(kSecond);
  EXPECT_EQ(world.member(1).peers().size(), 1U);
}

// The record that its next life had read was gone when that wrote its own, which it tried for ever;
// or it was the next life's own that went. Found by driftlock-sim --nodes 5.
TEST(ClusterMember, ALateLeaveDoesNotKeepTheNextLifeOut) {
  for (const Nanoseconds late_ns : {60 * kMillisecond, 400 * kMillisecond}) {
    ClusterWorld world(3, 10);
    settle(world);
    world.member(0).giver().drain(true);
    ASSERT_TRUE(world.run(20 * kSecond, [&] { return settled(world, {1, 2}); }));
    world.run(60 * kMillisecond);
    world.store_delay_ns = late_ns;
    world.member(0).leave();
    world.run(40 * kMillisecond);
    world.store_delay_ns = 3 * kMillisecond;
    world.start(0);
    EXPECT_TRUE(world.run(20 * kSecond,
                          [&] {
                            return settled(world, {0, 1, 2});
                          }))
        << late_ns << " phase " << static_cast<int>(world.member(0).phase());
  }
}

TEST(ClusterMember, AYieldedNodesSlotsNeedNoLeaseToEnd) {
  ClusterWorld world(3);
  settle(world);
  const Nanoseconds before = world.now_ns;
  world.member(0).giver().yield();
  EXPECT_EQ(world.served(0), 0U);
  world.member(0).giver().yielded();
  ASSERT_TRUE(world.run(kSecond, [&] { return settled(world, {1, 2}); }));
  EXPECT_LE(world.now_ns - before, 50 * kMillisecond);  // renewals race it for the map
}

// The way to a hand-over had kept its horizon down, and nothing let it rise again: no client could
// be promised a lease there, ever. Found by driftlock-sim --nodes 5.
TEST(ClusterMember, AfterGivingAllAwayDuringAHandOverANodePromisesLeasesAgain) {
  ClusterWorld world(3);
  settle(world);
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot)
    world.member(0).giver().want_move(slot, {2, 0});
  ASSERT_TRUE(world.run(kSecond, [&] { return world.member(0).moving() != nullptr; }));
  world.run(2 * kMillisecond);  // the swap is under way
  world.member(0).giver().yield();
  world.member(0).giver().yielded();
  ASSERT_TRUE(world.run(2 * kSecond, [&] { return world.served(0) == 0; }));
  world.run(kSecond);
  world.member(0).giver().drain(false);
  world.run(2 * kSecond);
  EXPECT_GT(world.member(0).horizon(), world.now_ns);
}

TEST(ClusterMember, ARestartedNodeTakesItsOwnSlotsUnderANewEpoch) {
  ClusterWorld world(1);
  ASSERT_TRUE(world.run(kSecond, [&] { return world.served(0) == kSlotCount; }));
  const std::uint32_t before = world.member(0).map().slots[5].epoch;
  world.start(0);
  ASSERT_TRUE(world.run(kSecond, [&] { return world.served(0) == kSlotCount; }));
  EXPECT_GT(world.member(0).map().slots[5].epoch, before);
  EXPECT_GE(world.member(0).map().slots[5].fresh_after_tai_ns(), world.now_ns);
}

// An idle cluster renews its records seldom, so they look ended for most of the time.
TEST(ClusterMember, AnEmptyNodeMakesNoSlotOfARunningClusterWait) {
  constexpr Nanoseconds kWaitNs = 120 * kSecond;
  for (const Nanoseconds unheard_ns : {Nanoseconds{0}, 300 * kMillisecond, 3 * kSecond}) {
    for (Nanoseconds later_ns = 0; later_ns < kSecond; later_ns += 170 * kMillisecond) {
      ClusterWorld world(4);
      ClusterWorld::Node& added = world.node(3);
      added.running = false;
      settle(world);
      world.run(later_ns);
      added.member.reset();
      added.unknown_leases_ns = kWaitNs;
      added.reaches_peers = false;
      world.start(3);
      world.run(unheard_ns);
      added.reaches_peers = true;
      ASSERT_TRUE(world.run(10 * kSecond,
                            [&] {
                              return settled(world, {0, 1, 2, 3});
                            }))
          << later_ns << " " << unheard_ns;
      for (const SlotEntry& slot : world.member(0).map().slots)
        ASSERT_LT(slot.leases_until_tai_ns, world.now_ns + kWaitNs / 2) << later_ns;
    }
  }
}

// Everything that may fail does, at random: check() looks at each step that no slot has two owners,
// that epochs rise, and that no horizon is forgotten.
class ClusterStorm : public ::testing::TestWithParam<int> {};

TEST_P(ClusterStorm, NoTwoOwners) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  ClusterWorld world(3 + seed % 3, seed);
  std::mt19937_64 random(seed);
  const std::size_t nodes = 3 + seed % 3;
  for (std::size_t i = 0; i < nodes; ++i) {
    world.node(i).clock_error_ns = static_cast<Nanoseconds>(random() % 1'900'000) - 950'000;
  }
  world.store_fails = 0.05;
  world.peer_loss = 0.05;
  for (int round = 0; round < 60 && !::testing::Test::HasFatalFailure(); ++round) {
    const std::size_t at = random() % nodes;
    ClusterWorld::Node& node = world.node(at);
    switch (random() % 10) {
      case 0:
      case 1:
        node.running = !node.running;
        break;
      case 2:
        node.reaches_store = !node.reaches_store;
        break;
      case 3:
        node.reaches_peers = !node.reaches_peers;
        break;
      case 4:
        world.store_up = !world.store_up;
        break;
      case 5:
        world.start(at);
        break;
      case 6:
        world.member(at).giver().drain(random() % 2 == 0);
        break;
      case 7:
        world.member(at).giver().yield();
        world.member(at).giver().yielded();
        break;
      case 8:  // its configuration is copied from another node, and later put right
        world.node(at).home = 1000 + random();
        world.start_as_copy(at, static_cast<NodeId>(1 + random() % nodes));
        break;
      default:
        for (std::size_t i = 0; i < nodes; ++i) {
          world.node(i).running = world.node(i).reaches_store = true;
          world.node(i).reaches_peers = true;
        }
        world.store_up = true;
        break;
    }
    world.run(static_cast<Nanoseconds>(random() % 600) * kMillisecond);
  }
  world.store_up = true;
  world.store_fails = 0;
  for (std::size_t i = 0; i < nodes; ++i) {
    const bool ended = world.member(i).phase() == MemberPhase::kOusted;
    if (ended || world.member(i).self().id != i + 1) {
      world.start_as_copy(i, static_cast<NodeId>(i + 1));
    }
    world.node(i).running = world.node(i).reaches_store = world.node(i).reaches_peers = true;
    world.member(i).giver().drain(false);
  }
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return world.served_by_all() == kSlotCount; }))
      << world.describe();
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterStorm, ::testing::Range(1, 13));

}  // namespace cluster_member_test
}  // namespace driftlock::test
