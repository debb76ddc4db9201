// Handing holders over between two nodes: what arrives, whatever is lost on the way.
#include "src/cluster/hand_over.hpp"

#include <gtest/gtest.h>

#include <random>

#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_hand_over_test {

const SecretKey kKey{{9, 8, 7, 6}};

class HandOverTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.run(20 * kSecond, [&] { return world_.served(0) == 512; }));
    world_.run(kSecond);
    for (std::uint16_t slot = 0; slot < kSlotCount && order_.slots.size() < 100; ++slot) {
      if (giver().map().slots[slot].owner.node == 1) order_.slots.push_back(slot);
    }
    order_.id = 77;
    order_.from = {1, 0};
    order_.to = {2, 0};
  }

  Member& giver() { return world_.member(0); }
  Member& taker() { return world_.member(1); }
  [[nodiscard]] ClockReading now() const {
    ClockReading reading;
    reading.tai = Interval::around(world_.now_ns + spent_ns_, kMicrosecond);
    reading.state = ClockState::kSync;
    reading.estimate_ns = reading.tai.middle();
    return reading;
  }

  static std::vector<HandedClaim> holders(std::size_t count) {
    std::vector<HandedClaim> claims(count);
    for (std::size_t i = 0; i < count; ++i) {
      claims[i].client_id = 5;
      claims[i].token = i + 1;
      claims[i].permits = claims[i].permits_max = 65535;
      claims[i].key_length = 8;
      wire::store(claims[i].key.data(), i);
    }
    return claims;
  }

  // As it goes over the wire, unless it is lost.
  std::optional<TableMessage> carry(const TableMessage& message, double loss) {
    if (std::uniform_real_distribution<double>(0, 1)(random_) < loss) return std::nullopt;
    const auto bytes = write(message, now());
    EXPECT_FALSE(read_table_message(bytes, message.from));
    auto arrived = read_table_message(bytes, message.to);
    EXPECT_TRUE(arrived);
    return arrived;
  }

  // Until the sender knows how it ended.
  HandOver run(std::size_t count, double loss, const SlotSet& lacking = {}) {
    sender_.begin(order_, giver(), now());
    for (; spent_ns_ < kSecond; spent_ns_ += 100 * kMicrosecond) {
      if (const auto ready = sender_.take_ready(now())) {
        EXPECT_EQ(*ready, 77U);
        sender_.give(holders(count), now());
      }
      TableMessage message;
      while (sender_.next(message, now())) {
        if (const auto arrived = carry(message, loss)) {
          receiver_.received(*arrived, taker(), now());
        }
      }
      if (receiver_.has_work()) {
        const auto& more = receiver_.to_take();
        taken_.insert(taken_.end(), more.begin(), more.end());
        const auto answer = receiver_.answer(lacking, taker());
        if (answer && carry(*answer, loss)) sender_.received(*answer, now());
      }
      if (const auto end = sender_.take_end(now())) return end->second;
    }
    ADD_FAILURE() << "no end";
    return HandOver::kFailed;
  }

  ClusterWorld world_{2};
  MoveOrder order_;
  HolderSender sender_;
  HolderReceiver receiver_;
  std::vector<HandedClaim> taken_;
  std::mt19937_64 random_{1};
  Nanoseconds spent_ns_ = 0;
};

TEST_F(HandOverTest, EveryHolderArrivesOnceThoughDatagramsAreLost) {
  EXPECT_EQ(run(5000, 0.1), HandOver::kWithLocks);
  ASSERT_EQ(taken_.size(), 5000U);
  for (std::size_t i = 0; i < taken_.size(); ++i) ASSERT_EQ(taken_[i].token, i + 1);
}

TEST_F(HandOverTest, WithoutHoldersTheOtherStillLearnsThatThereAreNone) {
  EXPECT_EQ(run(0, 0), HandOver::kWithLocks);
  EXPECT_TRUE(taken_.empty());
}

TEST_F(HandOverTest, WhoSaysNothingLeavesItToTheHolders) {
  EXPECT_EQ(run(50, 1), HandOver::kByReclaim);
}

TEST_F(HandOverTest, AHolderThatDoesNotFitHoldsUpOnlyItsSlot) {
  SlotSet lacking;
  lacking.set(order_.slots[3]);
  EXPECT_EQ(run(50, 0, lacking), HandOver::kWithLocks);
  for (const std::uint16_t slot : order_.slots)
    EXPECT_EQ(taker().view().knows_holders(slot), !lacking[slot]) << slot;
}

// The map of the hand-over before may be on its way: what was taken in for it must not be
// forgotten.
TEST_F(HandOverTest, WhoDoesNotKnowTheMapYetTakesNothing) {
  TableMessage message;
  message.op = TableOp::kBegin;
  message.from = 1;
  message.to = 2;
  message.map_version = taker().map().version + 1;
  receiver_.received(message, taker(), now());
  EXPECT_FALSE(receiver_.has_work());
  message.map_version = taker().map().version;
  receiver_.received(message, taker(), now());
  EXPECT_TRUE(receiver_.has_work());
}

TEST_F(HandOverTest, AnEarlierOneThatComesAgainChangesNothing) {
  EXPECT_EQ(run(10, 0), HandOver::kWithLocks);
  TableMessage earlier;
  earlier.from = 1;
  earlier.to = 2;
  earlier.incarnation = giver().self().incarnation;
  earlier.map_version = giver().map().version;
  earlier.hand_over = order_.id - 1;
  receiver_.received(earlier, taker(), now());
  EXPECT_FALSE(receiver_.has_work());
}

// While another node's hand-over is under way.
// Node 2 gives slots to node 1 under the same incarnation and number, and node 1 acknowledges.
TEST_F(HandOverTest, AnAcknowledgementOfACrossingHandOverIsNoDatagramOfHolders) {
  HolderSender sender;
  HolderReceiver receiver;
  sender.begin(order_, giver(), now());
  TableMessage message;
  ASSERT_TRUE(sender.next(message, now()));
  receiver.received(message, taker(), now());
  ASSERT_EQ(receiver.answer({}, taker())->sequence, 1U);
  for (const TableOp op : {TableOp::kTaken, TableOp::kRefused}) {
    message.op = op;
    message.sequence = 1;
    receiver.received(message, taker(), now());
    EXPECT_FALSE(receiver.has_work());
  }
}

TEST_F(HandOverTest, OneAtATime) {
  EXPECT_EQ(run(10, 0), HandOver::kWithLocks);
  TableMessage other;
  other.op = TableOp::kBegin;
  other.from = 3;
  other.to = 2;
  receiver_.received(other, taker(), now());
  EXPECT_FALSE(receiver_.has_work());
  spent_ns_ += kSecond;  // the first giver's way to the coordinator may be this slow
  receiver_.received(other, taker(), now());
  EXPECT_FALSE(receiver_.has_work());
  spent_ns_ += 3 * kSecond;  // nothing came of it
  receiver_.received(other, taker(), now());
  EXPECT_TRUE(receiver_.must_forget());
}

TEST_F(HandOverTest, ASecondGiverKeepsServingWhileTheReceiverIsBusy) {
  EXPECT_EQ(run(10, 0), HandOver::kWithLocks);
  HolderSender second;
  second.begin(order_, giver(), now());
  for (; spent_ns_ < 2 * kSecond; spent_ns_ += 10 * kMillisecond) {
    TableMessage asking;
    ASSERT_TRUE(second.next(asking, now()));
    asking.from = 3;
    second.received(receiver_.put_off(asking, taker(), now()).value(), now());
    ASSERT_FALSE(second.take_ready(now()));
  }
  spent_ns_ += kSecond;  // the receiver falls silent
  EXPECT_TRUE(second.take_ready(now()));
}

}  // namespace cluster_hand_over_test
}  // namespace driftlock::test
