// What a member has asked for and may still be applied, and how far a hand-over has come.
#include <gtest/gtest.h>

#include "src/cluster/member/move_stage.hpp"
#include "src/cluster/member/pending_requests.hpp"
#include "src/cluster/records/identity.hpp"

namespace driftlock::cluster {
namespace cluster_requests_test {

constexpr MoveEvent kEvents[] = {MoveEvent::kOffer, MoveEvent::kStop,   MoveEvent::kGive,
                                 MoveEvent::kAsk,   MoveEvent::kGiveUp, MoveEvent::kNewerMap};

TEST(MoveStage, GoesFromTheChoiceToTheSwap) {
  MoveStage stage = MoveStage::kChosen;
  for (const MoveEvent event :
       {MoveEvent::kOffer, MoveEvent::kStop, MoveEvent::kGive, MoveEvent::kAsk}) {
    const std::optional<MoveStage> next = after(stage, event);
    ASSERT_TRUE(next);
    stage = *next;
  }
  EXPECT_EQ(stage, MoveStage::kAsked);
}

// A swap that was asked for may be applied until the map is newer.
TEST(MoveStage, OnlyANewerMapLetsSlotsBeServedThatWereAskedAway) {
  for (const MoveStage stage : {MoveStage::kAsked, MoveStage::kCalledOff}) {
    ASSERT_TRUE(after(stage, MoveEvent::kNewerMap));
    for (const MoveEvent event : kEvents) {
      const std::optional<MoveStage> next = after(stage, event);
      if (event == MoveEvent::kNewerMap || !next) continue;
      EXPECT_TRUE(*next == MoveStage::kAsked || *next == MoveStage::kCalledOff);
    }
  }
}

TEST(MoveStage, EveryStageCanBeGivenUp) {
  for (const MoveStage stage : {MoveStage::kChosen, MoveStage::kOffered, MoveStage::kStopped,
                                MoveStage::kGiven, MoveStage::kAsked, MoveStage::kCalledOff}) {
    EXPECT_TRUE(after(stage, MoveEvent::kGiveUp));
  }
}

class OpenRequestsTest : public ::testing::Test {
 protected:
  // Asked for, bound to these revisions of the map and of the own record.
  CoordinatorAnswer ask(Purpose purpose, std::int64_t map, std::int64_t record, NodeId gone = 0) {
    CoordinatorRequest request;
    request.id = ++last_id_;
    request.expected = {{"map", map}};
    if (record != 0) request.expected.push_back({"record", record});
    PendingRequest& open = open_.begin(request.id);
    open.purpose = purpose;
    open.gone = gone;
    open_.sent(request);
    CoordinatorAnswer answer;
    answer.id = request.id;
    return answer;
  }
  void learn(std::int64_t map, std::int64_t record) {
    open_.settle([&](const std::string& key) { return key == "map" ? map : record; });
  }

  PendingRequests open_;
  std::uint64_t last_id_ = 0;
};

TEST_F(OpenRequestsTest, WhatWasNotAnsweredIsOpenUntilItCannotBeAppliedAnyMore) {
  CoordinatorAnswer answer = ask(Purpose::kMove, 5, 0);
  EXPECT_TRUE(open_.waits_for(Purpose::kMove));
  ASSERT_TRUE(open_.answered(answer));
  EXPECT_FALSE(open_.waits_for_a_map());
  learn(5, 9);
  EXPECT_TRUE(open_.may_change_map());
  learn(6, 9);
  EXPECT_FALSE(open_.may_change_map());
}

TEST_F(OpenRequestsTest, ARefusalSaysNothingOfWhatWasBoundToLess) {
  const CoordinatorAnswer first = ask(Purpose::kMove, 5, 0);
  ASSERT_TRUE(open_.answered(first));
  CoordinatorAnswer second = ask(Purpose::kMove, 5, 7);
  second.reached = true;
  ASSERT_TRUE(open_.answered(second));
  learn(5, 8);
  EXPECT_TRUE(open_.may_change_map());
}

TEST_F(OpenRequestsTest, ATakeOverIsOpenAgainstItsNodeAndIsKeptOnce) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(open_.answered(ask(Purpose::kTakeOver, 5, 0, 3)));
  EXPECT_EQ(open_.lost(), 1U);
  EXPECT_TRUE(open_.may_take_from(3));
  EXPECT_FALSE(open_.may_take_from(4));
}

TEST_F(OpenRequestsTest, ACoordinatorThatKnowsLessThanItHadToldWasPutBack) {
  PendingRequest asked;
  asked.revision = 40;
  asked.known = {{"map", 30}, {"record", 35}};
  CoordinatorAnswer answer;
  answer.revision = 40;
  EXPECT_FALSE(has_gone_back(asked, answer));
  answer.read_names = {"map"};
  EXPECT_TRUE(has_gone_back(asked, answer));  // there is none any more
  answer.read = {{"map", "", 30}};
  EXPECT_FALSE(has_gone_back(asked, answer));
  answer.read = {{"map", "", 29}};
  EXPECT_TRUE(has_gone_back(asked, answer));
  answer.read = {{"map", "", 30}, {"record", "", 34}};
  EXPECT_TRUE(has_gone_back(asked, answer));
  answer.read = {{"map", "", 30}};  // whose record is gone has left
  EXPECT_FALSE(has_gone_back(asked, answer));
  answer.revision = 39;
  EXPECT_TRUE(has_gone_back(asked, answer));
}

TEST(Identity, SurvivesItsCoding) {
  const Identity identity{5, 6};
  const Result<Identity> again = decode_identity(encode(identity));
  ASSERT_TRUE(again.ok());
  EXPECT_EQ(again.value(), identity);
  EXPECT_FALSE(decode_identity("").ok());
  EXPECT_FALSE(decode_identity(encode(identity) + "x").ok());
}

}  // namespace cluster_requests_test
}  // namespace driftlock::cluster
