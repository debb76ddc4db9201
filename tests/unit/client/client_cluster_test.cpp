// What becomes of a client's locks when their slots have other owners.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_cluster_test {

TEST_F(ClientInCluster, LocksFollowTheirSlots) {
  begin(12);
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  tell_all();
  run(5 * kSecond);
  EXPECT_EQ(client_->locks_held(), 12U);
  EXPECT_EQ(held_at_nodes(), 12U);
  for (const Completion& each : done_) EXPECT_EQ(each.lock->state(now_ns_), HolderState::kSafe);
  EXPECT_EQ(revoked_, 0);
}

TEST_F(ClientInCluster, TheTimeoutDoesNotStartAgainWhenTheSessionIsLost) {
  begin(12);
  for (Node& node : nodes_) node.up = false;
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(20);
  operation.patience_ns = 2 * kSecond;
  const client::OperationId id = client_->submit(operation, now());
  run(2100 * kMillisecond);
  ASSERT_EQ(done_.back().id, id);
  EXPECT_EQ(done_.back().verdict, client::Verdict::kUnreachable);
  EXPECT_GE(done_.back().took_ns, operation.patience_ns);
}

TEST_F(ClientInCluster, TheTimeBeforeAWaitIsSentCountsAsWaited) {
  begin(12);
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.own_hold = true;
  operation.wait_ns = 300 * kMillisecond;
  const client::OperationId id = client_->submit(operation, now());
  now_ns_ += 200 * kMillisecond;
  run(150 * kMillisecond);
  ASSERT_EQ(done_.back().id, id);
  EXPECT_EQ(done_.back().reply.status, wire::Status::kTimeout);
  EXPECT_GE(done_.back().took_ns, operation.wait_ns);
}

TEST_F(ClientInCluster, ALateGrantOfAHoldThatPassedItsLimitIsLost) {
  begin(12);
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(20);
  operation.hold_max_ns = 20 * kMillisecond;
  client_->submit(operation, now());
  run(kMillisecond);
  Operation release = operation;
  release.op = wire::Op::kRelease;
  release.token = done_.back().reply.token;

  Node& owner = nodes_[slot(20) % 2];
  owner.unheard = [](wire::Op op) { return op == wire::Op::kAcquire; };
  operation.hold_max_ns = 0;
  const client::OperationId again = client_->submit(operation, now());
  run(100 * kMillisecond);
  client_->submit(release, now());  // the library has released this level already
  run(20 * kMillisecond);
  owner.unheard = [](wire::Op) { return false; };
  for (int i = 0; i < 1000 && done_.back().id != again; ++i) run(kMillisecond);
  ASSERT_EQ(done_.back().id, again);
  EXPECT_EQ(done_.back().lock->state(now_ns_), HolderState::kLost);
  run(100 * kMillisecond);
  EXPECT_EQ(held_at_nodes(), 12U);
  EXPECT_TRUE(client_->idle());
}

TEST_F(ClientInCluster, TheSuccessorOfAFailedOwnerIsToldWhenAllIsReclaimed) {
  const auto told = [this](std::size_t node) {
    return nodes_[node].counters.operations[static_cast<int>(wire::Op::kReclaimComplete)][0].read();
  };
  begin(12);
  nodes_[0].up = false;
  nodes_[2].unheard = [](wire::Op op) { return op == wire::Op::kReclaim; };
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 2, 3);
  tell_all();
  nodes_[1].engine->ask_sessions(0, 16);
  run(100 * kMillisecond);
  ASSERT_GT(client_->locks_moving(), 0U);
  EXPECT_EQ(told(2), 0U);
  nodes_[2].unheard = [](wire::Op) { return false; };
  run(300 * kMillisecond);
  EXPECT_EQ(told(2), 1U);
  EXPECT_EQ(told(1), 0U) << "it has gained no slot";
  EXPECT_EQ(revoked_, 0);
}

// Its cancel is never answered, and it must not be asked for again at the next owner.
TEST_F(ClientInCluster, AnAcquireThatIsCancelledAtADeadOwnerEnds) {
  begin(12);
  done_.clear();
  const std::size_t dead = slot(100) % 2;
  nodes_[dead].up = false;
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(100);
  operation.wait_ns = kNever;
  const client::OperationId id = client_->submit(operation, now());
  run(kMillisecond);
  client_->cancel(id, now());
  for (std::size_t slot = dead; slot < kSlotCount; slot += 2) {
    give(static_cast<std::uint32_t>(slot), 2, 3);
  }
  tell_all();
  run(500 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kCancelled);
}

// The client misses the map by which they were another's.
TEST_F(ClientInCluster, LocksAreTakenUpAgainWhereTheirSlotsCameBack) {
  begin(12);
  nodes_[0].up = nodes_[1].up = false;
  for (const std::size_t owner : {2, 0}) {
    for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2)
      give(slot, owner, owner == 2 ? 3 : 4);
    tell_all();
    run(100 * kMillisecond);
  }
  nodes_[0].up = nodes_[1].up = true;
  run(5 * kSecond);
  EXPECT_EQ(held_at_nodes(), 12U);
  for (const Completion& each : done_) EXPECT_EQ(each.lock->state(now_ns_), HolderState::kSafe);
}

// A rolling restart lost locks so: the session with the node that came back took its locks up
// there, where their slots are no more, and believed the refusal.
TEST_F(ClientInCluster, ANodeThatComesBackWithoutItsSlotsKeepsNoLock) {
  begin(12);
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 1, 3);
  ++version_;
  start(0, 2);
  tell(0);
  tell(1);
  nodes_[1].up = false;  // so that nobody else tells of the new map first
  run(450 * kMillisecond);
  nodes_[1].up = true;
  run(5 * kSecond);
  EXPECT_EQ(revoked_, 0);
  EXPECT_EQ(held_at_nodes(), 12U);
  for (const Completion& each : done_) EXPECT_EQ(each.lock->state(now_ns_), HolderState::kSafe);
}

class ReleaseAtANodeThatIsDown : public ClientInCluster {
 protected:
  // Of one of 12 locks. The node comes back after `away_ns`.
  Completion release_over(Nanoseconds away_ns) {
    begin(12);
    Operation release;
    release.op = wire::Op::kRelease;
    release.name = name(0);
    release.token = std::ranges::min(done_, {}, &Completion::id).reply.token;
    const std::size_t owner = slot(0) % 2;
    nodes_[owner].up = false;
    client_->submit(release, now());
    run(away_ns);
    start(owner, 5);
    for (std::uint32_t each = slot(0) % 2; each < kSlotCount; each += 2) give(each, owner, 5);
    ++version_;
    tell(owner);
    tell(1 - owner);
    nodes_[owner].up = true;
    run(2 * kSecond);
    EXPECT_EQ(done_.back().op, wire::Op::kRelease);
    return done_.back();
  }
};

TEST_F(ReleaseAtANodeThatIsDown, SucceedsWhereTheOtherLocksAreReclaimed) {
  const Completion released = release_over(50 * kMillisecond);
  EXPECT_EQ(released.verdict, client::Verdict::kAnswered);
  EXPECT_EQ(released.reply.status, wire::Status::kOk);
  EXPECT_TRUE(released.unheard);
  EXPECT_EQ(client_->locks_held(), 11U);
  EXPECT_EQ(held_at_nodes(), 11U);
}

TEST_F(ReleaseAtANodeThatIsDown, FailsWhereTheLeaseEndsFirst) {
  EXPECT_EQ(release_over(2 * kSecond).verdict, client::Verdict::kSessionLost);
}

// Two owners that count under one epoch give two locks the same token: so Member never has it so
// (NewEpochs). Were it so all the same, the client must not believe in both when they meet at a
// third. This is how a cluster lost locks when a frozen node was given its slots back.
TEST_F(ClientInCluster, OfTwoLocksUnderOneTokenOneIsGivenUp) {
  begin(12, 0);
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  tell_all();
  run(5 * kSecond);
  std::size_t believed = 0;
  for (const Completion& each : done_) believed += each.lock->state(now_ns_) == HolderState::kSafe;
  EXPECT_LT(believed, 12U);
  EXPECT_EQ(held_at_nodes(), believed);
  EXPECT_EQ(static_cast<std::size_t>(revoked_), 12 - believed);
}

TEST_F(ClientInCluster, AnOwnerThatWasAwayRedirectsNobodyBack) {
  begin(6);
  // All is node 2's, but it has not heard of it yet.
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  ++version_;
  tell(0);
  tell(1);
  run(400 * kMillisecond);
  done_.clear();
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(100);
  operation.patience_ns = 2 * kSecond;
  client_->submit(operation, now());
  run(100 * kMillisecond);
  EXPECT_TRUE(done_.empty());
  EXPECT_EQ(client_->owner_of(name(100)), endpoint(2));
  tell(2);
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
}

TEST_F(ClientInCluster, ALockOnItsWayFollowsItsSlotOnceMore) {
  begin(8);
  nodes_[2].up = false;  // the new owner is dead as soon as it is one
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 2, 3);
  tell_all();
  run(450 * kMillisecond);
  EXPECT_GT(client_->locks_moving(), 0U);
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 1, 4);
  tell_all();
  run(3 * kSecond);
  EXPECT_EQ(client_->locks_moving(), 0U);
  for (const Completion& each : done_) EXPECT_EQ(each.lock->state(now_ns_), HolderState::kSafe);
  EXPECT_EQ(nodes_[1].engine->gauges().holders.read(), 8U);
}

// As a node of two lcores that is started again with one, which has no map.
TEST_F(ClientInCluster, ANodeThatIsAloneNowTakesAllLocks) {
  begin(12);
  nodes_[1].up = false;
  start(0, 3, false, kTai + now_ns_ + 2 * kSecond);
  run(5 * kSecond);
  EXPECT_EQ(revoked_, 0);
  EXPECT_EQ(nodes_[0].engine->gauges().holders.read(), 12U);
  for (const Completion& each : done_) EXPECT_EQ(each.lock->state(now_ns_), HolderState::kSafe);
}

TEST_F(ClientInCluster, WhatIsReleasedOnItsWayIsFree) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 0, 1);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  acquire(4);
  nodes_[2].up = false;
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  tell_all();
  run(450 * kMillisecond);
  ASSERT_EQ(client_->locks_moving(), 4U);
  const std::uint64_t token = done_[0].reply.token;
  done_.clear();
  Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name = name(0);
  operation.token = token;
  operation.patience_ns = 5 * kSecond;
  client_->submit(operation, now());
  nodes_[2].up = true;
  run(kSecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_EQ(client_->locks_held(), 3U);
  EXPECT_EQ(nodes_[2].engine->gauges().holders.read(), 3U);
}

TEST_F(ClientInCluster, AGrantThatCameTooLateIsNotReclaimedAfterARestart) {
  begin(0);
  const std::size_t owner = slot(0) % 2;
  Node& node = nodes_[owner];
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.patience_ns = 20 * kMillisecond;
  node.unheard = [](wire::Op op) { return op == wire::Op::kAcquire; };
  client_->submit(operation, now());
  run(5 * kMillisecond);
  const std::vector<std::uint8_t> grant = node.last_unheard;
  node.up = false;
  run(30 * kMillisecond);
  ASSERT_EQ(done_.at(0).verdict, client::Verdict::kUnreachable);
  // The slot leaves, so the cancel fails and the client must release the grant.
  give(slot(0), 2, 8);
  tell_all();
  client_->receive(endpoint(owner), grant, now());
  for (Node& each : nodes_)
    each.unheard = [](wire::Op op) { return op == wire::Op::kRelease || op == wire::Op::kSlotMap; };
  node.up = true;
  run(100 * kMillisecond);
  ASSERT_EQ(client_->locks_held(), 1U);
  start(owner, 9);
  give(slot(0), owner, 9);
  tell_all();
  run(200 * kMillisecond);
  for (Node& each : nodes_) each.unheard = [](wire::Op) { return false; };
  run(3 * kSecond);
  EXPECT_EQ(client_->locks_held(), 0U);
  EXPECT_EQ(held_at_nodes(), 0U);
}

TEST_F(ClientInCluster, AReleaseThatItsProgramGaveUpIsNotUndoneByARestart) {
  begin(1);
  const std::size_t owner = slot(0) % 2;
  Operation release;
  release.op = wire::Op::kRelease;
  release.name = name(0);
  release.token = done_.at(0).reply.token;
  release.patience_ns = 50 * kMillisecond;
  nodes_[owner].engine->set_serve_until(kLongAgo);
  client_->submit(release, now());
  for (int i = 0; i < 100 && done_.size() < 2; ++i) run(kMillisecond);
  ASSERT_EQ(done_.at(1).reply.status, wire::Status::kWrongOwner);
  start(owner, 9);  // before it has answered the library's own release
  give(slot(0), owner, 9);
  tell_all();
  run(3 * kSecond);
  EXPECT_EQ(client_->locks_held(), 0U);
  EXPECT_EQ(held_at_nodes(), 0U);
}

// Node 2 has not heard of the take-over, and would take the session off its roster.
TEST_F(ClientInCluster, ASessionAtTheFormerOwnerStaysUntilItsLocksAreReclaimed) {
  begin(8);
  const auto sessions_at_former_owner = [this] {
    return nodes_[2].engine->gauges().sessions_active.read();
  };
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 2, 8);
  tell_all();
  run(3 * kSecond);
  for (std::uint32_t slot = 0; slot < kSlotCount; slot += 2) give(slot, 0, 9);
  ++version_;
  tell(0);
  tell(1);
  nodes_[0].unheard = [](wire::Op op) { return op == wire::Op::kReclaim; };
  client_->renew_now(now());
  run(500 * kMillisecond);
  EXPECT_EQ(sessions_at_former_owner(), 1U);
  nodes_[0].unheard = [](wire::Op) { return false; };
  run(2 * kSecond);
  EXPECT_EQ(client_->locks_held(), 8U);
  EXPECT_EQ(sessions_at_former_owner(), 0U);
}

}  // namespace client_cluster_test
}  // namespace driftlock::test
