// A node that comes back to the coordinator and misses a peer. ClusterWorld checks at every step
// that epochs rise, and that nothing fresh is granted under an earlier owner's lease.
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_absence_test {

class MissedPeer : public ::testing::Test {
 protected:
  MissedPeer() { world_.run(3 * kSecond); }

  void connect(std::size_t node, bool connected) {
    world_.node(node).reaches_store = world_.node(node).reaches_peers = connected;
  }
  void keep_store_away(Nanoseconds span_ns) {
    world_.store_up = false;
    world_.run(span_ns);
    world_.store_up = true;
  }
  // Node 1 takes over from node 0 in a state that is then lost, and dies.
  void lose_a_take_over(const std::function<void()>& meanwhile = [] {}) {
    connect(0, false);
    world_.run(10 * kMillisecond);
    const MemoryStore saved = world_.save_store();
    ASSERT_TRUE(world_.run(5 * kSecond, [&] { return world_.served(1) == kSlotCount; }));
    meanwhile();
    lost_epoch_ = world_.member(1).highest_epoch();
    world_.put_back_store(saved);
    world_.node(1).running = false;
    keep_store_away(3 * kSecond);
    connect(0, true);
  }
  void expect_all_served_above_what_was_lost() {
    ASSERT_TRUE(world_.run(20 * kSecond, [&] { return world_.served(0) == kSlotCount; }));
    for (const SlotEntry& slot : world_.member(0).map().slots) EXPECT_GT(slot.epoch, lost_epoch_);
  }

  ClusterWorld world_{2};
  std::uint32_t lost_epoch_ = 0;
};

TEST_F(MissedPeer, MayHaveHadTheSlotsOfANodeThatWasCutOff) {
  lose_a_take_over();
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, MayHaveHadTheSlotsOfANodeThatWasDown) {
  lose_a_take_over();
  world_.start(0);
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, MayHaveGivenHigherEpochsThanANodeWithoutSlotsKnows) {
  world_.member(0).drain(true);
  ASSERT_TRUE(world_.run(5 * kSecond, [&] { return world_.served(1) == kSlotCount; }));
  lose_a_take_over([&] {
    for (int restarts = 0; restarts < 3; ++restarts) {
      world_.start(1);
      world_.run(kSecond);
    }
  });
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, MayHaveMissedThisNodeInTurn) {
  lose_a_take_over([&] {
    keep_store_away(3 * kSecond);
    world_.run(kSecond);
  });
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, TellsOfTheLostStateFromItsDiskAfterARestart) {
  lose_a_take_over();
  world_.node(0).reaches_store = false;
  world_.start(1);
  world_.run(100 * kMillisecond);
  world_.node(0).reaches_store = true;
  ASSERT_TRUE(world_.run(20 * kSecond, [&] { return world_.served_by_all() == kSlotCount; }));
  EXPECT_EQ(world_.member(0).counters().put_backs, 1U);
}

TEST_F(MissedPeer, CostsNoEpochsAfterAShortAbsence) {
  const std::uint32_t before = world_.member(0).highest_epoch();
  world_.node(1).running = false;
  ASSERT_TRUE(world_.run(5 * kSecond, [&] { return world_.served(0) == kSlotCount; }));
  world_.run(5 * kSecond);
  world_.node(0).running = false;
  world_.run(500 * kMillisecond);
  world_.start(0);
  ASSERT_TRUE(world_.run(kSecond, [&] { return world_.served(0) == kSlotCount; }));
  EXPECT_EQ(world_.member(0).highest_epoch(), before + 2);
}

TEST_F(MissedPeer, IsNoneWhereAllAreHeardAfterALongOutage) {
  const SlotMap before = world_.member(0).map();
  keep_store_away(10 * kSecond);
  ASSERT_TRUE(world_.run(kSecond, [&] { return world_.served_by_all() == kSlotCount; }));
  EXPECT_EQ(world_.member(0).map(), before);
}

}  // namespace cluster_absence_test
}  // namespace driftlock::test
