// One owner for each slot where what is asked of the coordinator is applied late, where threads
// stand still, where two machines have one node id, and where the coordinator is put back.
#include <gtest/gtest.h>

#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_owner_test {

// Two nodes whose requests reach the coordinator when the test says so.
class LateSwap : public ::testing::Test {
 protected:
  struct Node {
    std::unique_ptr<Member> member;
    std::deque<CoordinatorRequest> requests;
  };
  static constexpr std::uint16_t kSlot = 5;

  LateSwap() {
    options_.ownership_ns = 100 * kMillisecond;
    options_.renew_ns = 33 * kMillisecond;
    options_.grace_ns = 2 * kSecond;
    options_.term_default_ns = 200 * kMillisecond;
    options_.rebalance = false;
    for (NodeId id = 1; id <= 2; ++id) {
      Incarnation self;
      self.record.id = id;
      self.record.incarnation = 1;
      self.identity = {id, id};
      node(id).member = std::make_unique<Member>(
          options_, self, [this] { return now(); }, [this] { return now().estimate_ns; });
    }
  }
  Node& node(NodeId id) { return nodes_[id - 1U]; }
  Member& member(NodeId id) { return *node(id).member; }
  [[nodiscard]] ClockReading now() const {
    ClockReading reading;
    reading.tai = Interval::around(now_ns_, 10 * kMicrosecond);
    reading.state = ClockState::kSync;
    reading.estimate_ns = now_ns_;
    return reading;
  }
  void step(NodeId id) {
    member(id).step(now_ns_ + 200 * kMillisecond);
    CoordinatorRequest request;
    while (member(id).next_request(request)) node(id).requests.push_back(request);
  }
  void answer_all(NodeId id) {
    for (const CoordinatorRequest& request : std::exchange(node(id).requests, {})) {
      member(id).answered(store_.apply(request));
    }
  }
  void exchange_messages() {
    PeerMessage message;
    for (int i = 0; i < 4; ++i) {
      while (member(1).next_message(message)) member(2).received(message);
      while (member(2).next_message(message)) member(1).received(message);
    }
  }
  // Node 2 stands still unless it takes part.
  void run(Nanoseconds span_ns, bool both = true) {
    for (const Nanoseconds end = now_ns_ + span_ns; now_ns_ < end; now_ns_ += kMillisecond) {
      step(1);
      answer_all(1);
      if (both) {
        step(2);
        answer_all(2);
        exchange_messages();
      }
    }
  }
  [[nodiscard]] bool serves(NodeId id) {
    const MoveOrder* moving = member(id).moving();
    const bool still = moving != nullptr && std::find(moving->slots.begin(), moving->slots.end(),
                                                      kSlot) != moving->slots.end();
    return !still && member(id).map().slots[kSlot].owner.node == id &&
           now().tai.latest < member(id).serve_until();
  }
  // Node 1 gives the slot to node 2. The swap is on its way, and nobody knows how it ends.
  CoordinatorRequest begin_move() {
    run(3 * kSecond);
    member(1).giver().want_move(kSlot, {2, 0});
    run(3 * kMillisecond, false);  // a renewal comes first
    MoveOrder order;
    EXPECT_TRUE(member(1).giver().next_move(order));
    EXPECT_TRUE(member(1).giver().freeze(order.id));
    member(1).giver().transferred(order.id, HandOver::kByReclaim);
    now_ns_ += kMillisecond;
    step(1);
    CoordinatorRequest swap = node(1).requests.back();
    EXPECT_EQ(swap.puts.size(), 2U) << "the map, and when it was written";
    node(1).requests.pop_back();
    answer_all(1);
    return swap;
  }
  void lose_answer(const CoordinatorRequest& request) {
    CoordinatorAnswer lost;
    lost.id = request.id;
    lost.trouble = "no answer in time";
    member(1).answered(lost);
  }

  Nanoseconds now_ns_ = 1'700'000'000 * kSecond;
  MemberOptions options_;
  MemoryStore store_;
  std::array<Node, 2> nodes_;
};

// A draining node's next swap is bound to its record as well, and is refused where that was renewed
// first. The swap before is not.
TEST_F(LateSwap, IsRememberedThoughTheNextOneIsRefused) {
  const CoordinatorRequest swap = begin_move();
  run(150 * kMillisecond, false);
  member(1).giver().drain(true);
  lose_answer(swap);
  step(1);
  answer_all(1);
  EXPECT_FALSE(serves(1) && store_.apply(swap).succeeded);
  for (int i = 0; i < 300; ++i, now_ns_ += kMillisecond) {
    step(2);
    answer_all(2);
    ASSERT_FALSE(serves(1) && serves(2));
  }
}

TEST_F(LateSwap, CannotBeAppliedAnyMoreWhenTheSlotIsServedAgain) {
  const CoordinatorRequest swap = begin_move();
  run(150 * kMillisecond, false);  // its next owner has gone
  lose_answer(swap);
  EXPECT_FALSE(serves(1));
  run(50 * kMillisecond, false);
  EXPECT_TRUE(serves(1));
  EXPECT_FALSE(store_.apply(swap).succeeded);
}

TEST_F(LateSwap, TellsTheEndOfEveryLeaseThatIsPromisedUntilItIsKnown) {
  const CoordinatorRequest swap = begin_move();
  const Nanoseconds told_ns = member(1).horizon();
  for (int i = 0; i < 100; ++i, now_ns_ += kMillisecond) {
    step(1);
    std::erase_if(node(1).requests, [](const CoordinatorRequest& request) {
      return request.puts.size() == 1 && request.puts.front().key.ends_with("/map");
    });
    answer_all(1);
  }
  member(1).giver().drain(true);
  lose_answer(swap);
  step(1);
  answer_all(1);
  now_ns_ += kMillisecond;
  step(1);
  if (member(1).map().slots[kSlot].owner.node == 1 && store_.apply(swap).succeeded) {
    EXPECT_LE(member(1).horizon(), told_ns);
  }
}

// Node 1 is cut off from the coordinator and lives by what node 2 promises. Its thread stands still
// while the last promise is on its way.
class LatePromise : public LateSwap {
 protected:
  PeerMessage promise_after_the_lease();
};

PeerMessage LatePromise::promise_after_the_lease() {
  run(3 * kSecond);
  const auto step_cut_off = [this] {
    step(1);
    node(1).requests.clear();
  };
  for (int i = 0; i < 150; ++i, now_ns_ += kMillisecond) {
    step_cut_off();
    step(2);
    answer_all(2);
    exchange_messages();
  }
  EXPECT_TRUE(serves(1));
  const Nanoseconds end_ns = member(1).serve_until();
  PeerMessage asked;
  for (; now_ns_ < end_ns - 2 * kMillisecond; now_ns_ += kMillisecond) {
    step_cut_off();
    PeerMessage message;
    while (member(1).next_message(message)) asked = message;
    step(2);
    answer_all(2);
    while (member(2).next_message(message)) {
    }
  }
  now_ns_ = end_ns - kMicrosecond;
  member(2).received(asked);
  PeerMessage promise;
  EXPECT_TRUE(member(2).next_message(promise));
  EXPECT_EQ(promise.op, PeerOp::kPromise);
  now_ns_ = end_ns + kMillisecond;
  EXPECT_FALSE(serves(1));
  return promise;
}

// The newer map may be that of a take-over.
TEST_F(LatePromise, ExtendsNothingIfItsNodeKnowsANewerMap) {
  PeerMessage promise = promise_after_the_lease();
  ++promise.map_version;
  member(1).received(promise);
  EXPECT_FALSE(serves(1));
}

TEST_F(LatePromise, RestoresTheLeaseUnderTheSameMap) {
  member(1).received(promise_after_the_lease());
  EXPECT_TRUE(serves(1));
  EXPECT_EQ(member(1).counters().lapses, 1U);
}

bool is_shared(ClusterWorld& world, std::initializer_list<std::size_t> nodes) {
  std::uint32_t total = 0;
  for (const std::size_t node : nodes) {
    if (world.member(node).phase() != MemberPhase::kMember) return false;
    if (world.served(node) < kSlotCount / nodes.size()) return false;
    total += world.served(node);
  }
  return total == kSlotCount;
}

class OneId : public ::testing::Test {
 protected:
  OneId() : world_(4) {
    world_.node(3).running = false;
    EXPECT_TRUE(world_.run(30 * kSecond, [&] { return is_shared(world_, {0, 1, 2}); }));
    world_.run(3 * kSecond);
  }
  ClusterWorld world_;
};

TEST_F(OneId, WhoComesSecondEndsItsServiceAndSaysWhy) {
  world_.start_as_copy(3, 3);
  ASSERT_TRUE(
      world_.run(2 * kSecond, [&] { return world_.member(3).phase() == MemberPhase::kOusted; }));
  EXPECT_NE(world_.member(3).trouble().find("machine 2"), std::string::npos);
  EXPECT_NE(world_.member(3).trouble().find("cluster.node_id"), std::string::npos);
  EXPECT_EQ(world_.member(3).in_service().name, "machine 2");
  EXPECT_TRUE(is_shared(world_, {0, 1, 2}));
}

TEST_F(OneId, WhoHungForLongEndsWhenItFindsItselfReplaced) {
  world_.node(2).running = false;
  world_.start_as_copy(3, 3);
  ASSERT_TRUE(world_.run(20 * kSecond, [&] { return is_shared(world_, {0, 1, 3}); }));
  world_.node(2).running = true;
  ASSERT_TRUE(
      world_.run(2 * kSecond, [&] { return world_.member(2).phase() == MemberPhase::kOusted; }));
  EXPECT_NE(world_.member(2).trouble().find("machine 3"), std::string::npos);
  EXPECT_TRUE(is_shared(world_, {0, 1, 3}));
}

// The state directory was copied as well, so that the copy counts on from there.
TEST_F(OneId, WhoIsCutOffFromTheCoordinatorIsNotReplacedWhileItServes) {
  world_.node(2).reaches_store = false;
  world_.node(3).incarnation = world_.node(2).incarnation;
  world_.start_as_copy(3, 3);
  world_.run(10 * kSecond, [] { return ::testing::Test::HasFatalFailure(); });
  EXPECT_TRUE(is_shared(world_, {0, 1, 3}));
}

// In its own state directory the incarnation before has certainly ended.
TEST_F(OneId, ARestartInPlaceWaitsForNoLease) {
  world_.start(2);
  EXPECT_TRUE(world_.run(50 * kMillisecond,
                         [&] { return world_.member(2).phase() == MemberPhase::kMember; }));
}

// ClusterWorld looks at every step whether epochs rise, and with them tokens.
class PutBack : public ::testing::TestWithParam<bool> {};

TEST_P(PutBack, EpochsRiseAndAllComeBackByThemselves) {
  const bool emptied = GetParam();
  ClusterWorld world(3);
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return is_shared(world, {0, 1, 2}); }));
  const MemoryStore saved = emptied ? MemoryStore{} : world.save_store();
  for (const std::size_t node : {0, 1, 2}) {
    world.member(node).giver().drain(true);
    world.run(kSecond);
    world.member(node).giver().drain(false);
    world.run(3 * kSecond);
  }
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return is_shared(world, {0, 1, 2}); }));
  const std::uint32_t before = world.member(0).map().highest_epoch();
  world.put_back_store(saved);
  world.run(kSecond);
  EXPECT_EQ(world.member(1).phase(), MemberPhase::kPutBack);
  EXPECT_NE(world.member(1).trouble().find("put back"), std::string::npos);
  ASSERT_TRUE(world.run(30 * kSecond, [&] { return is_shared(world, {0, 1, 2}); }));
  for (const SlotEntry& slot : world.member(0).map().slots) EXPECT_GT(slot.epoch, before);
}

// A node that was restarted knows it by what it has on disk.
TEST_P(PutBack, EpochsRiseForANodeThatStartsAfterwards) {
  const bool emptied = GetParam();
  ClusterWorld world(2);
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return is_shared(world, {0, 1}); }));
  const MemoryStore saved = emptied ? MemoryStore{} : world.save_store();
  world.start(1);
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return is_shared(world, {0, 1}); }));
  const std::uint32_t before = world.member(0).map().highest_epoch();
  for (const std::size_t node : {0, 1}) world.node(node).running = false;
  world.put_back_store(saved);
  world.run(10 * kSecond);
  world.start(0);
  ASSERT_TRUE(world.run(30 * kSecond, [&] { return is_shared(world, {0}); }));
  for (const SlotEntry& slot : world.member(0).map().slots) EXPECT_GT(slot.epoch, before);
}

INSTANTIATE_TEST_SUITE_P(EmptiedOrRestored, PutBack, ::testing::Bool());

// Nodes die, hang, are drained and restarted before and after. The coordinator is away for as long
// as leases may run.
class PutBackStorm : public ::testing::TestWithParam<int> {};

TEST_P(PutBackStorm, EpochsRise) {
  const auto seed = static_cast<std::uint64_t>(GetParam());
  const std::size_t nodes = 2 + seed % 3;
  ClusterWorld world(nodes, seed);
  std::mt19937_64 random(seed);
  const auto all_members = [&] {
    for (std::size_t i = 0; i < nodes; ++i) {
      if (world.member(i).phase() != MemberPhase::kMember) return false;
    }
    return world.served_by_all() == kSlotCount;
  };
  MemoryStore saved;
  for (int round = 0; round < 24 && !::testing::Test::HasFatalFailure(); ++round) {
    const std::size_t at = random() % nodes;
    switch (random() % 6) {
      case 0:
        world.node(at).running = !world.node(at).running;
        break;
      case 1:
        world.start(at);
        break;
      case 2:
        world.member(at).giver().drain(random() % 2 == 0);
        break;
      case 3:
        saved = world.save_store();
        break;
      case 4:
        world.node(at).reaches_store = !world.node(at).reaches_store;
        break;
      default:
        for (std::size_t i = 0; i < nodes; ++i) {
          world.node(i).running = world.node(i).reaches_store = true;
        }
        world.run(5 * kSecond);
        world.store_up = false;
        world.run(world.options.grace_ns + kSecond);
        world.put_back_store(random() % 3 == 0 ? MemoryStore{} : saved);
        world.store_up = true;
        if (random() % 2 == 0) world.start(at);
        ASSERT_TRUE(world.run(30 * kSecond, all_members)) << "round " << round;
        break;
    }
    world.run(static_cast<Nanoseconds>(random() % 2000) * kMillisecond);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, PutBackStorm, ::testing::Range(1, 13));

// What a node of 80076e9 has written: no identity.
class EarlierVersion : public LateSwap {
 protected:
  EarlierVersion() {
    NodeRecord record;
    record.id = 1;
    record.incarnation = 7;
    record.lease_end_tai_ns = now_ns_ + 50 * kMillisecond;
    SlotMap map;
    map.version = 3;
    for (SlotEntry& slot : map.slots) slot = {{1, 0}, 9, kLongAgo, false};
    CoordinatorRequest request;
    request.puts = {{options_.prefix + "nodes/1", encode(record), 0},
                    {options_.prefix + "map", encode(map), 0}};
    store_.apply(request);
  }
};

TEST_F(EarlierVersion, ANodeThatHasNoIdentityIsSucceeded) {
  run(40 * kMillisecond);
  EXPECT_EQ(member(1).phase(), MemberPhase::kJoining);
  run(200 * kMillisecond);
  ASSERT_EQ(member(1).phase(), MemberPhase::kMember);
  EXPECT_GT(member(1).self().incarnation, 7U);
  EXPECT_GT(member(1).map().slots[kSlot].epoch, 9U);
  EXPECT_TRUE(serves(1));
}

}  // namespace cluster_owner_test
}  // namespace driftlock::test
