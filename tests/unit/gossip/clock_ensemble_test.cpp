// ClockEnsemble: three nodes that gossip, one of which has a clock that is off and does not know.
#include "src/gossip/clock_ensemble.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <memory>

namespace driftlock {
namespace clock_ensemble_test {

constexpr Nanoseconds kStart = 1'800'000'000 * kSecond;
constexpr Nanoseconds kHalfWidth = 2 * kMicrosecond;
constexpr Nanoseconds kWay = 50 * kMicrosecond;

class ClockEnsembleTest : public testing::Test {
 protected:
  struct Node {
    std::unique_ptr<ClockEnsemble> ensemble;
    Nanoseconds off_ns = 0;
    bool owns = true;
    bool is_up = true;
  };
  struct Datagram {
    NodeId to = kNobody;
    std::vector<std::uint8_t> bytes;
  };

  explicit ClockEnsembleTest(NodeId count = 3) : nodes_(count) {
    std::vector<Peer> peers;
    for (NodeId id = 1; id <= count; ++id) peers.push_back({id, 0, 1});
    for (NodeId id = 1; id <= count; ++id) {
      ClockEnsembleOptions options;
      options.gossip.self = id;
      options.gossip.epoch = 1;
      options.gossip.seed = id;
      options.gossip.interval_ns = 50 * kMillisecond;
      node(id).ensemble =
          std::make_unique<ClockEnsemble>(options, PeerList(peers), LocalScale{.ticks_begin = 0});
    }
  }
  Node& node(NodeId id) { return nodes_[id - 1]; }
  [[nodiscard]] std::uint64_t ticks() const { return static_cast<std::uint64_t>(now_ns_ - kStart); }

  // What the node's own source says; a tick is a nanosecond.
  [[nodiscard]] ClockSnapshot own(const Node& node) const {
    ClockSnapshot snapshot;
    snapshot.anchor_ticks = ticks();
    snapshot.anchor_tai_ns = now_ns_ + node.off_ns;
    snapshot.hard_earliest_ns = snapshot.anchor_tai_ns - kHalfWidth;
    snapshot.hard_latest_ns = snapshot.anchor_tai_ns + kHalfWidth;
    snapshot.min_tai_ns_per_tick = 1.0 - 1e-6;
    snapshot.max_tai_ns_per_tick = 1.0 + 1e-6;
    snapshot.variance[0] = 500.0 * 500.0;
    snapshot.lost_ns = kSecond;
    snapshot.holdover_after_ns = kSecond;
    snapshot.state = ClockState::kSync;
    return snapshot;
  }
  // ... and what it publishes.
  [[nodiscard]] ClockReading published(NodeId id) {
    ClockSnapshot snapshot = own(node(id));
    apply_margin(node(id).ensemble->margin(), snapshot);
    return read_clock(snapshot, ticks());
  }

  void run(Nanoseconds span_ns) {
    for (const Nanoseconds end = now_ns_ + span_ns; now_ns_ < end; now_ns_ += kWay) turn();
  }
  void turn() {
    for (const Datagram& datagram : std::exchange(under_way_, {})) {
      Node& to = node(datagram.to);
      if (!to.is_up) continue;
      to.ensemble->receive(datagram.bytes, to.ensemble->scale().at(ticks()), now(to), sender(to));
    }
    for (Node& each : nodes_) {
      if (!each.is_up) continue;
      each.ensemble->step(now(each), sender(each));
      each.ensemble->look(now(each), {}, each.owns, sender(each));
      if (each.ensemble->hands_over()) each.owns = false;
    }
  }
  [[nodiscard]] LocalNow now(const Node& node) const {
    return node.ensemble->now(own(node), ticks());
  }
  Gossip::Send sender(const Node& from) {
    return [this, &from](Outgoing& out) {
      const auto bytes = out.finish(SecretKey{}, from.ensemble->scale().at(ticks()));
      under_way_.push_back({out.to.id, {bytes.begin(), bytes.end()}});
    };
  }

  Nanoseconds now_ns_ = kStart;
  std::vector<Node> nodes_;
  std::deque<Datagram> under_way_;
};

TEST(ClockMarginTest, AMarginWithoutEndsLosesTheClock) {
  for (const std::uint64_t found_at_ticks : {500U, 1500U}) {
    ClockSnapshot snapshot{.anchor_ticks = 1000, .lost_ns = kSecond, .state = ClockState::kSync};
    apply_margin({.known = true, .ticks = found_at_ticks, .tai = {}, .suspected = true}, snapshot);
    EXPECT_EQ(snapshot.state, ClockState::kLost);
  }
}

TEST_F(ClockEnsembleTest, WhoIsOffWidensLeavesOwnershipAndComesBack) {
  run(kSecond);
  for (NodeId id = 1; id <= 3; ++id) {
    EXPECT_TRUE(node(id).ensemble->may_take_ownership());
    EXPECT_EQ(published(id).state, ClockState::kSync);
  }
  node(2).off_ns = kMillisecond;
  for (int look = 0; look < 100; ++look) {
    run(10 * kMillisecond);
    ASSERT_TRUE(published(2).tai.contains(now_ns_));
  }
  EXPECT_FALSE(node(2).ensemble->may_take_ownership());
  EXPECT_EQ(node(2).ensemble->adjustment().stage(), gossip::Stage::kOutside);
  EXPECT_EQ(published(2).state, ClockState::kSuspect);
  EXPECT_TRUE(node(1).owns && node(3).owns);
  PeerFinding finding;
  ASSERT_TRUE(node(1).ensemble->next_finding(finding));
  EXPECT_EQ(finding.id, 2U);
  EXPECT_TRUE(finding.off);
  node(2).off_ns = 0;
  run(5 * kSecond);
  EXPECT_TRUE(node(2).ensemble->may_take_ownership());
  EXPECT_EQ(published(2).state, ClockState::kSync);
}

TEST_F(ClockEnsembleTest, PeersTellOfAnOffsetThatOnlyTheNodeItselfCanFind) {
  run(kSecond);
  node(2).off_ns = 2 * kWay;
  run(2 * kSecond);
  ASSERT_EQ(node(2).ensemble->adjustment().stage(), gossip::Stage::kOutside);
  PeerFinding finding;
  ASSERT_TRUE(node(1).ensemble->next_finding(finding));
  EXPECT_EQ(finding.id, 2U);
  EXPECT_TRUE(finding.off && finding.admitted);
  EXPECT_FALSE(node(1).ensemble->next_finding(finding));
}

// A bound that was widened by more than a clock may be off leaves the node without a clock, and so
// without peers: nobody is left who could say that it is right again.
TEST_F(ClockEnsembleTest, AGuardEndsThoughNobodyIsHeardAnyMore) {
  run(kSecond);
  node(2).off_ns = 2 * kSecond;
  run(kSecond);
  EXPECT_EQ(published(2).state, ClockState::kSuspect);  // it goes by the others' time
  EXPECT_TRUE(published(2).tai.contains(now_ns_));
  EXPECT_FALSE(node(2).ensemble->may_take_ownership());
  node(2).off_ns = 0;
  node(2).ensemble->set_peers({});
  run(5 * kSecond);
  EXPECT_EQ(published(2).state, ClockState::kLost);  // silence proves nothing
  run(12 * kSecond);
  EXPECT_EQ(published(2).state, ClockState::kSync);
  EXPECT_TRUE(node(2).ensemble->may_take_ownership());
}

TEST_F(ClockEnsembleTest, AClockThatWasFoundWrongHasNoVote) {
  node(3).off_ns = 600 * kMillisecond;
  run(2 * kSecond);
  ASSERT_FALSE(node(3).ensemble->may_take_ownership());
  node(2).is_up = false;
  for (const bool has_left : {false, true}) {
    for (const NodeId id : {NodeId{1}, NodeId{3}}) {
      if (has_left) node(id).ensemble->set_peers(PeerList({{1, 0, 1}, {3, 0, 1}}));
    }
    run(12 * kSecond);
    EXPECT_EQ(published(1).state, ClockState::kSync) << has_left;
    EXPECT_LT(published(1).tai.half_width(), kMillisecond) << has_left;
    EXPECT_FALSE(node(3).ensemble->may_take_ownership()) << has_left;
  }
  node(3).off_ns = 0;
  run(5 * kSecond);
  EXPECT_TRUE(node(3).ensemble->may_take_ownership());
}

TEST_F(ClockEnsembleTest, TheLastAgreedTimeDecidesBetweenTwoSurvivors) {
  run(kSecond);
  node(2).is_up = false;
  run(20 * kSecond);  // its statement has expired
  node(3).off_ns = 5 * kSecond;
  run(2 * kSecond);
  EXPECT_EQ(published(1).state, ClockState::kSync);
  EXPECT_TRUE(node(1).ensemble->may_take_ownership());
  EXPECT_FALSE(node(3).ensemble->may_take_ownership());
  EXPECT_TRUE(published(3).tai.contains(now_ns_));
}

TEST_F(ClockEnsembleTest, TheLastAgreedTimeOutvotesNobodyAfterACommonStep) {
  run(kSecond);
  node(2).is_up = false;
  run(12 * kSecond);
  node(1).off_ns = node(3).off_ns = 5 * kSecond;
  run(6 * kSecond);
  node(3).off_ns = 0;
  run(2 * kSecond);
  EXPECT_TRUE(node(1).ensemble->may_take_ownership());
}

TEST_F(ClockEnsembleTest, IfNobodyCanTellWhoIsWrongANodeAlertsAndServes) {
  node(2).is_up = false;
  for (const NodeId id : {NodeId{1}, NodeId{3}})
    node(id).ensemble->set_peers(PeerList({{1, 0, 1}, {3, 0, 1}}));
  node(3).off_ns = 100 * kMillisecond;
  run(kSecond);
  EXPECT_TRUE(published(3).tai.contains(now_ns_));
  node(3).off_ns = 5 * kSecond;
  run(2 * kSecond);
  EXPECT_EQ(published(1).state, ClockState::kSuspect);
  EXPECT_TRUE(published(1).tai.contains(now_ns_));
  EXPECT_TRUE(node(1).ensemble->may_take_ownership());
}

class FiveClocksTest : public ClockEnsembleTest {
 protected:
  FiveClocksTest() : ClockEnsembleTest(5) {}
};

TEST_F(FiveClocksTest, TwoThatGoWrongAtOnceDoNotStopTheOtherThree) {
  run(kSecond);
  node(4).off_ns = 3 * kSecond;
  node(5).off_ns = -7 * kSecond;
  run(4 * kSecond);
  for (NodeId id = 1; id <= 5; ++id) {
    EXPECT_EQ(published(id).state, id <= 3 ? ClockState::kSync : ClockState::kSuspect) << id;
    EXPECT_EQ(node(id).ensemble->may_take_ownership(), id <= 3) << id;
    EXPECT_TRUE(published(id).tai.contains(now_ns_)) << id;
  }
}

}  // namespace clock_ensemble_test
}  // namespace driftlock
