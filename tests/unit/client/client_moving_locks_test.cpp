// A client whose locks move to another owner while operations on them are under way.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_moving_locks_test {

TEST_F(ClientInCluster, AReleaseThatMeetsAnOwnerWithoutItsLeaseIsHeardLater) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 0, 1);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  acquire(2);
  const std::uint64_t token = done_[0].reply.token;
  done_.clear();
  nodes_[0].engine->set_serve_until(kLongAgo);
  Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name = name(0);
  operation.token = token;
  operation.patience_ns = 50 * kMillisecond;  // its user does not wait so long
  client_->submit(operation, now());
  run(200 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  nodes_[0].engine->set_serve_until(kNever);
  run(300 * kMillisecond);
  EXPECT_EQ(client_->locks_held(), 1U);
  EXPECT_EQ(held_at_nodes(), 1U);
  EXPECT_TRUE(client_->idle());
}

TEST_F(ClientInCluster, ALockIsNotReclaimedAfterItsReleaseHasTimedOut) {
  begin(1);
  nodes_[slot(0) % 2].unheard = [](wire::Op op) { return op == wire::Op::kRelease; };
  Operation release;
  release.op = wire::Op::kRelease;
  release.name = name(0);
  release.token = done_[0].reply.token;
  release.patience_ns = 50 * kMillisecond;
  client_->submit(release, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.back().verdict, client::Verdict::kUnreachable);
  give(slot(0), 2, 8);
  tell_all();
  run(2 * kSecond);
  EXPECT_EQ(client_->locks_held(), 0U);
  EXPECT_EQ(nodes_[2].engine->gauges().reclaims.read(), 0U);
}

TEST_F(ClientInCluster, AFormerOwnerDoesNotExtendALockWhoseOwnerHasNoAddress) {
  begin(1);
  unknown_ = 2;
  give(slot(0), unknown_, 9);
  tell_all();
  run(2 * kSecond);  // from now on the new owner may grant it
  EXPECT_EQ(done_[0].lock->state(now().local_ns), client::HolderState::kLost);
}

// The release might arrive late, and free the reclaimed hold.
TEST_F(ClientInCluster, AReclaimWaitsForAnUnansweredReleaseOfItsLock) {
  begin(1);
  done_.clear();
  acquire(1);
  Node& owner = nodes_[slot(0) % 2];
  owner.unheard = [](wire::Op op) { return op == wire::Op::kRelease; };
  Operation release;
  release.op = wire::Op::kRelease;
  release.name = name(0);
  release.token = done_[0].reply.token;
  client_->submit(release, now());
  run(kMillisecond);
  give(slot(0), 2, 8);
  tell_all();
  give(slot(0), slot(0) % 2, 9);
  tell_all();
  run(450 * kMillisecond);
  EXPECT_EQ(owner.engine->gauges().reclaims.read(), 0U);
  owner.unheard = [](wire::Op) { return false; };
  run(kSecond);
  EXPECT_EQ(held_at_nodes(), 1U);
}

TEST_F(ClientInCluster, ClosesWhateverIsUnderWay) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, slot % 2, 1 + slot % 2);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  // Among others while the map of slots is being fetched, which would open sessions.
  for (Nanoseconds after_ns = 0; after_ns < 5 * kMillisecond; after_ns += 100 * kMicrosecond) {
    tell_all();  // a newer map each time
    client_->open(now());
    run(after_ns);
    send();
    client_->close(now());
    run(50 * kMillisecond);
    ASSERT_TRUE(client_->is_closed()) << "closed " << after_ns << " ns after it was opened";
    ASSERT_EQ(client_->wake_at(), kNever);
  }
}

// The answer to a shared acquire that came after the release of an exclusive hold made the client
// take up elsewhere as a reader what it had alone: there was another reader beside a writer.
class LateSharedAnswer : public ClientInCluster, public ::testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(TakenAloneOnceMore, LateSharedAnswer, ::testing::Bool());

TEST_P(LateSharedAnswer, WhatIsHeldAloneMovesSo) {
  begin(1);
  const std::uint64_t token = done_[0].reply.token;
  Operation shared;
  shared.op = wire::Op::kAcquire;
  shared.name = name(0);
  shared.mode = wire::Mode::kShared;
  Node& node = nodes_[slot(0) % 2];
  node.unheard = [](wire::Op op) { return op == wire::Op::kAcquire; };
  client_->submit(shared, now());
  run(kMillisecond);
  Operation release;
  release.op = wire::Op::kRelease;
  release.name = name(0);
  release.token = token;
  client_->submit(release, now());
  run(kMillisecond);
  node.unheard = [](wire::Op) { return false; };
  run(500 * kMillisecond);
  Operation exclusive = shared;
  exclusive.mode = wire::Mode::kExclusive;
  if (GetParam()) client_->submit(exclusive, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), GetParam() ? 4U : 3U);
  for (const Completion& each : done_) ASSERT_EQ(each.reply.status, wire::Status::kOk);
  for (std::uint32_t each = 0; each < kSlotCount; ++each) give(each, 2, 3);
  tell_all();
  run(400 * kMillisecond);
  const LockTable& locks = nodes_[2].engine->locks();
  std::uint32_t lock = 0;
  while (lock < locks.locks_max() && !locks.in_use(lock)) ++lock;
  ASSERT_LT(lock, locks.locks_max());
  EXPECT_EQ(locks.lock(lock).permits_used, kRwPermits);
}

TEST_F(ClientInCluster, AGroupOfSeveralOwnersIsRefusedAtOnceAndMovesNothing) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, slot % 2, 1 + slot % 2);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  acquire(8);
  done_.clear();
  Operation operation;
  operation.op = wire::Op::kAcquireGroup;
  for (int lock = 20; lock < 28; ++lock) {
    operation.group.push_back({name(lock), wire::Mode::kExclusive});
  }
  operation.wait_ns = operation.patience_ns = 5 * kSecond;
  client_->submit(operation, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kWrongOwner);
  for (int lock = 20; lock < 28; ++lock) {
    EXPECT_EQ(client_->owner_of(name(lock)), endpoint(slot(lock) % 2));
  }
  EXPECT_EQ(client_->locks_moving(), 0U);
}

TEST_F(ClientInCluster, AClosedClientOpensAgain) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 0, 1);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  acquire(2);
  client_->close(now());
  run(500 * kMillisecond);
  ASSERT_TRUE(client_->is_closed());
  EXPECT_EQ(client_->wake_at(), kNever);
  EXPECT_EQ(held_at_nodes(), 0U);
  client_->open(now());
  done_.clear();
  acquire(2);
}

// Its session with the lock's owner had ended, the one with another node had not: what it asked for
// between waited in a session that nobody opened again.
TEST_F(ClientInCluster, AClientThatClosesTakesNothingOn) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 1, 1);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  acquire(2);
  const Completion held = done_[0];
  done_.clear();
  nodes_[0].up = false;
  client_->close(now());
  run(100 * kMillisecond);
  ASSERT_FALSE(client_->is_closed());
  Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name = name(0);
  operation.token = held.reply.token;
  operation.patience_ns = 5 * kSecond;
  client_->submit(operation, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].verdict, client::Verdict::kSessionLost);
  nodes_[0].up = true;
  run(3 * kSecond);
  ASSERT_TRUE(client_->is_closed());
  client_->open(now());
  run(100 * kMillisecond);
  EXPECT_TRUE(client_->idle());
  EXPECT_EQ(held_at_nodes(), 0U);
}

// The new owner had taken the lock up, and its answer was lost, when it heard of the second take:
// it counted two where the client took it to count one.
TEST_F(ClientInCluster, WhatIsTakenAgainOnItsWayIsFreeAfterTwoReleases) {
  begin(1);
  const Completion held = done_[0];
  const auto reclaimed = [this] { return nodes_[2].engine->gauges().reclaims.read() != 0; };
  nodes_[2].unheard = [](wire::Op op) { return op == wire::Op::kReclaim; };
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  tell_all();
  while (!reclaimed()) run(100 * kMicrosecond);
  nodes_[2].unheard = [](wire::Op) { return false; };
  done_.clear();
  acquire(1);
  EXPECT_EQ(done_[0].reply.token, held.reply.token);
  done_.clear();
  Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name = name(0);
  operation.token = held.reply.token;
  for (const std::size_t left : {1, 0}) {
    client_->submit(operation, now());
    run(100 * kMillisecond);
    EXPECT_EQ(held_at_nodes(), left);
    EXPECT_EQ(client_->locks_held(), left);
  }
}

// One of its locks went to another owner before the client had heard that it had them all. The
// other stayed taken, for nobody.
TEST_F(ClientInCluster, OfAGroupThatIsDividedUnheardNothingStays) {
  begin(0);
  Operation operation;
  operation.op = wire::Op::kAcquireGroup;
  for (int lock = 0; operation.group.size() < 2; ++lock) {
    if (slot(lock) % 2 == 0) operation.group.push_back({name(lock), wire::Mode::kExclusive});
  }
  operation.wait_ns = operation.patience_ns = 5 * kSecond;
  nodes_[0].unheard = [](wire::Op) { return true; };
  client_->submit(operation, now());
  run(kMillisecond);
  const client::LockName& gone = operation.group[0].name;
  give(slot_of({0, {gone.bytes.data(), gone.length}}), 1, 3);
  tell_all();
  nodes_[0].unheard = [](wire::Op) { return false; };
  run(500 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kWrongOwner);
  EXPECT_EQ(held_at_nodes(), 0U);
  EXPECT_TRUE(client_->idle());
}

// Its lease was over when the client heard that the new owner had taken it up. The client gave it
// back, and with it what it had just taken again.
TEST_F(ClientInCluster, WhatIsTakenAgainAfterItWasLostOnItsWayIsHeld) {
  begin(1);
  const Completion held = done_[0];
  nodes_[2].unheard = [](wire::Op op) { return op == wire::Op::kReclaim; };
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  tell_all();
  while (nodes_[2].engine->gauges().reclaims.read() == 0) run(100 * kMicrosecond);
  done_.clear();
  Operation operation;
  operation.name = name(0);
  operation.wait_ns = operation.patience_ns = 5 * kSecond;
  operation.op = wire::Op::kAcquire;
  client_->submit(operation, now());
  operation.op = wire::Op::kRelease;
  operation.token = held.reply.token;
  client_->submit(operation, now());
  while (held.lock->state(now_ns_) != HolderState::kLost) run(kMillisecond);
  nodes_[2].unheard = [](wire::Op) { return false; };
  run(2 * kSecond);
  ASSERT_EQ(done_.size(), 2U);
  EXPECT_EQ(client_->locks_held(), 1U);
  EXPECT_EQ(held_at_nodes(), 1U);
}

// Found by driftlock-sim --nodes 5 --seed 4142, where the former owner's clock was ahead.
TEST_F(ClientInCluster, ALockWhoseReclaimIsUnansweredEndsWithATermOfItsNewOwner) {
  term_max_ns_ = 200 * kMillisecond;
  start(2, 1);
  begin(1);
  nodes_[2].unheard = [](wire::Op op) { return op == wire::Op::kReclaim; };
  give(slot(0), 2, 3);
  tell_all();
  for (int i = 0; i < 10'000 && nodes_[2].last_unheard.empty(); ++i) run(100 * kMicrosecond);
  ASSERT_FALSE(nodes_[2].last_unheard.empty());
  EXPECT_GT(done_[0].lock->safe_until_ns(), now_ns_);
  EXPECT_LE(done_[0].lock->safe_until_ns(), now_ns_ + term_max_ns_);
}

TEST_F(ClientInCluster, AGrantThatArrivesAfterItsSlotWasAwayDoesNotCountOnLaterRenewals) {
  begin(1);
  done_.clear();
  const std::size_t owner = owners_[slot(1)];
  nodes_[owner].unheard = [](wire::Op op) { return op == wire::Op::kAcquire; };
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(1);
  operation.patience_ns = 20 * kSecond;
  client_->submit(operation, now());
  while (nodes_[owner].last_unheard.empty()) run(100 * kMicrosecond);
  const std::vector<std::uint8_t> grant = nodes_[owner].last_unheard;
  give(slot(1), 2, 3);
  tell_all();
  give(slot(1), owner, 4);
  tell_all();
  run(3 * kSecond);  // by now anybody may have the lock
  ASSERT_TRUE(done_.empty());
  client_->receive(endpoint(owner), grant, now());
  Completion late;
  ASSERT_TRUE(client_->next_completion(late));
  ASSERT_NE(late.lock, nullptr);
  EXPECT_EQ(late.lock->state(now_ns_), HolderState::kLost);
}

// The map was told by a node that did not know yet where an owner is. It was never fetched again,
// and who wanted a lock of that owner's waited for ever.
TEST_F(ClientInCluster, AnOwnerThatNobodyKnewIsFoundUnderTheSameMap) {
  begin(0);
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 2, 3);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  unknown_ = 2;
  tell_all();
  run(400 * kMillisecond);
  ASSERT_EQ(client_->owner_of(name(0)).udp_port, 0);
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.patience_ns = 300 * kMillisecond;
  client_->submit(operation, now());
  run(400 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].verdict, client::Verdict::kUnreachable);
  client_->submit(operation, now());
  unknown_ = kNodes;
  for (std::size_t node = 0; node < kNodes; ++node) tell(node);
  run(200 * kMillisecond);
  ASSERT_EQ(done_.size(), 2U);
  EXPECT_EQ(done_[1].reply.status, wire::Status::kOk);
}

// A session with the next owner would stay open, and close() would wait for it.
TEST_F(ClientInCluster, AGrantThatArrivesWhileItClosesOpensNoSession) {
  begin(12);
  const std::size_t owner = owners_[slot(100)];
  nodes_[owner].unheard = [](wire::Op op) { return op == wire::Op::kAcquire; };
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(100);
  client_->submit(operation, now());
  run(100 * kMicrosecond);
  const std::vector<std::uint8_t> grant = nodes_[owner].last_unheard;
  give(slot(100), 2, 3);
  tell_all();
  nodes_[1 - owner].engine->ask_sessions(0, 16);
  run(2 * kMillisecond);
  client_->close(now());
  client_->receive(endpoint(owner), grant, now());
  nodes_[owner].unheard = [](wire::Op) { return false; };
  run(5 * kSecond);
  EXPECT_TRUE(client_->is_closed());
}

TEST_F(ClientInCluster, ALockWhoseLeaseEndsBeforeItsSessionOpensIsNotReclaimed) {
  begin(1);
  nodes_[2].up = false;
  give(slot(0), 2, 3);
  leases_until_[slot(0)] = kTai + now_ns_ + 60 * kSecond;  // the node would take any ticket
  tell_all();
  run(2 * kSecond);
  ASSERT_EQ(done_[0].lock->state(now_ns_), HolderState::kLost);
  nodes_[2].up = true;
  run(5 * kSecond);
  EXPECT_EQ(nodes_[2].engine->gauges().reclaims.read(), 0U);
  EXPECT_EQ(client_->locks_moving(), 0U);
  EXPECT_EQ(revoked_, 1);
}

}  // namespace client_moving_locks_test
}  // namespace driftlock::test
