// Early grants in the answer to a release: when they are made, and when they stop.
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_sticky_test {

class EngineSticky : public EngineFixture {
 protected:
  EngineSticky() { node_->set_grants_again(GrantsAgain::kSticky); }

  Reply release_for_again(Client& client, std::uint64_t token) {
    Request request = numbered(client, Op::kRelease, "a", 0);
    wire::as<wire::ReleaseRequest>(request).token = token;
    request.flags = wire::kGrantAgain;
    return send(client, request);
  }
  // Turns until one ends with an early grant, whose token is left in early_; 0: none in a thousand.
  int turns_until_granted(Client& client) {
    for (int turn = 1; turn <= 1000; ++turn) {
      early_ = release_for_again(client, acquire(client, "a").token).token;
      if (early_ != 0) return turn;
    }
    return 0;
  }
  Status give_back(Client& client) {
    Request request = numbered(client, Op::kRecall, "a", 0);
    wire::as<wire::GiveBackRequest>(request).token = early_;
    return send(client, request).status;
  }

  std::uint64_t early_ = 0;
};

TEST_F(EngineSticky, TheThirdReleaseInARowBringsTheNextGrantUnderAHigherToken) {
  Client worker = open();
  EXPECT_EQ(turns_until_granted(worker), 3);
  const Reply next = release_for_again(worker, early_);
  EXPECT_EQ(next.status, Status::kOk);
  EXPECT_GT(next.token, early_);
  EXPECT_TRUE(nothing_pushed());
}

TEST_F(EngineSticky, AnotherWaitsForOneRecallAndEachMakesTheNextGrantRarer) {
  Client worker = open();
  Client other = open();
  for (const int turns : {3, 12, 48, 192}) {
    EXPECT_EQ(turns_until_granted(worker), turns);
    ASSERT_EQ(acquire(other, "a", kSecond).status, Status::kQueued);
    EXPECT_EQ(pushed().op, Op::kRecall);
    EXPECT_EQ(give_back(worker), Status::kOk);
    const Reply granted = pushed();
    EXPECT_GT(granted.token, early_);
    release(other, "a", granted.token);
  }
}

TEST_F(EngineSticky, ARareVisitorDoesNotEndThem) {
  Client worker = open();
  Client other = open();
  for (int visit = 0; visit < 10; ++visit) {
    EXPECT_EQ(turns_until_granted(worker), 3);
    for (int turn = 0; turn < 30; ++turn) early_ = release_for_again(worker, early_).token;
    ASSERT_EQ(acquire(other, "a", kSecond).status, Status::kQueued);
    EXPECT_EQ(pushed().op, Op::kRecall);
    EXPECT_EQ(give_back(worker), Status::kOk);
    release(other, "a", pushed().token);
  }
}

TEST_F(EngineSticky, WhoTakesTurnsGetsNone) {
  std::array<Client, 2> clients{open(), open()};
  for (std::size_t turn = 0; turn < 100; ++turn) {
    Client& client = clients[turn % 2];
    EXPECT_EQ(release_for_again(client, acquire(client, "a").token).token, 0U);
  }
}

TEST_F(EngineSticky, AWaiterGoesFirst) {
  Client worker = open();
  Client other = open();
  turns_until_granted(worker);
  ASSERT_EQ(acquire(other, "a", kSecond).status, Status::kQueued);
  EXPECT_EQ(release_for_again(worker, early_).token, 0U);
  EXPECT_EQ(pushed().op, Op::kAcquire);
}

TEST_F(EngineSticky, ItLastsAsLongAsTheLeaseAndIsWantedBackBefore) {
  Client worker = open(5 * kSecond);
  turns_until_granted(worker);
  pass(4500 * kMillisecond);
  EXPECT_EQ(pushed().op, Op::kRecall);
  EXPECT_EQ(node_->locks().locks_in_use(), 1U);
  pass(kSecond);
  EXPECT_EQ(node_->locks().locks_in_use(), 0U);
}

TEST_F(EngineSticky, NoneIsMadeUnderAQuotaOrWhenSwitchedOff) {
  node_->set_grants_again(GrantsAgain::kNone);
  Client worker = open();
  EXPECT_EQ(turns_until_granted(worker), 0);
  EngineOptions options = small_options();
  options.namespaces = {{.id = 0, .locks_max = 10}};
  restart(options);
  node_->set_grants_again(GrantsAgain::kSticky);
  Client limited = open();
  EXPECT_EQ(turns_until_granted(limited), 0);
}

}  // namespace engine_sticky_test
}  // namespace driftlock::test
