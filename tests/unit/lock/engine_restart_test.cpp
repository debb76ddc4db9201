#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_restart_test {

class EngineRestart : public EngineFixture {
 protected:
  // The next life: epoch raised, old leases possibly alive for `grace_ns` more.
  void next_life(Nanoseconds grace_ns = 5 * kSecond) {
    EngineOptions options = small_options();
    options.epoch = ++epoch_;
    options.ready_after_tai_ns = now_ns_ + grace_ns;
    restart(options);
  }

  std::uint32_t epoch_ = small_options().epoch;
};

TEST_F(EngineRestart, HolderReclaimsItsLockUnderItsToken) {
  Client a = open();
  const Reply held = acquire(a, "x");
  EXPECT_NE(held.ticket, 0U);
  next_life();
  a = open();
  const Reply reclaimed = reclaim(a, "x", held.token, held.ticket);
  EXPECT_EQ(reclaimed.status, Status::kOk);
  EXPECT_EQ(reclaimed.token, held.token);
  EXPECT_EQ(reclaimed.ticket, held.ticket);
  EXPECT_EQ(release(a, "x", held.token).status, Status::kOk);
}

TEST_F(EngineRestart, ALateReclaimOfALeftSessionTakesNothing) {
  Client first = open();
  const Reply held = acquire(first, "x");
  next_life();
  Client left = open(5 * kSecond, 0, 0, 7);
  Client used = open(5 * kSecond, 0, 0, 7);
  ASSERT_EQ(reclaim(used, "x", held.token, held.ticket).status, Status::kOk);
  EXPECT_EQ(reclaim(left, "x", held.token, held.ticket).status, Status::kMoving);
  EXPECT_EQ(release(used, "x", held.token).status, Status::kOk);
}

TEST_F(EngineRestart, FreshGrantsWaitForOldLeasesAndHaveHigherTokens) {
  Client a = open();
  const Reply held = acquire(a, "x");
  next_life();
  Client b = open();
  EXPECT_EQ(acquire(b, "x").status, Status::kNotReady);
  EXPECT_EQ(acquire(b, "x", 60 * kSecond).status, Status::kQueued);
  for (int i = 0; i < 3; ++i) {
    pass(1500 * kMillisecond);
    EXPECT_TRUE(nothing_pushed());
    EXPECT_EQ(renew(b, 1).status, Status::kOk);
  }
  pass(1500 * kMillisecond);
  const Reply granted = pushed();
  EXPECT_EQ(granted.status, Status::kOk);
  EXPECT_GT(granted.token, held.token);
}

// The notice of the loss would make the client forget a hold that the node has again.
TEST_F(EngineRestart, AHoldIsNotReclaimedWhileItsLossIsOnItsWay) {
  Client a = open();
  const Reply held = acquire(a, "x");
  next_life();
  a = open(5 * kSecond, wire::kHearsLosses);
  ASSERT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kOk);
  const std::uint8_t name = 'x';
  ASSERT_EQ(node_->force_release({0, {&name, 1}}, 0, reading()), 1U);
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kNotHeld);
}

TEST_F(EngineRestart, ADowngradeIsNeverRefused) {
  Client a = open();
  const Reply held = acquire(a, "x");
  next_life();
  a = open();
  ASSERT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kOk);
  EXPECT_EQ(convert(a, "x", held.token, Mode::kShared).status, Status::kOk);
  EXPECT_EQ(convert(a, "x", held.token, Mode::kExclusive).status, Status::kNotReady);
  EXPECT_EQ(query(a, "x").mode, Mode::kShared);
}

// It was in its own way, and another holder had to go. Found by driftlock-sim --nodes 7.
TEST_F(EngineRestart, TakingPermitsUpTwiceTakesNoneFromOthers) {
  Client a = open();
  Client b = open();
  const auto permits = [&](Client& client, Op op, std::uint16_t count, int slot) {
    Request request = numbered(client, op, "x", slot);
    request.mode = Mode::kSemaphore;
    wire::as<wire::AcquireRequest>(request).permits = count;
    wire::as<wire::AcquireRequest>(request).permits_max = 3;
    return request;
  };
  const Reply one = send(a, permits(a, Op::kAcquire, 1, 0));
  const Reply two = send(b, permits(b, Op::kAcquire, 2, 0));
  next_life();
  a = open();
  b = open();
  const auto take_up = [&](Client& client, const Reply& held, std::uint16_t count, int slot) {
    Request request = permits(client, Op::kReclaim, count, slot);
    wire::as<wire::ReclaimRequest>(request).token = held.token;
    wire::as<wire::ReclaimRequest>(request).ticket = held.ticket;
    return send(client, request).status;
  };
  EXPECT_EQ(take_up(a, one, 1, 0), Status::kOk);
  EXPECT_EQ(take_up(b, two, 2, 0), Status::kOk);
  EXPECT_EQ(take_up(b, two, 2, 1), Status::kOk);
  EXPECT_TRUE(nothing_pushed());
  EXPECT_EQ(std::uint32_t{query(a, "x").holders}, 2U);
}

// In a semaphore a later holder does not mean that the earlier one is gone.
TEST_F(EngineRestart, AnOldTicketTakesNoPermitFromAnEarlierHolder) {
  Client a = open();
  Client b = open();
  Client c = open();
  const auto permit = [&](Client& client, Op op, int slot) {
    Request request = numbered(client, op, "x", slot);
    request.mode = Mode::kSemaphore;
    wire::as<wire::AcquireRequest>(request).permits = 1;
    wire::as<wire::AcquireRequest>(request).permits_max = 2;
    return request;
  };
  const Reply early = send(b, permit(b, Op::kAcquire, 0));
  const Reply given_back = send(a, permit(a, Op::kAcquire, 0));
  ASSERT_EQ(release(a, "x", given_back.token).status, Status::kOk);
  const Reply late = send(c, permit(c, Op::kAcquire, 0));
  next_life();
  a = open();
  b = open();
  c = open();
  const auto take_up = [&](Client& client, const Reply& held) {
    Request request = permit(client, Op::kReclaim, 0);
    wire::as<wire::ReclaimRequest>(request).token = held.token;
    wire::as<wire::ReclaimRequest>(request).ticket = held.ticket;
    return send(client, request).status;
  };
  EXPECT_EQ(take_up(b, early), Status::kOk);
  EXPECT_EQ(take_up(c, late), Status::kOk);
  EXPECT_EQ(take_up(a, given_back), Status::kStaleToken);
  EXPECT_TRUE(nothing_pushed());
  EXPECT_EQ(std::uint32_t{query(a, "x").holders}, 2U);
}

// A promise goes before a limit, and before those who came meanwhile.
TEST_F(EngineRestart, AReclaimNeedsNoRoomInAQuotaAndMindsNoWaiters) {
  Client a = open();
  const Reply held = acquire(a, "x");
  EngineOptions options = small_options();
  options.epoch = ++epoch_;
  options.ready_after_tai_ns = now_ns_ + 5 * kSecond;
  options.namespaces = {{.id = 0, .locks_max = 1}};
  restart(options);
  a = open();
  Client b = open();
  EXPECT_EQ(acquire(b, "y", 60 * kSecond).status, Status::kQueued);
  EXPECT_EQ(acquire(b, "z", 60 * kSecond, Mode::kExclusive, 1).status, Status::kQuota);
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kOk);

  next_life();
  a = open();
  b = open();
  Request semaphore = acquire_request(b, "x", 60 * kSecond, Mode::kSemaphore);
  wire::as<wire::AcquireRequest>(semaphore).permits = 1;
  wire::as<wire::AcquireRequest>(semaphore).permits_max = 2;
  EXPECT_EQ(send(b, semaphore).status, Status::kQueued);
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kOk);
  EXPECT_EQ(pushed().status, Status::kModeConflict);
}

TEST_F(EngineRestart, ATicketOfAFormerKeyIsGoodAndIsReplaced) {
  Client a = open();
  const Reply held = acquire(a, "x");
  EngineOptions options = small_options();
  const FormerTicketKey former{options.ticket_key, options.locks.hash_seed};
  options.epoch = ++epoch_;
  options.ready_after_tai_ns = now_ns_ + 5 * kSecond;
  options.ticket_key = SecretKey{{7, 7, 7, 7}};
  options.locks.hash_seed = 99;
  restart(options);
  a = open();
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kDenied);
  options.former_ticket_keys = {former};
  restart(options);
  a = open();
  EXPECT_EQ(reclaim(a, "y", held.token, held.ticket).status, Status::kDenied);
  const Reply taken_up = reclaim(a, "x", held.token, held.ticket);
  ASSERT_EQ(taken_up.status, Status::kOk);
  EXPECT_NE(taken_up.ticket, held.ticket);
  options.former_ticket_keys.clear();
  ++options.epoch;
  restart(options);
  a = open();
  EXPECT_EQ(reclaim(a, "x", held.token, taken_up.ticket).status, Status::kOk);
}

TEST_F(EngineRestart, ForgedOrBorrowedTicketsAreDenied) {
  Client a = open();
  const Reply held = acquire(a, "x");
  next_life();
  a = open();
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket ^ 1).status, Status::kDenied);
  EXPECT_EQ(reclaim(a, "y", held.token, held.ticket).status, Status::kDenied);
  EXPECT_EQ(reclaim(a, "x", held.token + 1, held.ticket).status, Status::kDenied);
  const Reply fresh = acquire(a, "z");
  EXPECT_EQ(fresh.status, Status::kNotReady);
}

TEST_F(EngineRestart, TicketOfThisLifeIsNoTicket) {
  Client a = open();
  const Reply held = acquire(a, "x");
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kDenied);
}

TEST_F(EngineRestart, LaterHolderBeatsAnOldTicket) {
  Client a = open();
  Client b = open();
  const Reply old = acquire(a, "x");
  release(a, "x", old.token);
  const Reply held = acquire(b, "x");
  next_life();
  a = open();
  b = open();
  EXPECT_EQ(reclaim(a, "x", old.token, old.ticket).status, Status::kOk);
  EXPECT_EQ(reclaim(b, "x", held.token, held.ticket).status, Status::kOk);
  const Reply notice = pushed();
  EXPECT_EQ(notice.status, Status::kRevoked);
  EXPECT_EQ(notice.token, old.token);
  EXPECT_EQ(reclaim(a, "x", old.token, old.ticket).status, Status::kStaleToken);
}

TEST_F(EngineRestart, ReclaimComesTooLateAfterTheHorizon) {
  Client a = open();
  const Reply held = acquire(a, "x");
  next_life(kSecond);
  now_ns_ += kSecond + 2 * kHalfWidth;
  node_->advance(reading());
  a = open();
  EXPECT_EQ(reclaim(a, "x", held.token, held.ticket).status, Status::kNotHeld);
}

TEST_F(EngineRestart, SharedHoldersAllReclaim) {
  Client a = open();
  Client b = open();
  const Reply first = acquire(a, "x", 0, Mode::kShared);
  const Reply second = acquire(b, "x", 0, Mode::kShared);
  next_life();
  a = open();
  b = open();
  Request request = numbered(a, Op::kReclaim, "x", 0);
  request.mode = Mode::kShared;
  wire::as<wire::ReclaimRequest>(request).token = first.token;
  wire::as<wire::ReclaimRequest>(request).ticket = first.ticket;
  EXPECT_EQ(send(a, request).status, Status::kOk);
  wire::as<wire::ReclaimRequest>(request).token = second.token;
  wire::as<wire::ReclaimRequest>(request).ticket = second.ticket;
  EXPECT_EQ(send(b, request).status, Status::kOk);
  EXPECT_EQ(std::uint32_t{query(a, "x").holders}, 2U);
}

TEST_F(EngineRestart, TheHorizonGoesBackWithTheClock) {
  node_->set_lease_horizon(now_ns_ + 3 * kSecond);
  Client a = open(60 * kSecond);
  now_ns_ -= 3 * kSecond;
  jumped_ahead_ns_ -= 3 * kSecond;
  pass(kSecond);
  EXPECT_LT(renew(a).lease_end_ns, now_ns_ + 3 * kSecond);
}

TEST_F(EngineRestart, AStepAfterTheLastTurnShortensNoRecordedLease) {
  pass(kMillisecond);
  Client a = open(60 * kSecond);
  ASSERT_EQ(acquire(a, "x").status, Status::kOk);
  now_ns_ += 3600 * kSecond;
  jumped_ahead_ns_ += 3600 * kSecond;
  EXPECT_GE(node_->leases_given(reading()).last() + jumped_ahead_ns_, now_ns_ + 59 * kSecond);
}

TEST_F(EngineRestart, NoLeaseEndIsPromisedPastTheHorizon) {
  node_->set_lease_horizon(now_ns_ + 3 * kSecond);
  Client a = open(60 * kSecond);
  EXPECT_EQ(renew(a).lease_end_ns, now_ns_ + 3 * kSecond);
  node_->set_lease_horizon(now_ns_ + 120 * kSecond);
  EXPECT_GE(renew(a).lease_end_ns, now_ns_ + 60 * kSecond);
}

TEST_F(EngineFixture, ALostClockTellsNoLeaseEndAfterAStep) {
  Client client = open();
  const Request request = acquire_request(client, "x");
  ASSERT_GT(Nanoseconds{send(client, request).lease_end_ns}, now_ns_);
  now_ns_ += 3600 * kSecond;
  jumped_ahead_ns_ += 3600 * kSecond;
  node_->advance(reading());
  clock_state_ = ClockState::kLost;
  node_->advance(reading());
  const Reply repeated = send(client, request);
  EXPECT_EQ(repeated.status, Status::kOk);
  EXPECT_EQ(Nanoseconds{repeated.lease_end_ns}, 0);
}

}  // namespace engine_restart_test
}  // namespace driftlock::test
