// Operations that wait in ClusterCore until their sessions have room.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_deferring_test {

class Deferring : public ClientInCluster {
 protected:
  static constexpr int kFirst = 12;
  static constexpr int kCount = 100;

  void SetUp() override {
    begin(kFirst);
    done_.clear();
    for (int lock = kFirst; lock < kFirst + kCount; ++lock)
      last_ = client_->defer(attempt(lock), now_ns_).value();
  }
  static Operation attempt(int lock) {
    Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = name(lock);
    operation.own_hold = true;
    operation.patience_ns = 200 * kMillisecond;
    return operation;
  }
  [[nodiscard]] std::optional<wire::Status> status_of(client::OperationId id) const {
    const auto found = std::ranges::find(done_, id, &Completion::id);
    if (found == done_.end()) return std::nullopt;
    return wire::Status{found->reply.status};
  }

  client::OperationId last_ = 0;
};

TEST_F(Deferring, AllAreSentAsAnswersMakeRoom) {
  EXPECT_LE(client_->wake_at(), now_ns_);
  run(5 * kMillisecond);
  EXPECT_EQ(std::ssize(done_), kCount);
  EXPECT_EQ(held_at_nodes(), std::size_t{kFirst + kCount});
}

TEST_F(Deferring, ALaterOperationDoesNotOvertakeThem) {
  const client::OperationId later = client_->submit(attempt(kFirst + kCount - 1), now());
  run(20 * kMillisecond);
  EXPECT_EQ(status_of(last_), wire::Status::kOk);
  EXPECT_EQ(status_of(later), wire::Status::kBusy);
}

TEST_F(Deferring, ACancelledOneIsNotSent) {
  client_->cancel(last_, now());
  run(20 * kMillisecond);
  EXPECT_EQ(status_of(last_), wire::Status::kCancelled);
  EXPECT_EQ(held_at_nodes(), std::size_t{kFirst + kCount - 1});
}

TEST_F(Deferring, ASilentNodeHoldsUpOnlyItsOwn) {
  run(20 * kMillisecond);
  done_.clear();
  client_->submit(attempt(0), now());
  run(kMillisecond);
  const std::uint32_t silent = slot(0) % 2;
  nodes_[silent].up = false;
  std::size_t answerable = done_.size();
  for (int lock = 200; lock < 200 + kCount; ++lock) {
    ASSERT_TRUE(client_->defer(attempt(lock), now_ns_));
    if (slot(lock) % 2 != silent) ++answerable;
  }
  send();
  ASSERT_TRUE(client_->has_deferred());
  EXPECT_GT(client_->wake_at(), now_ns_);
  run(20 * kMillisecond);
  EXPECT_EQ(done_.size(), answerable);
  run(300 * kMillisecond);
  EXPECT_EQ(std::ssize(done_), 1 + kCount);
}

TEST_F(Deferring, ClosingEndsThem) {
  client_->close(now());
  EXPECT_FALSE(client_->defer(attempt(0), now_ns_));
  run(20 * kMillisecond);
  EXPECT_EQ(std::ranges::count(done_, client::Verdict::kSessionLost, &Completion::verdict), kCount);
  EXPECT_EQ(held_at_nodes(), 0U);
}

}  // namespace client_deferring_test
}  // namespace driftlock::test
