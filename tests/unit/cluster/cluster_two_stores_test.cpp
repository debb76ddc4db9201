// Nodes are pointed at another coordinator, one at a time. ClusterWorld checks at every step that
// no slot has two owners, that epochs rise, and that nothing fresh is granted under an earlier
// lease.
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_two_stores_test {

enum class Other { kEmpty, kOldCopy, kCopyWithTheSameMap };

class TwoStores : public testing::TestWithParam<Other> {
 protected:
  TwoStores() {
    world_.run(3 * kSecond);
    if (GetParam() == Other::kOldCopy) world_.set_other_store(world_.save_store());
    for (std::size_t node = 0; node < 3; ++node) world_.node(node).term_ns = 8 * kSecond;
  }

  void point_at_other(std::size_t node) {
    world_.node(node).running = false;
    world_.run(kSecond);
    if (GetParam() == Other::kCopyWithTheSameMap && node == 0) {
      world_.set_other_store(world_.save_store());
      world_.run(2 * kSecond);
    }
    world_.node(node).uses_other_store = true;
    world_.start(node);
    world_.run(12 * kSecond);
  }
  bool waits(std::size_t node) {
    return !world_.member(node).is_member() &&
           world_.member(node).trouble().find("another etcd") != std::string::npos;
  }
  bool serves_all() {
    return world_.run(20 * kSecond, [&] { return world_.served_by_all() == kSlotCount; });
  }

  ClusterWorld world_{3};
};

INSTANTIATE_TEST_SUITE_P(Each, TwoStores,
                         testing::Values(Other::kEmpty, Other::kOldCopy,
                                         Other::kCopyWithTheSameMap));

TEST_P(TwoStores, NoNodeJoinsTheOtherBeforeAllHaveLeftTheFirst) {
  for (std::size_t node = 0; node < 2; ++node) {
    point_at_other(node);
    ASSERT_TRUE(waits(0) && waits(node)) << world_.describe();
    ASSERT_EQ(world_.served_by_all(), kSlotCount);
  }
  point_at_other(2);
  EXPECT_TRUE(serves_all()) << world_.describe();
}

TEST_P(TwoStores, APeerThatIsCutOffMayServeOn) {
  world_.options.widest_bound_ns = 100 * kSecond;
  point_at_other(0);
  point_at_other(1);
  world_.node(2).reaches_peers = false;
  world_.run(20 * kSecond);
  EXPECT_TRUE(waits(0) && waits(1)) << world_.describe();
  world_.node(2).running = false;
  const Nanoseconds stopped_ns = world_.now_ns;
  for (std::size_t node = 0; node < 2; ++node) world_.member(node).remove(3);
  EXPECT_TRUE(serves_all()) << world_.describe();
  for (const SlotEntry& slot : world_.member(0).map().slots)
    ASSERT_GT(slot.leases_until_tai_ns, stopped_ns + world_.options.widest_bound_ns);
}

TEST_P(TwoStores, APeerThatStopsDuringTheWaitHasGivenLeases) {
  if (GetParam() == Other::kCopyWithTheSameMap) world_.set_other_store(world_.save_store());
  world_.node(0).running = world_.node(1).running = false;
  world_.run(20 * kSecond);
  for (std::size_t node = 0; node < 2; ++node) {
    world_.node(node).uses_other_store = true;
    world_.start(node);
  }
  world_.run(world_.options.grace_ns);
  world_.node(2).running = false;
  world_.run(6 * kSecond);
  EXPECT_TRUE(waits(0) && waits(1)) << world_.describe();
  world_.node(2).uses_other_store = true;
  world_.start(2);
  EXPECT_TRUE(serves_all()) << world_.describe();
}

TEST_P(TwoStores, ANodeThatIsPointedBackJoinsAgain) {
  point_at_other(0);
  world_.node(0).uses_other_store = false;
  world_.start(0);
  EXPECT_TRUE(world_.run(20 * kSecond, [&] { return world_.served(0) != 0; })) << world_.describe();
  EXPECT_EQ(world_.member(1).counters().put_backs, 0U);
}

// Two machines are lost, with the majority of the coordinator. The first node goes on without
// them. Then both return, and so does their coordinator. The parameter is a count of the survivor's
// restarts, so that its map is older than theirs, as old, or newer.
class LostMachines : public testing::TestWithParam<int> {
 protected:
  LostMachines() {
    world_.run(3 * kSecond);
    world_.node(1).running = world_.node(2).running = false;
    world_.set_other_store(world_.save_store());
    world_.run(3 * kSecond);
    for (const NodeId lost : {NodeId{2}, NodeId{3}}) world_.member(0).remove(lost);
    world_.run(6 * kSecond);
    for (int restart = 0; restart < GetParam(); ++restart) {
      world_.start(0);
      world_.run(300 * kMillisecond);
    }
    world_.run(3 * kSecond);
    EXPECT_EQ(world_.served(0), kSlotCount) << world_.describe();
  }

  void bring_back() {
    for (const std::size_t node : {1U, 2U}) {
      world_.node(node).uses_other_store = true;
      world_.start(node);
    }
    world_.run(12 * kSecond);
  }
  void expect_only_the_survivor() {
    EXPECT_EQ(world_.served(0), kSlotCount) << world_.describe();
    EXPECT_FALSE(world_.member(1).is_member() || world_.member(2).is_member()) << world_.describe();
  }

  ClusterWorld world_{3};
};

INSTANTIATE_TEST_SUITE_P(Each, LostMachines, testing::Range(0, 6));

TEST_P(LostMachines, ServeNothingIfTheyHearTheSurvivor) {
  bring_back();
  expect_only_the_survivor();
  EXPECT_EQ(world_.member(0).counters().put_backs, 0U);
}

TEST_P(LostMachines, StopServingOnceTheyHearTheSurvivor) {
  world_.may_be_split = true;
  world_.node(0).reaches_peers = false;
  bring_back();
  ASSERT_EQ(world_.served_by_all(), 2 * kSlotCount) << world_.describe();
  world_.node(0).reaches_peers = true;
  world_.run(world_.options.grace_ns / 8);
  EXPECT_EQ(world_.served_by_all(), kSlotCount) << world_.describe();
  world_.run(10 * kSecond);
  expect_only_the_survivor();
}

// A service at other addresses, with the same node ids and a newer map.
MemoryStore store_of_a_copy() {
  ClusterWorld copy(2);
  for (int restart = 0; restart < 10; ++restart) {
    copy.run(kSecond);
    copy.start(0);
  }
  copy.run(kSecond);
  MemoryStore store = copy.save_store();
  const StoreKeys keys{copy.options.prefix};
  CoordinatorRequest request;
  request.puts = {{keys.service(), "7000", 0}};
  for (std::size_t node = 0; node < 2; ++node) {
    NodeRecord record = copy.member(node).self();
    record.peer_ipv4 += 100;
    request.puts.push_back({keys.node(record.id), encode(record), 0});
  }
  static_cast<void>(store.apply(request));
  return store;
}

TEST(TwoServices, ANodeTakesNothingFromTheCoordinatorOfACopy) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  const std::uint64_t service = world.member(2).service().number();
  EXPECT_TRUE(service != 0 && service == world.member(0).service().number());
  world.set_other_store(store_of_a_copy());
  world.node(2).uses_other_store = true;
  world.start(2);
  world.run(20 * kSecond);
  EXPECT_NE(world.member(2).trouble().find("another service"), std::string::npos)
      << world.describe();
  world.node(2).uses_other_store = false;
  world.start(2);
  EXPECT_TRUE(world.run(20 * kSecond, [&] { return world.served(2) != 0; })) << world.describe();
  EXPECT_EQ(world.member(0).counters().put_backs, 0U);
}

TEST(TwoServices, ANodeJoinsAServiceThatWasRebuiltAtKnownAddresses) {
  ClusterWorld world(3);
  world.run(3 * kSecond);
  MemoryStore store = world.save_store();
  CoordinatorRequest request;
  request.puts = {{StoreKeys{world.options.prefix}.service(), "7000", 0}};
  static_cast<void>(store.apply(request));
  world.put_back_store(store);
  world.start(2);
  EXPECT_TRUE(world.run(20 * kSecond, [&] { return world.served(2) != 0; })) << world.describe();
  EXPECT_EQ(world.member(2).service().number(), 7000U);
}

}  // namespace cluster_two_stores_test
}  // namespace driftlock::test
