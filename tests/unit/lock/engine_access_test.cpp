// What a client may lock, and what becomes of its sessions when that, or its key, changes.
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_access_test {

constexpr SecretKey kFormerKey{{1, 2, 3, 4}};  // the fixture's

class EngineAccess : public EngineFixture {
 protected:
  static AccessRules may(std::uint16_t namespace_id, Access access) {
    return AccessRules({{namespace_id, namespace_id, access}});
  }
  // As the node does it: the keyring is swapped between two turns, the sessions follow in slices.
  void change_keys(const std::vector<ClientKey>& keys) {
    std::optional<Keyring> next = keyring_.succeeded_by(keys);
    ASSERT_TRUE(next);
    std::swap(keyring_, *next);
    for (std::uint32_t at = 0; at < node_->sessions().capacity();) {
      at = node_->follow_keyring(*next, at, 3, reading());
    }
    std::uint32_t claim = 0;
    ASSERT_TRUE(node_->end_denied_parked(claim, reading()));
  }
  void restrict(const AccessRules& access) { change_keys({{1, "demo", kFormerKey, access}}); }
};

TEST_F(EngineAccess, AReaderMayShareAndAskButNotExclude) {
  restrict(may(0, Access::kRead));
  Client client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kDenied);
  EXPECT_EQ(query(client, "a").status, Status::kOk);
  const Reply shared = acquire(client, "a", 0, Mode::kShared);
  EXPECT_EQ(shared.status, Status::kOk);
  EXPECT_EQ(convert(client, "a", shared.token, Mode::kExclusive).status, Status::kDenied);
  EXPECT_EQ(release(client, "a", shared.token).status, Status::kOk);

  Request semaphore = acquire_request(client, "s", 0, Mode::kSemaphore);
  wire::as<wire::AcquireRequest>(semaphore).permits = 1;
  wire::as<wire::AcquireRequest>(semaphore).permits_max = 2;
  EXPECT_EQ(send(client, semaphore).status, Status::kDenied);
  EXPECT_EQ(acquire_group(client, {"a", "b"}).reply.status, Status::kDenied);
  EXPECT_EQ(node_->gauges().holders.read(), 0U);
}

TEST_F(EngineAccess, AnotherNamespaceIsClosedWhole) {
  restrict(may(7, Access::kWrite));
  Client client = open();
  EXPECT_EQ(acquire(client, "a", 0, Mode::kShared).status, Status::kDenied);
  EXPECT_EQ(query(client, "a").status, Status::kDenied);
  Request inside = acquire_request(client, "a");
  inside.namespace_id = 7;
  EXPECT_EQ(send(client, inside).status, Status::kOk);
  EXPECT_EQ(renew(client).status, Status::kOk);
}

TEST_F(EngineAccess, ANewQuotaCountsTheLocksThatComeAndGoWhileItIsInstalled) {
  Client client = open();
  const std::uint64_t counted = acquire(client, "counted").token;
  EXPECT_EQ(acquire(client, "stays").status, Status::kOk);
  const std::uint64_t uncounted = acquire(client, "uncounted").token;
  NamespaceTable rules({{.id = 0, .locks_max = 3}}, node_->sessions().capacity());
  std::optional<std::uint32_t> cursor = node_->follow_rules(rules, 0, 1);
  EXPECT_EQ(release(client, "uncounted", uncounted).status, Status::kOk);
  EXPECT_EQ(release(client, "counted", counted).status, Status::kOk);
  EXPECT_EQ(acquire(client, "second").status, Status::kOk);
  while (cursor) cursor = node_->follow_rules(rules, *cursor, 1);
  EXPECT_EQ(acquire(client, "third").status, Status::kOk);
  EXPECT_EQ(acquire(client, "fourth").status, Status::kQuota);
}

TEST_F(EngineAccess, ASessionKeepsItsPlaceInANamespaceWhenRulesChange) {
  const auto install = [this](const std::vector<NamespaceOptions>& spaces) {
    NamespaceTable rules(spaces, node_->sessions().capacity());
    for (std::optional<std::uint32_t> at = 0; at;) at = node_->follow_rules(rules, *at, 3);
  };
  Client first = open();
  Client late = open();
  install({{.id = 0, .sessions_max = 1}});
  EXPECT_EQ(acquire(first, "a").status, Status::kOk);
  install({{.id = 5, .sessions_max = 9}, {.id = 0, .sessions_max = 1}});
  EXPECT_EQ(acquire(late, "b").status, Status::kQuota);
  EXPECT_EQ(acquire(first, "c").status, Status::kOk);
  install({});
  EXPECT_EQ(acquire(late, "b").status, Status::kOk);
}

TEST_F(EngineAccess, ARefusalIsRepeatedAsItWas) {
  restrict(may(7, Access::kWrite));
  Client client = open();
  const Request request = acquire_request(client, "a");
  EXPECT_EQ(send(client, request).status, Status::kDenied);
  restrict(may(0, Access::kWrite));
  EXPECT_EQ(send(client, request).status, Status::kDenied) << "the same request has one answer";
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
}

TEST_F(EngineAccess, WhatIsHeldStaysAndWhatIsWaitedForEnds) {
  Client holder = open();
  Client waiter = open();
  const Reply held = acquire(holder, "a");
  EXPECT_EQ(acquire(waiter, "a", kSecond).status, Status::kQueued);
  EXPECT_EQ(acquire_group(waiter, {"a", "b"}, kSecond, 1).reply.status, Status::kQueued);
  restrict(may(0, Access::kRead));
  EXPECT_EQ(pushed().status, Status::kDenied);
  EXPECT_EQ(pushed().status, Status::kDenied);
  EXPECT_TRUE(nothing_pushed());
  EXPECT_EQ(renew(holder).status, Status::kOk);
  EXPECT_EQ(release(holder, "a", held.token).status, Status::kOk);
  EXPECT_EQ(node_->gauges().holders.read(), 0U);
}

TEST_F(EngineAccess, AParkedWaitEndsOnlyIfItLosesItsRight) {
  Client holder = open();
  Client waiter = open();
  acquire(holder, "a");
  for (const Mode mode : {Mode::kExclusive, Mode::kShared, Mode::kExclusive}) {
    Request request = acquire_request(waiter, "a", kSecond, mode);
    request.flags = wire::kMayPark | wire::kOwnHold;
    ASSERT_EQ(send(waiter, request).status, Status::kParked);
  }
  restrict(may(0, Access::kRead));
  EXPECT_EQ(pushed().op, Op::kAskRenewal);
  EXPECT_EQ(query(holder, "a").waiters, 1U);
}

TEST_F(EngineAccess, AClientHasItsQuotaOfLocksInAllItsSessions) {
  change_keys({{1, "demo", kFormerKey, {}, {.locks_max = 3}}});
  Client first = open();
  Client second = open();
  const Reply held = acquire(first, "a");
  EXPECT_EQ(held.status, Status::kOk);
  EXPECT_EQ(acquire(second, "b").status, Status::kOk);
  EXPECT_EQ(acquire(second, "a", kSecond).status, Status::kQueued) << "to wait counts, too";
  EXPECT_EQ(acquire(first, "c").status, Status::kQuota);
  EXPECT_EQ(acquire_group(first, {"c", "d"}).reply.status, Status::kQuota);
  EXPECT_EQ(acquire(first, "a").status, Status::kOk) << "which it has already";
  EXPECT_EQ(release(first, "a", held.token).status, Status::kOk);
  EXPECT_EQ(release(first, "a", held.token).status, Status::kOk);
  EXPECT_EQ(pushed().status, Status::kOk);
  EXPECT_EQ(acquire(first, "c").status, Status::kOk);
  EXPECT_EQ(acquire(first, "d").status, Status::kQuota);
}

TEST_F(EngineAccess, AClientHasItsQuotaOfSessionsAndOfAcquiresASecond) {
  change_keys({{1, "demo", kFormerKey, {}, {.sessions_max = 2, .acquires_per_second_max = 2}}});
  Client client = open();
  static_cast<void>(open());
  wire::OpenRequest third;
  third.client_nonce[0] = 77;
  third.cookie = open_raw(third).cookie;
  EXPECT_EQ(open_raw(third).status, Status::kQuota);
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
  EXPECT_EQ(acquire(client, "b").status, Status::kOk);
  EXPECT_EQ(acquire(client, "c").status, Status::kQuota);
  pass(kSecond / 2);
  EXPECT_EQ(acquire(client, "c").status, Status::kOk);
  change_keys({{1, "demo", kFormerKey}});
  EXPECT_EQ(acquire(client, "d").status, Status::kOk);
}

TEST_F(EngineAccess, AWithdrawnKeyEndsItsSessionsAndTheirLocksGoWithTheLease) {
  Client withdrawn = open(5 * kSecond);
  EXPECT_EQ(acquire(withdrawn, "a").status, Status::kOk);
  Client idle = open(3600 * kSecond);
  change_keys({{2, "other", SecretKey{{9}}}});
  EXPECT_EQ(node_->gauges().sessions_withdrawn.read(), 2U);
  EXPECT_EQ(node_->sessions().active(), 0U);
  EXPECT_EQ(renew(withdrawn).status, Status::kNoSession);
  EXPECT_EQ(renew(idle).status, Status::kNoSession);
  // Its holder may not know yet, and goes by the lease that it was promised.
  pass(4 * kSecond);
  EXPECT_EQ(node_->gauges().holders.read(), 1U);
  pass(2 * kSecond);
  EXPECT_EQ(node_->gauges().holders.read(), 0U);
}

TEST_F(EngineAccess, AnotherKeyUnderTheSameIdEndsTheSessionsOfTheFormer) {
  Client former = open();
  const std::vector<ClientKey> keys{{1, "demo", SecretKey{{5, 6, 7, 8}}}};
  std::optional<Keyring> next = keyring_.succeeded_by(keys);
  std::swap(keyring_, *next);
  Client latter = open();  // before the sessions have been gone through
  EXPECT_EQ(node_->follow_keyring(*next, 0, 100, reading()), node_->sessions().capacity());
  EXPECT_EQ(renew(former).status, Status::kNoSession);
  EXPECT_EQ(renew(latter).status, Status::kOk);
  change_keys(keys);
  EXPECT_EQ(renew(latter).status, Status::kOk) << "nothing has changed for it";
}

}  // namespace engine_access_test
}  // namespace driftlock::test
