// An engine with standbys: what it tells them of its sessions, and whom it waits for in the slots
// of a failed owner.
#include <gtest/gtest.h>

#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace engine_roster_test {

constexpr std::uint32_t kEpoch = 7;
constexpr std::uint32_t kVersion = 5;
constexpr std::uint64_t kFirstLife = 1;  // of the fixture's first session

class RosterEngine : public EngineFixture {
 protected:
  RosterEngine() {
    EngineOptions options = small_options();
    options.clustered = options.has_peers = options.has_standby = true;
    options.sessions.sessions_max = 64;
    options.locks.locks_max = 2 * kListedLocksMax;
    options.namespaces = {{.id = 0, .fence = true}};
    restart(options);
    node_->set_serve_until(kNever);
    serve_all(kEpoch, kLongAgo);
  }
  void serve_all(std::uint32_t epoch, Nanoseconds leases_until_ns) {
    auto next = std::make_unique<Duties>();
    next->version = kVersion;
    next->slots.fill({DutyState::kServed, false, epoch, leases_until_ns, 0});
    node_->set_duties(next.get());
    duties_ = std::move(next);
    static_cast<void>(node_->drop_foreign(0, node_->locks().locks_max(), reading()));
  }
  static LockKey name(const std::string& key) {
    return {0, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}};
  }
  // As the cluster thread does, with standbys that have not answered yet.
  void confirm_later() {
    pass(kMillisecond);
    for (RosterNews news; node_->roster().next_news(news);) {
      if (const auto* session = std::get_if<SessionNews>(&news))
        listed_[session->session] = *session;
      if (const auto* slots = std::get_if<ListedSlots>(&news)) slots_ = *slots;
    }
  }
  void confirm() {
    confirm_later();
    node_->roster().confirm(node_->roster().news_told());
    pass(kMillisecond);
  }
  void pass_confirming(Nanoseconds ns) {
    for (const Nanoseconds end_ns = now_ns_ + ns; now_ns_ < end_ns; confirm()) {
      pass(100 * kMillisecond);
    }
  }
  Reply acquire_confirmed(Client& client, const std::string& key) {
    const Reply first = acquire(client, key);
    if (first.status != Status::kQueued) return first;
    confirm();
    return pushed();
  }
  // The slots have come from an owner with these sessions.
  void take_over(const std::vector<RosterEntry>& sessions) {
    serve_all(kEpoch + 1, now_ns_ + 60 * kSecond);
    open_window(sessions);
  }
  void open_window(const std::vector<RosterEntry>& sessions) {
    ReclaimWindow::Epochs epochs;
    epochs.fill(kEpoch + 1);
    auto window = std::make_unique<ReclaimWindow>(kVersion, epochs, sessions);
    node_->open_window(window);
  }
  [[nodiscard]] RosterEntry busy(std::uint64_t life) const {
    return {
        {.client_id = 1, .client_life = life, .until_ns = now_ns_ + 3 * kSecond, .any_lock = true},
        {}};
  }
  [[nodiscard]] RosterEntry quiet(std::uint64_t life, const std::string& key) const {
    return {{.client_id = 1, .client_life = life, .until_ns = now_ns_ + 3 * kSecond},
            {print_of(name(key))}};
  }
  Status complete(Client& client, std::uint32_t version) {
    wire::ReclaimCompleteRequest request;
    request.map_version = version;
    return send(client, wire::as<Request>(request)).status;
  }

  std::unique_ptr<Duties> duties_;
  std::map<std::uint32_t, SessionNews> listed_;
  ListedSlots slots_;
};

TEST_F(RosterEngine, OnlyTheFirstGrantOfANameWaitsForTheStandbys) {
  Client client = open();
  EXPECT_EQ(acquire(client, "a").status, Status::kQueued);
  pass(100 * kMillisecond);
  EXPECT_TRUE(nothing_pushed());
  confirm();
  EXPECT_FALSE(listed_[client.session].lease.any_lock);
  EXPECT_EQ(listed_[client.session].entry().locks, std::vector{print_of(name("a"))});
  const Reply held = pushed();
  ASSERT_EQ(release(client, "a", held.token).status, Status::kOk);
  const std::uint64_t told = node_->roster().news_told();
  EXPECT_EQ(acquire(client, "a").status, Status::kOk);
  pass(kMillisecond);
  EXPECT_EQ(node_->roster().news_told(), told);
  EXPECT_EQ(acquire(client, "b").status, Status::kQueued);
}

TEST_F(RosterEngine, ASessionWithManyNamesIsListedWithItsNamespaceAndWaitsNoMore) {
  Client client = open();
  for (std::size_t i = 0; i <= kAskedMax; ++i)
    ASSERT_EQ(acquire_confirmed(client, std::to_string(i)).status, Status::kOk);
  EXPECT_TRUE(listed_[client.session].lease.any_lock);
  EXPECT_EQ(listed_[client.session].entry().namespaces, std::vector<std::uint16_t>{0});
  EXPECT_EQ(acquire(client, "new").status, Status::kOk);
  Request elsewhere = acquire_request(client, "new");
  elsewhere.namespace_id = 5;
  EXPECT_EQ(send(client, elsewhere).status, Status::kQueued);
}

TEST_F(RosterEngine, ASilentBusySessionStopsNoOtherNamespace) {
  Client client = open();
  RosterEntry silent = busy(9);
  silent.namespaces = {5};
  take_over({silent});
  EXPECT_EQ(acquire_confirmed(client, "a").status, Status::kOk);
  Request there = acquire_request(client, "a");
  there.namespace_id = 5;
  EXPECT_EQ(send(client, there).status, Status::kNotReady);
}

TEST_F(RosterEngine, AGroupThatWaitsForAllItsLocksIsNotGrantedUnconfirmed) {
  Client holder = open();
  Client waiter = open();
  const std::uint64_t token = acquire_confirmed(holder, "a").token;
  EXPECT_EQ(acquire_group(waiter, {"a"}, kSecond).reply.status, Status::kQueued);
  EXPECT_EQ(release(holder, "a", token).status, Status::kOk);
  pass(kMillisecond);
  EXPECT_TRUE(nothing_pushed());
  confirm();
  EXPECT_EQ(pushed().status, Status::kOk);
}

// They are its former incarnation's, of whose sessions it knows nothing.
TEST_F(RosterEngine, ANodeThatHasNotJoinedListsNoSlot) {
  node_->set_serve_until(kLongAgo);
  pass_confirming(300 * kMillisecond);
  EXPECT_TRUE(slots_.slots.none());
  node_->set_serve_until(kNever);
  pass_confirming(300 * kMillisecond);
  EXPECT_TRUE(slots_.slots.all());
}

// Not by a sweep over the whole table, which takes a turn for each thousand records.
TEST_F(RosterEngine, ManyFirstGrantsFollowTheirConfirmationInOneTurn) {
  EngineOptions options = node_->options();
  options.locks = {.locks_max = 1U << 17, .claims_max = 256, .long_keys_max = 4};
  restart(options);
  node_->set_serve_until(kNever);
  serve_all(kEpoch, kLongAgo);
  pass(kMillisecond);
  constexpr int kSessions = 50;
  for (int i = 0; i < kSessions; ++i) {
    Client client = open();
    for (int slot = 0; slot < 4; ++slot) {
      const std::string key = std::to_string(4 * i + slot);
      ASSERT_EQ(acquire(client, key, 0, Mode::kExclusive, slot).status, Status::kQueued);
    }
    confirm_later();
  }
  confirm();
  EXPECT_EQ(node_->gauges().holders.read(), 4U * kSessions);
}

TEST_F(RosterEngine, AQuietSessionIsListedWithItsLocks) {
  Client client = open();
  const Reply held = acquire_confirmed(client, "a");
  pass_confirming(kSecond);
  const SessionNews& news = listed_[client.session];
  EXPECT_FALSE(news.lease.any_lock);
  ASSERT_EQ(news.lock_count, 1U);
  EXPECT_EQ(news.locks[0], print_of(name("a")));
  EXPECT_EQ(news.lease.term_ns, 5 * kSecond);
  EXPECT_EQ(release(client, "a", held.token).status, Status::kOk);
  pass_confirming(300 * kMillisecond);
  EXPECT_EQ(news.lock_count, 0U);
  EXPECT_EQ(acquire(client, "b").status, Status::kQueued) << "it is not listed with that";
}

TEST_F(RosterEngine, AClientThatLocksNowAndThenSoonWaitsNoMore) {
  Client client = open(60 * kSecond);
  int put_off = 0;
  for (int i = 0; i < 20; ++i) {
    Reply reply = acquire(client, "a");
    if (reply.status == Status::kQueued) {
      ++put_off;
      confirm();
      reply = pushed();
    }
    ASSERT_EQ(release(client, "a", reply.token).status, Status::kOk);
    pass_confirming(2 * kSecond);
  }
  EXPECT_EQ(put_off, 4);
}

TEST_F(RosterEngine, ASessionWithTooManyLocksStaysBusy) {
  Client client = open();
  for (std::size_t i = 0; i <= kListedLocksMax; ++i) {
    ASSERT_EQ(acquire_confirmed(client, std::to_string(i)).status, Status::kOk);
  }
  pass_confirming(2 * kSecond);
  EXPECT_TRUE(listed_[client.session].lease.any_lock);
}

TEST_F(RosterEngine, AQuietWaiterIsGrantedAtOnce) {
  Client holder = open();
  Client waiter = open();
  const Reply held = acquire_confirmed(holder, "a");
  ASSERT_EQ(acquire(waiter, "a", 4 * kSecond).status, Status::kQueued);
  pass_confirming(kSecond);
  EXPECT_EQ(listed_[waiter.session].lock_count, 1U);
  ASSERT_EQ(release(holder, "a", held.token).status, Status::kOk);
  EXPECT_EQ(pushed().status, Status::kOk);
}

TEST_F(RosterEngine, AClosedSessionLeavesTheRosterAtOnce) {
  Client client = open();
  static_cast<void>(acquire_confirmed(client, "a"));
  send(client, numbered(client, Op::kClose, "", 0));
  confirm();
  EXPECT_FALSE(listed_[client.session].lease.any_lock);
  EXPECT_EQ(listed_[client.session].lock_count, 0U);
}

TEST_F(RosterEngine, ALongerTermIsToldBeforeItIsGiven) {
  Client client = open();
  static_cast<void>(acquire_confirmed(client, "a"));
  Request longer = numbered(client, Op::kRenew, "", 0);
  wire::as<wire::RenewRequest>(longer).term_ns = 60 * kSecond;
  EXPECT_EQ(Nanoseconds{send(client, longer).term_ns}, 5 * kSecond);
  confirm();
  EXPECT_EQ(listed_[client.session].lease.term_ns, 60 * kSecond);
  EXPECT_EQ(Nanoseconds{renew(client).term_ns}, 60 * kSecond);
}

TEST_F(RosterEngine, ASlotIsListedOnceItsEarlierHoldersAreKnown) {
  pass_confirming(300 * kMillisecond);
  EXPECT_TRUE(slots_.slots.all());
  take_over({quiet(9, "a")});
  confirm();
  pass_confirming(300 * kMillisecond);
  EXPECT_EQ(slots_.highest_epoch, kEpoch + 1);
  EXPECT_FALSE(slots_.slots[slot_of(name("a"))]);
  EXPECT_EQ(slots_.slots.count(), kSlotCount - 1);
  pass_confirming(3 * kSecond);
  EXPECT_TRUE(slots_.slots.all());
}

TEST_F(RosterEngine, OnlyTheLocksOfASilentQuietSessionWait) {
  Client client = open(60 * kSecond);
  take_over({quiet(9, "a")});
  EXPECT_EQ(acquire(client, "a").status, Status::kNotReady);
  EXPECT_EQ(acquire_confirmed(client, "b").status, Status::kOk);
  pass_confirming(3100 * kMillisecond);
  EXPECT_EQ(acquire_confirmed(client, "a").status, Status::kOk) << "long before the horizon";
}

TEST_F(RosterEngine, ABusySessionIsAwaitedUntilItsClientHasReclaimed) {
  Client returning = open();
  Client other = open();
  take_over({busy(kFirstLife)});
  EXPECT_EQ(complete(other, kVersion), Status::kOk);
  EXPECT_EQ(complete(returning, kVersion - 1), Status::kOk);
  EXPECT_EQ(acquire(other, "a").status, Status::kNotReady);
  EXPECT_EQ(complete(returning, kVersion), Status::kOk);
  EXPECT_EQ(acquire_confirmed(other, "a").status, Status::kOk);
}

TEST_F(RosterEngine, AClientMayBeQuickerThanTheWindow) {
  Client returning = open();
  serve_all(kEpoch + 1, now_ns_ + 60 * kSecond);
  EXPECT_EQ(complete(returning, kVersion), Status::kOk);
  EXPECT_EQ(acquire(returning, "a").status, Status::kNotReady);
  open_window({busy(kFirstLife)});
  EXPECT_EQ(acquire_confirmed(returning, "a").status, Status::kOk);
}

TEST_F(RosterEngine, AWindowIsOfOneEpoch) {
  Client client = open();
  take_over({});
  serve_all(kEpoch + 2, now_ns_ + 60 * kSecond);
  EXPECT_EQ(acquire(client, "a").status, Status::kNotReady);
}

TEST_F(RosterEngine, ATicketIsGoodOnlyWhileItsLockIsAwaited) {
  Client client = open();
  const Reply a = acquire_confirmed(client, "a");
  const Reply b = acquire_confirmed(client, "b");
  take_over({quiet(kFirstLife, "a")});
  EXPECT_EQ(reclaim(client, "a", a.token, a.ticket).status, Status::kOk);
  EXPECT_EQ(reclaim(client, "b", b.token, b.ticket).status, Status::kNotHeld);
}

// Policy `fence`: the first holder has not heard that it was taken over, and the node that knew has
// failed.
TEST_F(RosterEngine, NoDowngradeIsAnsweredWhileANewerHolderMayCome) {
  Client first = open();
  Client second = open();
  const Reply older = acquire_confirmed(first, "a");
  ASSERT_EQ(acquire(second, "a").status, Status::kBusy);
  confirm();
  Request takes = acquire_request(second, "a");
  takes.flags = wire::kTakeOver;
  const Reply newer = send(second, takes);
  ASSERT_EQ(newer.status, Status::kOk);
  serve_all(kEpoch + 1, now_ns_ + 3 * kSecond);
  ASSERT_EQ(reclaim(first, "a", older.token, older.ticket).status, Status::kOk);
  EXPECT_EQ(convert(first, "a", older.token, Mode::kShared).status, Status::kMoving);
  ASSERT_EQ(reclaim(second, "a", newer.token, newer.ticket).status, Status::kOk);
  EXPECT_EQ(convert(first, "a", older.token, Mode::kShared).status, Status::kNotHeld);
  pass_confirming(3100 * kMillisecond);
  EXPECT_EQ(convert(second, "a", newer.token, Mode::kShared).status, Status::kOk);
}

TEST_F(RosterEngine, AWaiterHearsOfItsDeadlockAndIsStillGranted) {
  Client holder = open();
  Client waiter = open();
  const Reply held = acquire_confirmed(holder, "a");
  const Request waits = acquire_request(waiter, "a", kSecond);
  ASSERT_EQ(send(waiter, waits).status, Status::kQueued);
  confirm();
  node_->note_deadlock(name("a"), 1 + kFirstLife);
  EXPECT_EQ(std::uint32_t{send(waiter, waits).holders}, 0U) << "that is the holder";
  node_->note_deadlock(name("a"), 1 + kFirstLife + 1);
  EXPECT_EQ(std::uint32_t{send(waiter, waits).holders}, 1U);
  ASSERT_EQ(release(holder, "a", held.token).status, Status::kOk);
  EXPECT_EQ(pushed().status, Status::kOk);
}

TEST_F(RosterEngine, AShortWaitForAFreeLockOutlastsTheStandbysReceipt) {
  Client client = open();
  pass_confirming(3 * kSecond);
  ASSERT_EQ(acquire(client, "x", kMillisecond).status, Status::kQueued);
  pass(50 * kMillisecond);
  confirm();
  EXPECT_EQ(pushed().status, Status::kOk);
}

}  // namespace engine_roster_test
}  // namespace driftlock::test
