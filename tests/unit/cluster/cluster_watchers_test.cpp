// Large clusters, in which most peers promise with a lead. ClusterWorld checks at every step that
// no slot has two owners.
#include "src/cluster/member/watchers.hpp"
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_watchers_test {

class LargeCluster : public testing::Test {
 protected:
  static constexpr std::size_t kSize = 12;

  void SetUp() override {
    world_.run(6 * kSecond);
    ASSERT_EQ(world_.served_by_all(), kSlotCount);
  }

  void kill(std::initializer_list<cluster::NodeId> nodes) {
    for (const cluster::NodeId node : nodes) world_.node(node - 1).running = false;
  }
  [[nodiscard]] bool recovers_within(Nanoseconds time_ns) {
    return world_.run(time_ns, [this] { return world_.served_by_all() == kSlotCount; });
  }
  [[nodiscard]] bool keeps_serving(Nanoseconds time_ns) {
    return !world_.run(time_ns, [this] { return world_.served_by_all() != kSlotCount; });
  }
  [[nodiscard]] std::uint64_t messages_in_a_second() {
    const std::uint64_t before = world_.messages_sent;
    world_.run(kSecond);
    return world_.messages_sent - before;
  }

  // A question and a promise in each of 30 rounds, between all nodes.
  static constexpr std::uint64_t kBetweenAll = kSize * (kSize - 1) * 2 * 30;
  ClusterWorld world_{kSize};
};

TEST_F(LargeCluster, IdleNodesAskFewPeersOften) {
  EXPECT_LT(messages_in_a_second(), kBetweenAll / 4);
}

TEST_F(LargeCluster, PromisesStillSpareTheCoordinator) {
  const std::uint64_t before = world_.member(0).counters().renewals;
  ASSERT_TRUE(keeps_serving(4 * kSecond));
  EXPECT_LE(world_.member(0).counters().renewals - before, 7U);
}

TEST_F(LargeCluster, AWatcherTakesOverAsSoonAsInASmallCluster) {
  kill({kSize});
  EXPECT_TRUE(recovers_within(130 * kMillisecond));
  world_.run(3 * kSecond);
  const std::uint64_t to_the_dead = (kSize - 1) * 30;
  EXPECT_LT(messages_in_a_second(), kBetweenAll / 4 + to_the_dead);
}

TEST_F(LargeCluster, AnotherPeerTakesOverIfTheWatchersDieToo) {
  const auto [near, far] = watchers_of(3, world_.member(2).peers());
  ASSERT_EQ(near, 4);
  ASSERT_EQ(far, 9);
  kill({3, near, far});
  EXPECT_TRUE(recovers_within(700 * kMillisecond));
}

TEST_F(LargeCluster, NoSlotGoesToADeadNodeWhosePromiseLasts) {
  const std::uint64_t before = world_.member(0).map().version;
  kill({2, 5});
  ASSERT_TRUE(recovers_within(200 * kMillisecond));
  world_.run(20 * kMillisecond);
  EXPECT_EQ(world_.member(0).map().version, before + 2);
}

TEST_F(LargeCluster, ALongLeaseIsGrantedWithinARound) {
  world_.node(0).reaches_store = false;
  world_.node(0).term_ns = kSecond;
  world_.run(40 * kMillisecond);
  EXPECT_GT(world_.member(0).horizon(), world_.now_ns + 900 * kMillisecond);
}

TEST_F(LargeCluster, AllServeOnWithoutTheCoordinator) {
  world_.store_up = false;
  EXPECT_TRUE(keeps_serving(5 * kSecond));
}

TEST(Watchers, NoPromiseOutlastsTheShortestGrace) {
  const MemberOptions options;
  Peers peers;
  for (cluster::NodeId id = 2; id < kLargeFromNodes; ++id)
    peers[id].record.grace_ns = options.grace_ns;
  for (auto& [id, peer] : peers) peer.lapsed = false;
  EXPECT_EQ(promise_lead(peers, options), 0);
  peers[kLargeFromNodes] = peers[2];
  EXPECT_EQ(promise_lead(peers, options), 500 * kMillisecond);
  peers[2].record.grace_ns = options.ownership_ns + kMillisecond;
  EXPECT_EQ(promise_lead(peers, options), kMillisecond);
}

}  // namespace cluster_watchers_test
}  // namespace driftlock::test
