// A client with a session at one node of a cluster needs no handshake with the others.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_passes_test {

// Node 2 has the slot of lock 100, and no session of the client.
class Passes : public ClientInCluster {
 protected:
  explicit Passes(bool nodes_require_encryption = false) {
    keyring_ =
        Keyring({{.id = 7, .name = "test", .key = kKey, .encrypt = nodes_require_encryption}});
    begin(4);
    done_.clear();
    give(slot(100), 2, 3);
    leases_until_[slot(100)] = kLongAgo;
    tell_all();
    run(kSecond);
  }

  client::OperationId ask() {
    Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = name(100);
    operation.wait_ns = operation.patience_ns = 5 * kSecond;
    return client_->submit(operation, now());
  }
  [[nodiscard]] std::uint64_t holders() const { return owner_.engine->gauges().holders.read(); }
  void hear_opens(bool heard) {
    owner_.unheard = [heard](wire::Op op) { return !heard && op == wire::Op::kOpen; };
  }

  Node& owner_ = nodes_[2];
};

TEST_F(Passes, TheFirstAnswerOfAnotherOwnerIsTheLock) {
  ASSERT_EQ(owner_.counters.datagrams_received.read(), 0U);
  ask();
  run(100 * kMicrosecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_EQ(owner_.counters.datagrams_received.read(), 1U);
  run(5 * kSecond);
  EXPECT_EQ(done_[0].lock->state(now_ns_), HolderState::kSafe);
  EXPECT_EQ(holders(), 1U);
}

TEST_F(Passes, ALostAnswerCostsNoSecondSessionOrGrant) {
  hear_opens(false);
  ask();
  run(400 * kMillisecond);
  ASSERT_GT(owner_.counters.datagrams_received.read(), 1U);
  hear_opens(true);
  run(550 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_EQ(done_[0].asked_anew, 0U);
  EXPECT_EQ(owner_.engine->sessions().used(), 1U);
}

TEST_F(Passes, AGrantThatCrossesItsCancelIsGivenBack) {
  const client::OperationId id = ask();
  send();
  client_->cancel(id, now());
  run(10 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kCancelled);
  EXPECT_EQ(holders(), 0U);
}

TEST_F(Passes, WhatIsUnansweredForATermIsAskedAnew) {
  hear_opens(false);
  ask();
  run(2 * kSecond);
  hear_opens(true);
  run(2500 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_GT(done_[0].asked_anew, 0U);
}

TEST_F(Passes, ARefusedPassCostsTheUsualHandshake) {
  epochs_[slot(100)] = 4;  // the client has not heard of it
  tell(2);
  ask();
  run(10 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  const auto& opens = owner_.counters.operations[static_cast<int>(wire::Op::kOpen)];
  EXPECT_EQ(opens[static_cast<int>(wire::Status::kCookie)].read(), 1U);
  EXPECT_EQ(opens[static_cast<int>(wire::Status::kBadRequest)].read(), 0U);
}

// The client's own options do not ask for it.
struct RequiredEncryption : Passes {
  RequiredEncryption() : Passes(true) {}
};

TEST_F(RequiredEncryption, TheClientEncryptsAndSendsNoNameWithItsOpen) {
  ask();
  send();
  ASSERT_EQ(owner_.port.arriving.size(), 1U);
  EXPECT_EQ(owner_.port.arriving.front().bytes.size(), wire::datagram_bytes(1));
  run(10 * kMillisecond);
  ASSERT_EQ(done_.size(), 1U);
  EXPECT_EQ(done_[0].reply.status, wire::Status::kOk);
  EXPECT_EQ(holders(), 1U);
  const auto& opens = owner_.counters.operations[static_cast<int>(wire::Op::kOpen)];
  EXPECT_EQ(opens[static_cast<int>(wire::Status::kDenied)].read(), 1U);
}

}  // namespace client_passes_test
}  // namespace driftlock::test
