// The parts of a Member and of a ClusterNode, each by itself.
#include <gtest/gtest.h>

#include "src/cluster/disk_watch.hpp"
#include "src/cluster/member/joining.hpp"
#include "src/cluster/member/moves.hpp"
#include "src/cluster/member/ownership_lease.hpp"

namespace driftlock::cluster {
namespace cluster_parts_test {

constexpr Nanoseconds kStartNs = 1000 * kSecond;

ClockReading at(Nanoseconds ms) {
  const Nanoseconds now_ns = kStartNs + ms * kMillisecond;
  return {.tai = {now_ns, now_ns}, .state = ClockState::kSync, .estimate_ns = now_ns};
}

Nanoseconds ms_of(Nanoseconds tai_ns) {
  return (tai_ns - kStartNs) / kMillisecond;
}

// Renewed at 0, with one peer that has standing.
class OwnershipLeaseTest : public ::testing::Test {
 protected:
  OwnershipLeaseTest() {
    peers_[2].record = {
        .id = 2, .name = "n2", .lease_end_tai_ns = kNever, .start = 1, .tokens_end = 1};
    lease_.resume();
    renew(0, 0);
  }

  void renew(Nanoseconds ms, Nanoseconds round_trip_ms) {
    lease_.extend(self_, round_trip_ms * kMillisecond, at(ms));
    lease_.confirm({at(ms).tai.earliest, self_.lease_end_tai_ns, self_.stands_until(),
                    self_.horizon_tai_ns, ++revision_},
                   at(ms + round_trip_ms));
  }
  void be_promised(Nanoseconds ms, bool knows_its_map = true) {
    peers_[2].heard_at_ns = at(ms).tai.latest;
    lease_.promised(peers_[2], lease_.ask(true, at(ms)).sequence, knows_its_map, at(ms));
  }

  MemberOptions options_;
  Peers peers_;
  OwnershipLease lease_{options_, peers_};
  NodeRecord self_;
  std::int64_t revision_ = 0;
};

TEST_F(OwnershipLeaseTest, FollowsTheRoundTripOnlyWhilePromisesFail) {
  be_promised(100);
  renew(100, 700);
  EXPECT_EQ(ms_of(self_.lease_end_tai_ns), 300);
  renew(800, 700);
  EXPECT_EQ(ms_of(self_.lease_end_tai_ns), 800 + 200 + 3 * 700);
  renew(1500, 4000);
  EXPECT_EQ(ms_of(self_.lease_end_tai_ns), 1500 + 5000);
}

TEST_F(OwnershipLeaseTest, AGapIsClosedByAPromiseUnderTheSameMapOnly) {
  be_promised(1000, false);
  EXPECT_FALSE(lease_.is_in_force(at(1000)));
  be_promised(1000, true);
  EXPECT_TRUE(lease_.is_in_force(at(1000)));
}

TEST_F(OwnershipLeaseTest, InAGapItAsksForNothingUnlessItHearsAllPeers) {
  EXPECT_NE(lease_.ask(true, at(100)).lease_end_ns, kLongAgo);
  EXPECT_EQ(lease_.ask(true, at(1000)).lease_end_ns, kLongAgo);
}

TEST_F(OwnershipLeaseTest, LapsesAfterTheGraceAndThenTakesNoPromise) {
  EXPECT_FALSE(lease_.check_lapse(at(4999)));
  EXPECT_FALSE(lease_.check_lapse({})) << "the clock is lost";
  EXPECT_TRUE(lease_.check_lapse(at(5000)));
  be_promised(5000);
  EXPECT_FALSE(lease_.is_in_force(at(5000)));
}

TEST_F(OwnershipLeaseTest, TheStandingOutlastsAnElection) {
  renew(1000, 3000);
  EXPECT_EQ(ms_of(lease_.standing_since()), 0);
  renew(9000, 0);
  EXPECT_EQ(ms_of(lease_.standing_since()), 9000);
}

TEST(Joining, WaitsForAPredecessorOnAnotherMachineOnly) {
  const MemberOptions options;
  const SlotMap map;
  const NodeRecord before{
      .id = 1, .name = "n1", .lease_end_tai_ns = kStartNs, .grace_ns = 5 * kSecond};
  Joining joining(options, {.record = {.id = 1, .name = "n1"}, .identity = {7, 2}});
  ASSERT_TRUE(joining.found_record(before));
  joining.found_identity({7, 1});
  EXPECT_EQ(joining.joins_after(&map, {}), kLongAgo);
  joining.found_identity({8, 1});
  EXPECT_EQ(ms_of(joining.joins_after(&map, {})), 5000);
  EXPECT_TRUE(joining.found_record(before));
  EXPECT_FALSE(joining.found_record(before)) << "it is renewed, so its machine runs";
}

TEST(Joining, ANodeThatKnowsNothingLetsOthersFoundTheCluster) {
  const MemberOptions options;
  ClockReading now;
  now.tai = {kSecond, kSecond};
  for (const bool is_restarted : {false, true}) {
    Joining joining(options, {.record = {},
                              .identity = {1, 1},
                              .epoch_seen = is_restarted ? 1U : 0U,
                              .unknown_leases_ns = is_restarted ? kSecond : 0});
    if (!is_restarted) joining.unanswered(true);
    joining.found_all(now);
    EXPECT_GT(joining.joins_after(nullptr, {.highest_epoch = 1}), kSecond + options.grace_ns);
    EXPECT_TRUE(joining.may_be_outdated(false));
    EXPECT_FALSE(joining.may_be_outdated(true));
  }
}

TEST(Joining, ANewMachineFoundsTheClusterAtOnceButAboveTheTimeOfDay) {
  const MemberOptions options;
  ClockReading now;
  now.tai = {kSecond, kSecond};
  Joining joining(options, {.record = {}, .identity = {1, 1}, .may_be_outdated = true});
  joining.found_all(now);
  EXPECT_EQ(joining.joins_after(nullptr, {}), kLongAgo);
  EXPECT_TRUE(joining.may_be_outdated(false));
}

TEST(Moves, BalancingWaitsForAQuickCoordinatorButADrainDoesNot) {
  const MemberOptions options;
  Notes notes;
  Moves moves(options, notes);
  SlotMap map;
  map.version = 1;
  for (SlotEntry& slot : map.slots) slot.owner = {1, 0};
  NodeRecord self{.id = 1, .name = "n1"};
  moves.see_members({{1, 0}, {2, 0}}, at(0));
  EXPECT_FALSE(moves.find_due(map, self, true, at(1000))) << "the members have just changed";
  EXPECT_FALSE(moves.find_due(map, self, false, at(3000)));
  self.state = NodeState::kDraining;
  moves.begin(moves.find_due(map, self, false, at(3000)).value());
  EXPECT_EQ(moves.order().to.node, 2);
  EXPECT_EQ(moves.order().slots.size(), options.move_slots_max);
}

TEST(Moves, ASlotWithUnknownHoldersMovesLastAndOnlyIfItMust) {
  const MemberOptions options;
  Notes notes;
  Moves moves(options, notes);
  SlotMap map;
  map.version = 1;
  for (SlotEntry& slot : map.slots) slot.owner = {2, 0};
  map.slots[0].owner = map.slots[1].owner = {1, 0};
  map.slots[0].leases_until_tai_ns = at(5000).tai.latest;
  const NodeRecord self{.id = 1, .name = "n1"};
  moves.want(0, {2, 0});
  moves.want(1, {2, 0});
  EXPECT_FALSE(moves.find_due(map, self, false, at(3000), true).value().may_be_reclaimed);
  map.slots[1].owner = {2, 0};
  EXPECT_FALSE(moves.find_due(map, self, false, at(3000)));
  EXPECT_TRUE(moves.find_due(map, self, false, at(3000), true).value().may_be_reclaimed);
}

TEST(Moves, GiversBeginOneAfterTheOtherOnceTheMapIsStill) {
  const MemberOptions options;
  Notes notes;
  Moves moves(options, notes);
  const SlotMap map;
  ASSERT_EQ(moves.follow(map, at(1000)), 0U);
  for (int turns = 0; turns <= 3; ++turns) {
    int givers = 0;
    for (NodeId node = 1; node <= 3; ++node)
      givers += moves.is_turn_of(node, map, 100 * kMillisecond, at(1150 + 300 * turns)) ? 1 : 0;
    EXPECT_EQ(givers, turns);
  }
  moves.want(7, {2, 0});
  EXPECT_TRUE(moves.is_turn_of(1, map, 0, at(1000)));
  ASSERT_EQ(moves.follow(map, at(1010)), 0U);
  EXPECT_FALSE(moves.is_turn_of(1, map, 0, at(1010)));
}

TEST(DiskWatch, AHorizonThatStaysBehindCountsButAPauseDoesNot) {
  DiskWatch disk(5 * kSecond);
  const auto run = [&disk](Nanoseconds from_ms, Nanoseconds to_ms, Nanoseconds horizon_ms) {
    for (Nanoseconds ms = from_ms; ms < to_ms; ms += 20)
      disk.turn(at(horizon_ms).tai.latest, at(ms));
    return disk.is_behind();
  };
  EXPECT_FALSE(run(0, 1000, 9000));
  EXPECT_FALSE(run(8000, 8100, 9000)) << "the whole process stood still";
  EXPECT_TRUE(run(8100, 8600, 9000));
  EXPECT_TRUE(run(8600, 12'000, 30'000));
  EXPECT_FALSE(run(12'000, 15'000, 30'000));
}

}  // namespace cluster_parts_test
}  // namespace driftlock::cluster
