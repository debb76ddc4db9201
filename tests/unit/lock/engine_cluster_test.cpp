// An engine that is one of a cluster's: it serves the slots that are its own, for as long as they
// are.
#include <gtest/gtest.h>

#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_cluster_test {

class ClusterEngine : public EngineFixture {
 protected:
  ClusterEngine() {
    EngineOptions options = small_options();
    options.clustered = options.has_peers = true;
    restart(options);
    duties_.version = 1;
    for (SlotDuty& slot : duties_.slots) slot = {DutyState::kServed, false, 7, kLongAgo, 0};
    duties_.slots.back().leases_until_tai_ns = 0;  // the engine reads only one of equal duties
    duties_.map_bytes.assign(2500, 0xAB);
    node_->set_duties(&duties_);
    node_->set_serve_until(now_ns_ + 3600 * kSecond);
  }
  static LockKey name(const std::string& key) {
    return {0, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}};
  }
  SlotDuty& duty(const std::string& key) { return duties_.slots[slot_of(name(key))]; }
  void drop() {
    for (std::uint32_t at = 0; at < node_->locks().locks_max();) {
      at = node_->drop_foreign(at, 4, reading());
    }
  }

  // Lock `a`, exclusively, by the client of these tests.
  static HandedClaim held_elsewhere() {
    HandedClaim claim;
    claim.client_id = 1;
    claim.token = (std::uint64_t{7} << 40) + 5;
    claim.permits = claim.permits_max = kRwPermits;
    claim.key_length = 1;
    claim.key[0] = 'a';
    return claim;
  }

  Duties duties_;
};

TEST_F(ClusterEngine, TokensHaveTheSlotsEpoch) {
  Client client = open();
  EXPECT_EQ(acquire(client, "a").token >> 40, 7U);
  duty("b").epoch = 9;
  const Reply reply = acquire(client, "b");
  EXPECT_EQ(reply.token >> 40, 9U);
  EXPECT_EQ(reply.map_version, 1U);
}

TEST_F(ClusterEngine, ADoubleHoldsEveryTokenExactly) {
  Client client = open();
  std::uint64_t before = 0;
  for (const std::uint32_t epoch : {8'191U, 8'192U, 16'383U, 16'384U, 29'000U, 0x7FFF00U}) {
    for (int i = 0; i < 3; ++i) {
      const std::string key = std::to_string(epoch) + "." + std::to_string(i);
      duty(key).epoch = epoch;
      const std::uint64_t token = acquire(client, key).token;
      EXPECT_EQ(token >> 40, epoch);
      EXPECT_EQ(static_cast<std::uint64_t>(static_cast<double>(token)), token);
      EXPECT_GT(token, before);
      before = token;
      release(client, key, token);
    }
  }
}

// The client has no session here yet, and may have only one: that must be the one that it opens.
TEST_F(ClusterEngine, WhatIsTakenInIsNoSessionOfItsClients) {
  EngineOptions options = small_options();
  options.clustered = options.has_peers = true;
  options.sessions_per_client_max = 1;
  options.namespaces = {{.id = 0, .locks_max = 1}};
  restart(options);
  node_->set_serve_until(now_ns_ + 3600 * kSecond);
  duty("a") = {DutyState::kServed, true, 8, now_ns_ + 5 * kSecond, 0};
  const HandedClaim claim = held_elsewhere();
  ASSERT_TRUE(node_->take_in(claim));
  HandedClaim second = claim;
  second.key[0] = 'b';
  ASSERT_TRUE(node_->take_in(second)) << "a promise goes before a limit";
  node_->set_duties(&duties_);
  Client client = open();
  EXPECT_EQ(query(client, "a").token, claim.token);
  pass(6 * kSecond);
  EXPECT_EQ(node_->gauges().holders.read(), 0U);
  client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

TEST_F(ClusterEngine, TheHoldOfAnUnknownClientIsTakenInAndLastsItsLease) {
  duty("a") = {DutyState::kServed, true, 8, now_ns_ + 5 * kSecond, 0};
  HandedClaim claim = held_elsewhere();
  claim.client_id = 999;
  ASSERT_TRUE(node_->take_in(claim));
  node_->set_duties(&duties_);
  Client client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kBusy);
  pass(6 * kSecond);
  client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

TEST_F(ClusterEngine, AForeignSlotIsAnsweredWithItsOwner) {
  Client client = open();
  duty("a") = {DutyState::kForeign, false, 8, kLongAgo, wire::endpoint_word(0x0A000007, 4780)};
  const Reply reply = acquire(client, "a", kSecond);
  EXPECT_EQ(reply.status, Status::kWrongOwner);
  EXPECT_EQ(reply.token, wire::endpoint_word(0x0A000007, 4780));
  EXPECT_EQ(reply.ticket, 8U);
  EXPECT_EQ(query(client, "a").status, Status::kWrongOwner);
  EXPECT_EQ(release(client, "a", 1).status, Status::kWrongOwner);
  EXPECT_EQ(acquire(client, "b").status, Status::kOk);
}

TEST_F(ClusterEngine, NothingIsServedOrExtendedPastItsOwnLease) {
  Client client = open();
  node_->set_serve_until(now_ns_ + kHalfWidth);  // `latest` has reached it
  EXPECT_EQ(acquire(client, "a").status, Status::kWrongOwner);
  EXPECT_EQ(renew(client).status, Status::kWrongOwner);
  node_->set_serve_until(now_ns_ + kSecond);
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

// Its lease would be over before it begins, and the next, and the next: the table would fill with
// them, and the client would be sent away when it matters.
TEST_F(ClusterEngine, NoSessionIsOpenedThatCouldNotBeKept) {
  wire::OpenRequest request;
  request.client_nonce[0] = 99;
  node_->set_serve_until(kLongAgo);
  EXPECT_EQ(open_raw(request).status, Status::kNotReady);
  node_->set_serve_until(now_ns_ + kSecond);
  node_->set_lease_horizon(now_ns_);
  EXPECT_EQ(open_raw(request).status, Status::kNotReady);
  // The horizon has fallen behind, as after a pause. Only a short term still fits.
  node_->set_lease_horizon(now_ns_ + 300 * kMillisecond);
  EXPECT_EQ(open_raw(request).status, Status::kNotReady);
  request.term_ns = 200 * kMillisecond;
  EXPECT_EQ(open_raw(request).status, Status::kCookie);
  request.term_ns = 60 * kSecond;
  EXPECT_EQ(open_raw(request).status, Status::kNotReady);
  node_->set_lease_horizon(now_ns_ + 5 * kSecond);
  EXPECT_EQ(open_raw(request).status, Status::kCookie);
}

TEST_F(ClusterEngine, AWaiterIsNotGrantedPastTheNodesOwnLease) {
  Client first = open();
  Client second = open();
  const Reply held = acquire(first, "a");
  EXPECT_EQ(acquire(second, "a", 10 * kSecond).status, Status::kQueued);
  EXPECT_EQ(release(first, "a", held.token).status, Status::kOk);
  Push push;
  ASSERT_TRUE(node_->next_push(push));
  EXPECT_EQ(push.reply.status, Status::kOk);
  EXPECT_EQ(acquire(first, "a", 10 * kSecond).status, Status::kQueued);
  node_->set_serve_until(kLongAgo);
  pass(6 * kSecond);  // the holder's lease is over, and so is the waiter's
  EXPECT_FALSE(node_->next_push(push) && push.reply.status == Status::kOk);
}

TEST_F(ClusterEngine, AfterAFailureHoldersReclaimAndOthersWait) {
  Client old = open();
  const Reply held = acquire(old, "a");
  drop();
  duty("a").epoch = 8;
  duty("a").leases_until_tai_ns = now_ns_ + kSecond;
  duty("b") = duty("a");
  // As another node would find it: nothing is known of the holder.
  duty("a").state = DutyState::kForeign;
  drop();
  duty("a").state = DutyState::kServed;
  Client again = open();
  EXPECT_EQ(acquire(again, "a").status, Status::kNotReady);
  EXPECT_EQ(reclaim(again, "a", held.token, held.ticket + 1).status, Status::kDenied);
  EXPECT_EQ(reclaim(again, "a", held.token, held.ticket).status, Status::kOk);
  EXPECT_EQ(query(again, "a").token, held.token);
  pass(2 * kSecond);
  EXPECT_EQ(acquire(again, "b").status, Status::kOk);
}

// It has had other owners meanwhile, who granted what it held. Found by driftlock-sim --nodes 5.
TEST_F(ClusterEngine, ASlotThatComesBackUnderAnotherEpochIsEmptiedFirst) {
  Client first = open();
  Client second = open();
  ASSERT_EQ(acquire(first, "a").status, Status::kOk);
  const Reply kept = acquire(first, "b", 0, Mode::kExclusive, 1);
  Duties next = duties_;
  next.slots[slot_of(name("a"))].epoch = 9;
  node_->set_duties(&next);
  EXPECT_EQ(acquire(second, "a").status, Status::kMoving);
  drop();
  EXPECT_EQ(acquire(second, "a").token >> 40, 9U);
  EXPECT_EQ(query(second, "b").token, kept.token);
}

TEST_F(ClusterEngine, AMovingSlotSendsItsWaitersAway) {
  Client first = open();
  Client second = open();
  const Reply held = acquire(first, "a");
  EXPECT_EQ(acquire(second, "a", 10 * kSecond).status, Status::kQueued);
  duty("a").state = DutyState::kMoving;
  EXPECT_EQ(acquire(first, "a", 0, Mode::kExclusive, 1).status, Status::kMoving);
  std::vector<HandedClaim> handed;
  for (std::uint32_t at = 0; at < node_->locks().locks_max();) {
    at = node_->hand_over(at, 4, reading(), [&](const HandedClaim& claim, std::uint32_t) {
      handed.push_back(claim);
    });
  }
  ASSERT_EQ(handed.size(), 1U);
  EXPECT_EQ(handed[0].token, held.token);
  Push push;
  ASSERT_TRUE(node_->next_push(push));
  EXPECT_EQ(push.reply.status, Status::kMoving);
}

// The end of one group, at a lock that has gone, completed another that had such a lock as well:
// nobody was told, and the rest of it stayed taken. Found by driftlock-sim --nodes 3 and 5.
TEST_F(ClusterEngine, AGroupIsNotCompleteWithALockThatHasGone) {
  Client holder = open();
  Client first = open();
  Client second = open();
  ASSERT_EQ(acquire(holder, "z").status, Status::kOk);
  EXPECT_EQ(acquire_group(first, {"y", "z"}, 30 * kSecond).reply.status, Status::kQueued);
  EXPECT_EQ(acquire_group(second, {"x", "y"}, 30 * kSecond).reply.status, Status::kQueued);
  duty("x").state = duty("z").state = DutyState::kForeign;
  drop();
  Push push;
  for (const Client& each : {first, second}) {
    ASSERT_TRUE(node_->next_push(push));
    EXPECT_EQ(push.reply.status, Status::kWrongOwner);
    EXPECT_EQ(std::uint32_t{push.reply.holders}, 0U) << each.session;
  }
  EXPECT_EQ(acquire(holder, "y").status, Status::kOk);
}

TEST_F(ClusterEngine, TheRestOfAGroupIsGivenBackByACancel) {
  Client client = open();
  const Request request = group_request(client, 2, 0, 0);
  ASSERT_EQ(send_group(client, request, {"x", "y"}).reply.status, Status::kOk);
  duty("x").state = DutyState::kForeign;
  drop();
  const Reply again = send_group(client, request, {"x", "y"}).reply;
  EXPECT_EQ(again.status, Status::kWrongOwner);
  EXPECT_EQ(std::uint32_t{again.holders}, 1U);
  EXPECT_EQ(cancel(client, 0, request.sequence, 1).status, Status::kOk);
  EXPECT_EQ(std::uint32_t{query(client, "y").holders}, 0U);
  EXPECT_EQ(send_group(client, request, {"x", "y"}).reply.status, Status::kCancelled);
}

TEST_F(ClusterEngine, ACancelWaitsUntilAGrantThatHasMovedIsDropped) {
  Client client = open();
  const Request request = acquire_request(client, "x");
  const std::uint64_t token = send(client, request).token;
  duty("x").state = DutyState::kForeign;
  EXPECT_EQ(cancel(client, 0, request.sequence, 1).status, Status::kMoving);
  drop();
  EXPECT_EQ(cancel(client, 0, request.sequence, 1).status, Status::kNotHeld);
  EXPECT_EQ(std::uint64_t{send(client, request).ticket}, token);
}

TEST_F(ClusterEngine, ACancelledGroupNamesTheTokensThatHaveMoved) {
  Client client = open();
  const Request request = group_request(client, 2, 0, 0);
  const auto granted = send_group(client, request, {"x", "y"});
  duty("x").state = DutyState::kForeign;
  drop();
  EXPECT_EQ(std::uint32_t{cancel(client, 0, request.sequence, 1).holders}, 1U);
  const auto last = send_group(client, request, {"x", "y"});
  EXPECT_EQ(last.reply.status, Status::kCancelled);
  EXPECT_EQ(std::uint64_t{last.grants.at(0).token}, std::uint64_t{granted.grants.at(0).token});
  EXPECT_EQ(std::uint64_t{last.grants.at(1).token}, 0U);
}

TEST_F(ClusterEngine, WhatIsTakenInIsHeldUntilItIsReclaimedOrItsLeasesAreOver) {
  const HandedClaim claim = held_elsewhere();
  duty("a").state = DutyState::kForeign;
  ASSERT_TRUE(node_->take_in(claim));
  Duties served = duties_;
  SlotDuty& slot = served.slots[slot_of(name("a"))];
  slot = {DutyState::kServed, true, 8, now_ns_ + kSecond, 0};
  node_->set_duties(&served);
  Client client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kBusy);
  EXPECT_EQ(acquire(client, "b").status, Status::kOk);  // nothing else waits
  pass(1500 * kMillisecond);
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

// The next owner cannot recall it, and would keep the lock for a client that does not know of it.
class MissedEarlyGrant : public ClusterEngine {
 protected:
  MissedEarlyGrant() {
    node_->set_grants_again(GrantsAgain::kSticky);
    for (int turn = 0; turn < 10 && early_ == 0; ++turn) {
      const std::uint64_t token = acquire(client_, "a").token;
      release_ = numbered(client_, Op::kRelease, "a", 0);
      wire::as<wire::ReleaseRequest>(release_).token = token;
      release_.flags = wire::kGrantAgain;
      early_ = send(client_, release_).token;
    }
  }
  void expect_recall() {
    ASSERT_NE(early_, 0U);
    const Reply recall = pushed();
    EXPECT_EQ(recall.op, Op::kRecall);
    EXPECT_EQ(std::uint64_t{recall.token}, early_);
  }

  Client client_ = open();
  Request release_;
  std::uint64_t early_ = 0;
};

TEST_F(MissedEarlyGrant, IsRecalledIfTheReleaseIsRepeated) {
  ASSERT_TRUE(nothing_pushed());
  EXPECT_EQ(send(client_, release_).status, Status::kOk);
  expect_recall();
}

TEST_F(MissedEarlyGrant, IsRecalledAtAHandOver) {
  duty("a").state = DutyState::kMoving;
  for (std::uint32_t at = 0; at < node_->locks().locks_max();)
    at = node_->hand_over(at, 4, reading(), [](const HandedClaim&, std::uint32_t) {});
  expect_recall();
}

// Found by driftlock-sim --nodes 3: its client lost the lock, and nobody could take it.
TEST_F(ClusterEngine, AHolderIsKnownByItsTokenOfBeforeAConversionItMayNotHaveHeardOf) {
  Client client = open();
  const Reply held = acquire(client, "a", 0, Mode::kShared);
  const Reply upgraded = convert(client, "a", held.token, Mode::kExclusive);
  ASSERT_GT(upgraded.token, held.token);
  std::vector<HandedClaim> handed;
  duty("a").state = DutyState::kMoving;
  for (std::uint32_t at = 0; at < node_->locks().locks_max();) {
    at = node_->hand_over(at, 4, reading(), [&](const HandedClaim& claim, std::uint32_t) {
      handed.push_back(claim);
    });
  }
  ASSERT_EQ(handed.size(), 1U);
  EXPECT_EQ(handed[0].former_token, held.token);
  // And back, as if to another node.
  duty("a").state = DutyState::kForeign;
  drop();
  ASSERT_TRUE(node_->take_in(handed[0]));
  Duties served = duties_;
  served.slots[slot_of(name("a"))] = {DutyState::kServed, true, 8, now_ns_ + 2 * kSecond, 0};
  node_->set_duties(&served);
  EXPECT_EQ(reclaim(client, "a", held.token, held.ticket, 0, Mode::kShared).status, Status::kOk);
  EXPECT_EQ(query(client, "a").token, held.token);
  EXPECT_EQ(release(client, "a", held.token).status, Status::kOk);
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

TEST_F(ClusterEngine, AHoldThatWasHandedOverIsNotExchangedForALeaseThatIsCutShort) {
  Client client = open();
  const Reply held = acquire(client, "a");
  duty("a").state = DutyState::kForeign;
  drop();
  HandedClaim claim = held_elsewhere();
  claim.token = held.token;
  ASSERT_TRUE(node_->take_in(claim));
  Duties served = duties_;
  served.slots[slot_of(name("a"))] = {DutyState::kServed, true, 8, now_ns_ + 20 * kSecond, 0};
  node_->set_duties(&served);
  pass(kSecond);
  node_->set_lease_horizon(now_ns_ + kSecond);
  EXPECT_EQ(reclaim(client, "a", held.token, held.ticket).status, Status::kMoving);
  node_->set_lease_horizon(kNever);
  EXPECT_EQ(reclaim(client, "a", held.token, held.ticket).status, Status::kOk);
}

// A node whose clock was LOST since its start ended by an assertion. Found by driftlock-sim
// --nodes 3.
TEST_F(ClusterEngine, WithoutATimeSinceItsStartANodeTakesNothingIn) {
  const HandedClaim claim = held_elsewhere();
  Engine young(node_->options(), keyring_, std::pmr::new_delete_resource());
  ClockReading lost;
  lost.state = ClockState::kLost;
  lost.tai = {kLongAgo, kNever};
  young.advance(lost);
  EXPECT_FALSE(young.take_in(claim));
  young.set_duties(&duties_);
  young.advance(reading());
  EXPECT_TRUE(young.take_in(claim));
}

// Nobody else would release it there. Found by driftlock-sim --nodes 5.
TEST_F(ClusterEngine, WhoHasNotHeardOfAGrantIsToldHowItIsHeldElsewhere) {
  Client client = open();
  const Request request = acquire_request(client, "a", 0, Mode::kExclusive, 0);
  const std::uint64_t token = send(client, request).token;
  duty("a").state = DutyState::kMoving;  // and has been sent to the other owner
  EXPECT_EQ(cancel(client, 0, request.sequence, 1).status, Status::kMoving);
  duty("a").state = DutyState::kForeign;
  drop();
  EXPECT_EQ(cancel(client, 0, request.sequence, 1).status, Status::kNotHeld);
  const Reply again = send(client, request);
  EXPECT_EQ(again.status, Status::kWrongOwner);
  EXPECT_EQ(again.token, 0U);
  EXPECT_EQ(again.ticket, token);
}

TEST_F(ClusterEngine, TheMapIsFetchedInParts) {
  Client client = open();
  Request request;
  request.op = Op::kSlotMap;
  wire::as<wire::SlotMapRequest>(request).offset = 2400;
  std::vector<wire::More> more(2);
  Reply reply;
  node_->handle_group(client.session, request, more, context(), reply);
  EXPECT_EQ(reply.status, Status::kOk);
  EXPECT_EQ(reply.token, 2500U);
  EXPECT_EQ(more[0].body[94], 0xAB);
  EXPECT_EQ(more[1].body[4], 0xAB);
  EXPECT_EQ(more[1].body[5], 0);
}

}  // namespace engine_cluster_test
}  // namespace driftlock::test
