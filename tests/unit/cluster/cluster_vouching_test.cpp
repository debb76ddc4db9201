// Nodes that go on without the coordinator. ClusterWorld checks at every step that no slot has two
// owners, that epochs rise, and that nothing fresh is granted under an earlier owner's lease.
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_vouching_test {

bool comes_to_serve_all(ClusterWorld& world, Nanoseconds within_ns) {
  return world.run(within_ns, [&] { return world.served_by_all() == kSlotCount; });
}

bool keeps_serving_all(ClusterWorld& world, Nanoseconds span_ns) {
  return !world.run(span_ns, [&] { return world.served_by_all() != kSlotCount; });
}

// Kills a node, and waits until the others no longer ask it for promises.
void lose_node(ClusterWorld& world, std::size_t node) {
  world.node(node).running = false;
  world.run(3 * kSecond);
  ASSERT_EQ(world.served_by_all(), kSlotCount);
}

// The node then knows that it was not cut off a moment ago.
TEST(RoutineRenewal, BeginsJustAfterAPromise) {
  ClusterWorld world(2);
  world.run(3 * kSecond);
  const Member& member = world.member(0);
  for (int renewal = 0; renewal < 10; ++renewal) {
    const Nanoseconds written_ns = member.self().lease_end_tai_ns;
    Nanoseconds promised_ns = member.peers().at(2).got_end_ns;
    bool was_promised = false;
    ASSERT_TRUE(world.run(kSecond, [&] {
      const Nanoseconds latest_ns = member.peers().at(2).got_end_ns;
      was_promised = std::exchange(promised_ns, latest_ns) != latest_ns;
      return member.self().lease_end_tai_ns != written_ns;
    }));
    EXPECT_TRUE(was_promised) << renewal;
  }
}

TEST(WithoutCoordinator, AllServeOnAndFailOverWhenItIsBack) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  world.store_up = false;
  ASSERT_TRUE(keeps_serving_all(world, 8 * kSecond));
  world.store_up = true;
  ASSERT_TRUE(keeps_serving_all(world, 3 * kSecond));
  world.node(1).running = false;
  EXPECT_TRUE(comes_to_serve_all(world, 140 * kMillisecond));
}

TEST(WithoutCoordinator, ALongLeaseIsGranted) {
  ClusterWorld world(2);
  world.run(3 * kSecond);
  world.store_up = false;
  world.run(2 * kSecond);
  world.node(0).term_ns = 60 * kSecond;
  world.run(200 * kMillisecond);
  EXPECT_GT(world.member(0).horizon(), world.now_ns + 59 * kSecond);
}

TEST(WithoutCoordinator, AMomentOfItAtOneNodeStopsNobody) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  for (const std::size_t node : {0, 1, 2}) world.node(node).reaches_store = false;
  world.run(4 * kSecond);
  world.node(0).reaches_store = true;
  ASSERT_TRUE(keeps_serving_all(world, 200 * kMillisecond));
  world.node(0).reaches_store = false;
  EXPECT_TRUE(keeps_serving_all(world, 6 * kSecond));
}

TEST(WithoutCoordinator, ADrainWaitsForIt) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  world.store_up = false;
  world.run(kSecond);
  world.member(0).giver().drain(true);
  ASSERT_TRUE(keeps_serving_all(world, 5 * kSecond));
  world.store_up = true;
  EXPECT_TRUE(world.run(kSecond, [&] { return world.member(1).map().count_of(1) == 0; }));
}

TEST(WithoutCoordinator, NoSlotStopsInTheFirstMomentsOfTheOutage) {
  for (const bool yields : {false, true}) {
    ClusterWorld world(3);
    world.run(3 * kSecond);
    world.store_up = false;
    world.run(2 * world.options.renew_ns);
    yields ? world.member(0).giver().want_yield() : world.member(0).giver().drain(true);
    ASSERT_TRUE(keeps_serving_all(world, 3 * kSecond));
    EXPECT_FALSE(world.member(0).giver().must_yield());
    world.store_up = true;
    EXPECT_TRUE(world.run(kSecond, [&] {
      return yields ? world.member(0).giver().must_yield() : world.member(1).map().count_of(1) == 0;
    }));
  }
}

TEST(WithoutCoordinator, AMoveThatWasUnderWayStopsOnlyItsSlots) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  world.member(0).giver().drain(true);
  ASSERT_TRUE(world.run(kSecond, [&] { return world.member(0).moving() != nullptr; }));
  world.store_up = false;
  world.run(6 * kSecond);
  EXPECT_EQ(world.served_by_all(), kSlotCount - world.options.move_slots_max);
}

TEST(WithoutCoordinator, AnOrderlyStopEndsOnlyThatNodesSlots) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  const std::uint32_t others = kSlotCount - world.member(0).map().count_of(3);
  world.store_up = false;
  world.member(2).take_over().retire();
  ASSERT_TRUE(keeps_serving_all(world, 300 * kMillisecond));
  world.node(2).running = false;
  ASSERT_FALSE(world.run(8 * kSecond, [&] { return world.served_by_all() != others; }));
  world.store_up = true;
  ASSERT_FALSE(world.run(8 * kSecond, [&] { return world.served_by_all() < others; }));
  EXPECT_EQ(world.served_by_all(), kSlotCount);
  EXPECT_GT(world.member(0).map().highest_epoch(), 256U);
}

TEST(WithoutCoordinator, AMinorityLapses) {
  ClusterWorld world(5);
  world.run(4 * kSecond);
  for (const std::size_t node : {2, 3, 4}) lose_node(world, node);
  world.store_up = false;
  EXPECT_TRUE(world.run(3 * kSecond, [&] { return world.served_by_all() == 0; }));
}

// Nodes 0 and 1 serve without the coordinator, under long leases. Node 2 was dead when they lost
// it, so they do not ask that one for promises.
class Outsider : public ::testing::Test {
 protected:
  Outsider() {
    world_.run(3 * kSecond);
    lose_node(world_, 2);
    world_.node(0).reaches_store = world_.node(1).reaches_store = false;
    world_.run(2 * kSecond);
    world_.node(0).term_ns = 30 * kSecond;
  }

  ClusterWorld world_{3};
};

TEST_F(Outsider, TakesNothingFromNodesThatServeOn) {
  world_.start(2);
  ASSERT_TRUE(world_.run(kSecond, [&] { return world_.member(2).is_member(); }));
  world_.node(2).reaches_peers = false;
  EXPECT_TRUE(keeps_serving_all(world_, 8 * kSecond));
  EXPECT_EQ(world_.member(2).take_over().awaited(), (std::vector<cluster::NodeId>{1, 2}));
}

TEST_F(Outsider, TakesOverOnceOneOfThemStatesThatItIsClear) {
  world_.start(2);
  ASSERT_TRUE(keeps_serving_all(world_, 5 * kSecond));
  world_.node(0).running = false;
  EXPECT_TRUE(world_.run(5 * kSecond, [&] { return world_.served(2) == kSlotCount; }));
}

// Node 1 has the coordinator again and needs no vouch, but it vouches for node 0 a while longer.
TEST_F(Outsider, TakesNothingFromAnOwnerThatIsVouchedForAndVouchesForNobody) {
  world_.start(2);
  world_.member(2).giver().drain(true);  // a move would end the vouching
  ASSERT_TRUE(keeps_serving_all(world_, 5 * kSecond));
  world_.node(1).reaches_store = true;
  world_.run(world_.options.grace_ns + 200 * kMillisecond);
  ASSERT_NE(world_.served(0), 0U);
  world_.node(2).reaches_peers = false;
  world_.run(3 * world_.options.grace_ns);
  EXPECT_EQ(world_.served(0), 0U);
}

TEST_F(Outsider, TakesOverOnceTheOperatorSaysThatOneIsGone) {
  world_.node(0).term_ns = 200 * kMillisecond;
  world_.start(2);
  world_.run(kSecond);
  world_.node(0).running = world_.node(1).running = false;
  ASSERT_FALSE(world_.run(6 * kSecond, [&] { return world_.served(2) != 0; }));
  world_.member(2).remove(1);
  EXPECT_TRUE(comes_to_serve_all(world_, kSecond));
}

TEST_F(Outsider, DoesNotBeginAnewAtAnEmptiedCoordinatorWhileTheyServe) {
  world_.put_back_store({});
  world_.start(2);
  ASSERT_TRUE(keeps_serving_all(world_, 8 * kSecond));
  EXPECT_NE(world_.member(2).trouble().find("may still serve without this one (node 1, 2)"),
            std::string::npos);
  world_.node(1).reaches_store = true;
  EXPECT_TRUE(world_.run(10 * kSecond, [&] { return world_.served(2) != 0; }));
}

TEST_F(Outsider, DoesNotReplaceOneOfThemUnderItsId) {
  world_.node(2).home = 77;
  world_.start_as_copy(2, 1);
  ASSERT_TRUE(keeps_serving_all(world_, 8 * kSecond));
  EXPECT_EQ(world_.member(2).phase(), MemberPhase::kJoining);
}

ClockReading at(Nanoseconds seconds) {
  const Nanoseconds now_ns = seconds * kSecond;
  return {.tai = {now_ns, now_ns}, .state = ClockState::kSync, .estimate_ns = now_ns};
}

// Each machine starts with the id of the next one, so every record leads to the wrong node.
TEST(NewAddresses, NodesThatAllMovedFindEachOther) {
  for (const std::size_t nodes : {2U, 3U, 5U}) {
    ClusterWorld world(nodes);
    world.run(3 * kSecond);
    ASSERT_EQ(world.served_by_all(), kSlotCount);
    for (std::size_t i = 0; i < nodes; ++i)
      world.start_as_copy(i, static_cast<cluster::NodeId>((i + 1) % nodes + 1));
    EXPECT_TRUE(world.run(20 * kSecond, [&] { return world.served_by_all() == kSlotCount; }))
        << world.describe();
  }
}

TEST(Statements, ARestartedNodeMayHaveVouchedUntilItsStart) {
  const MemberOptions options;
  const Voters voters{{2, {}}};
  const Doubt doubt{.since_ns = 0, .grace_ns = 5 * kSecond};
  Vouching vouching(options, {.record = {.id = 1, .name = "n1", .horizon_tai_ns = 160 * kSecond},
                              .identity = {}});
  vouching.turn(false, at(100));
  EXPECT_FALSE(vouching.judge(doubt, voters, at(105)).have_lapsed);
  const DoubtVerdict later = vouching.judge(doubt, voters, at(106));
  EXPECT_TRUE(later.have_lapsed);
  EXPECT_EQ(later.horizon_ns, 165 * kSecond);
}

TEST(Statements, ANodeVouchesForNothingThatItsDiskCouldForget) {
  const MemberOptions options;
  Vouching vouching(options, {.record = {.id = 1, .name = "n1"}, .identity = {}});
  vouching.turn(true, at(100));
  vouching.know_disk_horizon(99 * kSecond);
  EXPECT_FALSE(vouching.vouch(160 * kSecond, at(100)));
  vouching.know_disk_horizon(109 * kSecond);
  ASSERT_TRUE(vouching.vouch(160 * kSecond, at(100)));
  EXPECT_EQ(vouching.statement(at(100)).horizon_ns, 109 * kSecond);
  EXPECT_EQ(vouching.horizon_wanted(), 160 * kSecond);
}

TEST(Statements, AnOwnerThatIsVouchedForStatesItsOwnLease) {
  const MemberOptions options;
  const Voters voters{{2, {}}};
  const Doubt doubt{.since_ns = 0, .grace_ns = 5 * kSecond};
  Vouching vouching(options, {.record = {.id = 1, .name = "n1"}, .identity = {}});
  vouching.count_own_lease(100 * kSecond, 160 * kSecond);
  EXPECT_FALSE(vouching.judge(doubt, voters, at(105)).have_lapsed);
  EXPECT_EQ(vouching.judge(doubt, voters, at(106)).horizon_ns, 165 * kSecond);
  EXPECT_LT(vouching.horizon_for_others(), 160 * kSecond);
}

// Nodes lose the coordinator for long, alone or together, while others die, return and are
// replaced.
class VouchingStorm : public ::testing::TestWithParam<int> {};

TEST_P(VouchingStorm, NoTwoOwners) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  const std::size_t nodes = 2 + seed % 4;
  ClusterWorld world(nodes, seed);
  std::mt19937_64 random(seed);
  world.run(3 * kSecond);
  for (int round = 0; round < 16 && !::testing::Test::HasFatalFailure(); ++round) {
    const std::size_t at = random() % nodes;
    ClusterWorld::Node& node = world.node(at);
    switch (random() % 8) {
      case 0:
        node.running = false;
        break;
      case 1:
        node.home += random() % 2 * 100;  // a reboot
        world.start(at);
        node.reaches_store = true;
        break;
      case 2:
        node.reaches_peers = !node.reaches_peers;
        break;
      case 3:
        node.term_ns = static_cast<Nanoseconds>(1 + random() % 100) * 200 * kMillisecond;
        break;
      case 4:
        node.reaches_store = !node.reaches_store;
        break;
      default:
        const bool reaches = random() % 3 == 0;
        for (std::size_t i = 0; i < nodes; ++i)
          world.node(i).reaches_store = reaches || !world.node(i).running;
        break;
    }
    world.run(static_cast<Nanoseconds>(random() % 4000) * kMillisecond);
  }
  for (std::size_t i = 0; i < nodes; ++i)
    world.node(i).running = world.node(i).reaches_store = world.node(i).reaches_peers = true;
  EXPECT_TRUE(comes_to_serve_all(world, 20 * kSecond)) << world.describe();
}

INSTANTIATE_TEST_SUITE_P(Seeds, VouchingStorm, ::testing::Range(1, 9));

}  // namespace cluster_vouching_test
}  // namespace driftlock::test
