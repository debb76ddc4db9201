// A client whose locks move to another owner while it converts them.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_moving_conversions_test {

TEST_F(ClientInCluster, AConversionAfterItsSlotWasAwayAndBackKeepsTheLock) {
  begin(1);
  give(slot(0), 2, 8);
  tell_all();
  give(slot(0), slot(0) % 2, 9);
  tell_all();
  Operation downgrade;
  downgrade.op = wire::Op::kConvert;
  downgrade.name = name(0);
  downgrade.mode = wire::Mode::kShared;
  downgrade.token = done_[0].reply.token;
  client_->submit(downgrade, now());
  run(2 * kSecond);
  EXPECT_FALSE(done_[0].lock->lost());
  EXPECT_EQ(done_.back().reply.status, wire::Status::kOk);
  EXPECT_EQ(held_at_nodes(), 1U);
}

TEST_F(ClientInCluster, AConversionWaitsForTheMapUnderWhichItsLockWasReclaimed) {
  begin(0);
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.mode = wire::Mode::kShared;
  operation.patience_ns = kSecond;
  client_->submit(operation, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  const auto withhold = [this](const std::vector<wire::Op>& ops) {
    for (Node& node : nodes_)
      node.unheard = [ops](wire::Op op) { return std::ranges::count(ops, op) != 0; };
  };
  // The client reclaims at node 2, which gets the slot anew before the reclaim succeeds.
  give(slot(0), 2, 8);
  tell_all();
  nodes_[2].up = false;
  run(500 * kMillisecond);
  ASSERT_EQ(client_->locks_moving(), 1U);
  withhold({wire::Op::kSlotMap, wire::Op::kConvert});
  give(slot(0), 2, 9);
  tell_all();
  nodes_[2].up = true;
  for (int i = 0; i < 400 && client_->locks_moving() != 0; ++i) run(kMillisecond);
  ASSERT_EQ(client_->locks_moving(), 0U);
  nodes_[2].duties.slots[slot(0)].handed_over = true;  // it may grant an upgrade
  operation.op = wire::Op::kConvert;
  operation.mode = wire::Mode::kExclusive;
  operation.token = done_[0].reply.token;
  client_->submit(operation, now());
  run(10 * kMillisecond);
  withhold({wire::Op::kConvert});
  run(100 * kMillisecond);
  withhold({});
  run(3 * kSecond);
  EXPECT_FALSE(done_[0].lock->lost());
  EXPECT_EQ(done_.back().verdict, client::Verdict::kAnswered);
  EXPECT_EQ(done_.back().reply.status, wire::Status::kOk);
  EXPECT_EQ(held_at_nodes(), 1U);
}

TEST_F(ClientInCluster, AConversionWhoseLockMovesOnIsNotBelieved) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, slot % 2, 1 + slot % 2);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  client_->open(now());
  run(100 * kMillisecond);
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.mode = wire::Mode::kShared;
  client_->submit(operation, now());
  run(100 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  const Completion held = done_[0];
  done_.clear();
  nodes_[slot(0) % 2].up = false;  // it does not answer any more
  operation.op = wire::Op::kConvert;
  operation.mode = wire::Mode::kExclusive;
  operation.token = held.reply.token;
  client_->submit(operation, now());
  run(10 * kMillisecond);
  for (std::uint32_t each = 0; each < kSlotCount; ++each) give(each, 2, 3);
  tell_all();
  run(400 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].verdict, client::Verdict::kSessionLost);
  EXPECT_EQ(held.lock->state(now_ns_), HolderState::kSafe);  // as it was
  EXPECT_EQ(nodes_[2].engine->gauges().holders.read(), 1U);
}

// Its last owner had let a reader in, and the next was asked for all of it: one of the two had to
// go.
TEST_F(ClientInCluster, ADowngradeThatIsUnheardWhenItsLockMovesIsKept) {
  begin(1);
  const Completion held = done_[0];
  const std::size_t owner = owners_[slot(0)];
  nodes_[owner].unheard = [](wire::Op op) { return op == wire::Op::kConvert; };
  Operation operation;
  operation.op = wire::Op::kConvert;
  operation.name = name(0);
  operation.mode = wire::Mode::kShared;
  operation.token = held.reply.token;
  client_->submit(operation, now());
  run(kMillisecond);
  for (std::uint32_t each = 0; each < kSlotCount; ++each) give(each, 2, 3);
  tell_all();
  run(kSecond);
  EXPECT_EQ(held.lock->state(now_ns_), HolderState::kSafe);
  operation.op = wire::Op::kQuery;
  done_.clear();
  client_->submit(operation, now());
  run(10 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.mode, wire::Mode::kShared);
}

// Else it would be told that it has the lock alone, and the downgrade would let readers in.
TEST_F(ClientInCluster, AnAcquireStaysBehindADowngradeThatIsAskedForAgain) {
  begin(1);
  Engine& owner = *nodes_[owners_[slot(0)]].engine;
  Operation operation;
  operation.name = name(0);
  operation.op = wire::Op::kConvert;
  operation.mode = wire::Mode::kShared;
  operation.token = done_[0].reply.token;
  done_.clear();
  owner.set_serve_until(kLongAgo);
  client_->submit(operation, now());
  operation.op = wire::Op::kAcquire;
  operation.mode = wire::Mode::kExclusive;
  operation.token = 0;
  client_->submit(operation, now());
  run(100 * kMicrosecond);
  owner.set_serve_until(kNever);
  run(200 * kMillisecond);
  ASSERT_EQ(done_.size(), 2U);
  EXPECT_EQ(done_[0].op, wire::Op::kConvert);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_NE(done_[1].reply.status, wire::Status::kOk);
}

TEST_F(ClientInCluster, AConversionWaitsForTheMapUnderWhichItsLockWasGranted) {
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) give(slot, 0, 1);
  for (Nanoseconds& each : leases_until_) each = kLongAgo;
  tell_all();
  nodes_[0].unheard = [](wire::Op op) { return op == wire::Op::kSlotMap; };
  client_->open(now());
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = name(0);
  operation.mode = wire::Mode::kShared;
  operation.patience_ns = kSecond;
  client_->submit(operation, now());
  run(10 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  operation.op = wire::Op::kConvert;
  operation.mode = wire::Mode::kExclusive;
  operation.token = done_[0].reply.token;
  client_->submit(operation, now());
  run(10 * kMillisecond);
  EXPECT_EQ(done_.size(), 1U);
  nodes_[0].unheard = [](wire::Op) { return false; };
  run(500 * kMillisecond);
  ASSERT_EQ(done_.size(), 2U);
  EXPECT_EQ(done_[1].reply.status, wire::Status::kOk);
  EXPECT_FALSE(done_[0].lock->lost());
}

}  // namespace client_moving_conversions_test
}  // namespace driftlock::test
