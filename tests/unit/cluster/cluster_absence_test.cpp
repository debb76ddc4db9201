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
  void lose_a_take_over(
      const std::function<void()>& meanwhile = [] {}, const std::function<void()>& first = [] {}) {
    connect(0, false);
    world_.run(10 * kMillisecond);
    const MemoryStore saved = world_.save_store();
    first();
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

TEST_F(MissedPeer, MayHaveGivenLeasesUnderTheWidestBound) {
  world_.options.widest_bound_ns = 100 * kSecond;
  lose_a_take_over();
  const Nanoseconds back_ns = world_.now_ns;
  world_.start(0);
  expect_all_served_above_what_was_lost();
  for (const SlotEntry& slot : world_.member(0).map().slots)
    ASSERT_GT(slot.leases_until_tai_ns, back_ns + 100 * kSecond);
}

TEST_F(MissedPeer, MayHaveHadTheSlotsOfANodeThatWasDown) {
  lose_a_take_over();
  world_.start(0);
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, MayHaveGivenHigherEpochsThanANodeWithoutSlotsKnows) {
  world_.member(0).giver().drain(true);
  ASSERT_TRUE(world_.run(5 * kSecond, [&] { return world_.served(1) == kSlotCount; }));
  lose_a_take_over([&] {
    for (int restarts = 0; restarts < 3; ++restarts) {
      world_.start(1);
      world_.run(kSecond);
    }
  });
  expect_all_served_above_what_was_lost();
}

TEST_F(MissedPeer, MayHaveJoinedAgainInTheLostState) {
  world_.member(1).giver().drain(true);
  world_.member(1).leave();
  ASSERT_TRUE(world_.run(9 * kSecond, [&] { return world_.member(0).peers().empty(); }));
  lose_a_take_over([] {}, [&] { world_.start(1); });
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

TEST_F(MissedPeer, NewEpochsThatAreWrittenLateWaitForTheLeasesGivenMeanwhile) {
  Member& member = world_.member(0);
  MemoryStore store = world_.save_store();
  std::optional<CoordinatorRequest> held;
  const auto come_back = [&](bool hears_peer) {
    world_.now_ns += 3 * kSecond;
    for (int turn = 0; turn < 500; ++turn, world_.now_ns += kMillisecond) {
      if (hears_peer) member.received({.op = PeerOp::kNews, .from = 2, .to = 1});
      member.step(kLongAgo);
      for (CoordinatorRequest request; member.next_request(request);) {
        if (!request.puts.empty() && request.puts[0].key.ends_with("map")) {
          held = request;
        } else {
          member.answered(store.apply(request));
        }
      }
    }
  };
  come_back(false);
  ASSERT_TRUE(held.has_value());
  come_back(true);
  ASSERT_GT(member.serve_until(), world_.now_ns);
  const Nanoseconds horizon_ns = member.horizon();
  member.answered(store.apply(*held));
  for (const SlotEntry& slot : member.map().slots) {
    ASSERT_TRUE(slot.owner.node != 1 || slot.leases_until_tai_ns >= horizon_ns);
  }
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
  world_.node(1).reaches_peers = false;
  keep_store_away(10 * kSecond);
  world_.node(1).reaches_peers = true;
  ASSERT_TRUE(world_.run(kSecond, [&] { return world_.served_by_all() == kSlotCount; }));
  EXPECT_EQ(world_.member(0).map(), before);
}

// One of two nodes has died, and the other has served all slots for longer than `grace`.
class LastOfTwo : public MissedPeer, public ::testing::WithParamInterface<std::size_t> {
 protected:
  LastOfTwo() {
    world_.node(dead_).running = false;
    world_.run(3 * kSecond);
  }
  bool comes_to_serve_all(std::size_t node) {
    return world_.run(20 * kSecond, [&] { return world_.served(node) == kSlotCount; });
  }

  const std::size_t survivor_ = GetParam();
  const std::size_t dead_ = 1 - GetParam();
};
INSTANTIATE_TEST_SUITE_P(Either, LastOfTwo, ::testing::Values(0, 1));

TEST_P(LastOfTwo, ServesAgainAfterEveryOutageOfTheCoordinator) {
  const SlotMap before = world_.member(survivor_).map();
  for (const Nanoseconds outage_ns : {3 * kSecond, 60 * kSecond}) {
    keep_store_away(outage_ns);
    ASSERT_EQ(world_.served(survivor_), 0U);
    ASSERT_TRUE(comes_to_serve_all(survivor_));
  }
  EXPECT_EQ(world_.member(survivor_).map(), before);
}

TEST_P(LastOfTwo, IsNotReplacedByItsPeerUntilAnOperatorRemovesIt) {
  connect(survivor_, false);
  world_.start(dead_);
  ASSERT_FALSE(comes_to_serve_all(dead_));
  world_.member(dead_).remove(static_cast<NodeId>(survivor_ + 1));
  EXPECT_TRUE(comes_to_serve_all(dead_));
  EXPECT_TRUE(world_.run(kSecond, [&] { return world_.member(dead_).peers().empty(); }));
}

TEST_P(LastOfTwo, IsReplacedOnceItHasSeenItsPeerReturn) {
  world_.start(dead_);
  world_.run(250 * kMillisecond);
  world_.node(survivor_).running = false;
  EXPECT_TRUE(comes_to_serve_all(dead_));
}

// Nodes 1 and 2 go on after a restore while node 0 is cut off. Then they stop, the coordinator is
// restored again, and node 0 comes back alone.
class TwoRestores : public ::testing::Test {
 protected:
  void restore_twice(bool empties) {
    const MemoryStore empty = world_.save_store();
    world_.run(3 * kSecond);
    world_.node(0).reaches_store = world_.node(0).reaches_peers = false;
    world_.run(10 * kMillisecond);
    const MemoryStore saved = empties ? empty : world_.save_store();
    world_.run(5 * kSecond);
    restore(saved);
    world_.run(3 * kSecond);  // the nodes have vouched for each other, and serve on at first
    ASSERT_TRUE(serves_all());
    ASSERT_EQ(world_.member(1).counters().put_backs, 1U);
    world_.node(1).running = world_.node(2).running = false;
    restore(saved);
    world_.node(0).reaches_store = world_.node(0).reaches_peers = true;
  }
  void restore(const MemoryStore& saved) {
    world_.put_back_store(saved);
    world_.store_up = false;
    world_.run(3 * kSecond);
    world_.store_up = true;
  }
  bool serves_all() {
    return world_.run(20 * kSecond, [&] { return world_.served_by_all() == kSlotCount; });
  }
  void expect_refusal_until_a_second_node_starts() {
    ASSERT_FALSE(world_.run(20 * kSecond, [&] { return world_.served(0) != 0; }));
    EXPECT_NE(world_.member(0).trouble().find("Silent nodes: 2, 3."), std::string::npos);
    world_.start(2);
    EXPECT_TRUE(serves_all());
  }

  ClusterWorld world_{3};
};

TEST_F(TwoRestores, ThatALoneNodeCannotSeeKeepItFromServing) {
  restore_twice(false);
  expect_refusal_until_a_second_node_starts();
}

TEST_F(TwoRestores, ToAnEmptyStoreKeepALoneNodeFromServing) {
  restore_twice(true);
  expect_refusal_until_a_second_node_starts();
}

TEST_F(TwoRestores, KeepARestartedNodeFromServing) {
  restore_twice(true);
  world_.start(0);
  expect_refusal_until_a_second_node_starts();
}

// The coordinator has been emptied, and every node has just noticed.
class Rejoining : public ::testing::Test {
 protected:
  void SetUp() override {
    world_.run(3 * kSecond);
    world_.put_back_store({});
    ASSERT_TRUE(world_.run(2 * kSecond, [&] { return nodes_in(MemberPhase::kPutBack) == 3; }));
  }
  int nodes_in(MemberPhase phase) {
    int count = 0;
    for (std::size_t node = 0; node < 3; ++node) count += world_.member(node).phase() == phase;
    return count;
  }
  bool rejoins_within(Nanoseconds span_ns) {
    return world_.run(span_ns, [&] {
      return nodes_in(MemberPhase::kMember) == 3 && world_.served_by_all() == kSlotCount;
    });
  }
  void keep_store_away(Nanoseconds span_ns) {
    world_.store_up = false;
    world_.run(span_ns);
    world_.store_up = true;
  }

  ClusterWorld world_{3};
  const Nanoseconds grace_ns_ = world_.options.grace_ns;
};

// A second wait would outlast the clients' leases.
TEST_F(Rejoining, WaitsOnceIfTheCoordinatorKeepsAnswering) {
  EXPECT_TRUE(rejoins_within(3 * grace_ns_ / 2)) << world_.describe();
}

TEST_F(Rejoining, WaitsOnceThroughShortOutagesOfTheCoordinator) {
  for (int outages = 0; outages < 3; ++outages) {
    keep_store_away(grace_ns_ / 5);
    world_.run(grace_ns_ / 10);
  }
  EXPECT_TRUE(rejoins_within(grace_ns_ / 2)) << world_.describe();
}

TEST_F(Rejoining, WaitsAgainIfTheCoordinatorWasAwayLongEnoughForASecondRestore) {
  keep_store_away(2 * world_.options.absence_ns());
  EXPECT_FALSE(world_.run(grace_ns_, [&] { return nodes_in(MemberPhase::kMember) != 0; }));
  EXPECT_TRUE(rejoins_within(grace_ns_)) << world_.describe();
}

TEST(EpochQuorum, AProposalNeedsAMajorityBeforeAndAfter) {
  EpochQuorum quorum(3, {{1, {}}, {2, {}}, {4, {}}});
  quorum.heard(2, 7);
  EXPECT_FALSE(quorum.may_propose());  // a half without the lowest id
  quorum.heard(1, 7);
  ASSERT_TRUE(quorum.may_propose());
  quorum.proposed();
  EXPECT_FALSE(quorum.accepts(1000));
  quorum.heard(1, 1000);
  EXPECT_TRUE(quorum.accepts(1000));
  quorum.begin_round();
  EXPECT_FALSE(quorum.may_propose() || quorum.accepts(1000));
}

TEST(EpochQuorum, AVoteEndsByTheOperatorOrAfterADayOfServiceWithoutARecord) {
  const auto at = [](Nanoseconds time_ns) {
    ClockReading now;
    now.state = ClockState::kSync;
    now.tai = {time_ns, time_ns};
    return now;
  };
  EpochQuorum quorum(3, {{1, {}}, {2, {}}});
  quorum.remove(1);
  quorum.follow({}, true, at(0));
  quorum.follow({}, true, at(EpochQuorum::kVoteLastsNs));
  quorum.follow({}, false, at(EpochQuorum::kVoteLastsNs + 1));
  EXPECT_EQ(quorum.silent(), "2");
  quorum.follow({}, true, at(EpochQuorum::kVoteLastsNs + 1));
  EXPECT_TRUE(quorum.may_propose());
}

}  // namespace cluster_absence_test
}  // namespace driftlock::test
