// The engine's parts, each by itself: no requests, only what they keep.
#include <gtest/gtest.h>

#include "src/lock/queues.hpp"

namespace driftlock {
namespace engine_parts_test {

constexpr Nanoseconds kStart = 1'700'000'000 * kSecond;

EngineOptions small_options(bool clustered) {
  EngineOptions options;
  options.sessions = {.sessions_max = 8, .slots_per_session = 4};
  options.locks = {.locks_max = 2048, .claims_max = 4096, .long_keys_max = 4, .hash_seed = 7};
  options.epoch = 3;
  options.clustered = clustered;
  return options;
}

ClockReading at(Nanoseconds since_start_ns) {
  return {Interval::around(kStart + since_start_ns, kMillisecond), 0, ClockState::kSync, 0, 0};
}

LockKey named(std::string_view key) {
  return {0, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}};
}

// All of them, as Engine puts them together.
struct Parts {
  explicit Parts(bool clustered = false) : options(small_options(clustered)) {
    static_cast<void>(authority.leases.look_at_clock(at(0)));
    claims.waits.turn(at(0), 1, [](std::uint32_t) {});
    claims.early.turn(at(0), 1);
  }

  std::uint32_t session(std::uint8_t flags = 0, Nanoseconds term_ns = 5 * kSecond) {
    const std::uint32_t index = ledger.sessions.allocate();
    Session& made = ledger.sessions.at(index);
    made.client_id = 1;
    made.slot_count = 4;
    ledger.clients.session_began(index, 1);
    wire::OpenRequest request;
    request.flags = flags;
    request.term_ns = term_ns;
    authority.leases.begin(index, made, request, at(0));
    return index;
  }
  std::uint32_t lock(const std::string& key) {
    wire::Status why_not = wire::Status::kOk;
    return ledger.find_or_create(ledger.locks.hash(named(key)), named(key), kRwPermits, why_not);
  }
  std::uint32_t hold(std::uint32_t lock, std::uint32_t session) {
    return claims.holds.grant(lock, session, kRwPermits, 0, at(0));
  }
  std::uint32_t wait(std::uint32_t lock, std::uint32_t session, std::uint8_t slot = 0) {
    RequestSlot& asked = ledger.sessions.slot(session, slot);
    asked.op = wire::Op::kAcquire;
    asked.state = SlotState::kWaiting;
    asked.waiter = claims.waits.add(
        lock, session, {.permits = kRwPermits, .request_slot = slot, .wait_ns = kSecond}, at(0));
    return asked.waiter;
  }
  [[nodiscard]] std::uint32_t holder_session(std::uint32_t lock) const {
    const std::uint32_t holder = ledger.locks.first_holder(lock);
    return holder == kNil ? kNil : std::uint32_t{ledger.locks.claim(holder).session};
  }

  std::pmr::memory_resource* memory = std::pmr::new_delete_resource();
  const EngineOptions options;
  Keyring keyring{{{1, "demo", SecretKey{{1, 2, 3, 4}}}}, 1};
  Ledger ledger{options, keyring, memory};
  Outputs out{ledger, memory};
  Authority authority{ledger, memory};
  Claims claims{ledger, out, authority, memory};
  Queues queues{ledger, out, authority, claims};
};

TEST(ClockFloor, IsTheLeastOfTwoWindows) {
  ClockFloor floor;
  const auto after = [&](Nanoseconds window, Nanoseconds offset_ns) {
    const Nanoseconds now_ns = window * (ClockFloor::kWindowNs + kSecond);
    floor.record(now_ns, now_ns - offset_ns);
    return floor.offset_ns();
  };
  EXPECT_EQ(after(1, 30), 30);
  EXPECT_EQ(after(1, -10), -10);
  EXPECT_EQ(after(2, 20), -10);
  EXPECT_EQ(after(2, 25), -10);
  EXPECT_EQ(after(3, 3600 * kSecond), 20);
  EXPECT_EQ(after(4, 3600 * kSecond), 3600 * kSecond);
  EXPECT_EQ(after(4, 5), 5);
}

TEST(Leases, AnEndNeverGoesBackNorPastTheHorizon) {
  Parts parts;
  Session& session = parts.ledger.sessions.at(parts.session());
  const Nanoseconds before_ns = session.lease_end_ns;
  parts.authority.leases.extend(session, at(0), 1000);
  EXPECT_EQ(session.lease_end_ns, before_ns);
  parts.authority.leases.set_horizon(kStart + 7 * kSecond);
  parts.authority.leases.extend(session, at(3 * kSecond), 5'000'000);
  EXPECT_EQ(session.lease_end_ns, kStart + 7 * kSecond);
  // What was wanted is known, so that the horizon can follow.
  EXPECT_EQ(parts.authority.leases.end_wanted(), kStart + 8 * kSecond + kMillisecond);
}

TEST(Leases, TheLongestLeaseIncludesTheLockDelayAndNeverShrinks) {
  Parts parts;
  Leases& leases = parts.authority.leases;
  const std::uint32_t index = parts.session(0, 0);
  EXPECT_EQ(leases.longest(), 5 * kSecond);
  parts.ledger.sessions.at(index).lock_delay_ms = 2000;
  leases.want_term(index, 30 * kSecond);
  EXPECT_EQ(leases.longest(), 32 * kSecond);
  leases.want_term(index, kSecond);
  EXPECT_EQ(leases.longest(), 32 * kSecond);
}

TEST(Leases, ATermIsTheNodesUntilItsClientAsksForOne) {
  Parts parts;
  const std::uint32_t index = parts.session(0, 0);
  parts.authority.leases.want_term(index, 0);
  EXPECT_EQ(parts.authority.leases.term_kind(index), TermKind::kDefault);
  parts.authority.leases.want_term(index, 2 * kSecond);
  EXPECT_EQ(parts.authority.leases.term_kind(index), TermKind::kAsked);
  EXPECT_EQ(parts.authority.leases.wanted_us(index), 2'000'000U);
}

TEST(Leases, AFixedTermStaysFixed) {
  Parts parts;
  const std::uint32_t index = parts.session(wire::kFixedTerm);
  parts.authority.leases.want_term(index, 2 * kSecond);
  EXPECT_TRUE(parts.authority.leases.is_fixed(index));
}

TEST(Leases, ARenewalProvesNoAnswerOfAnEarlierRound) {
  Parts parts;
  Leases& leases = parts.authority.leases;
  const std::uint32_t index = parts.session();
  EXPECT_TRUE(leases.note_renewal(index));
  leases.set_reach_round(1);
  EXPECT_FALSE(leases.note_renewal(index));
  leases.set_reach_round(2);
  EXPECT_FALSE(leases.note_renewal(index));
  EXPECT_TRUE(leases.note_renewal(index));
}

TEST(SlotOwnership, ATokenIsHigherThanAllBefore) {
  Parts parts;
  const std::uint32_t lock = parts.lock("a");
  std::uint64_t last = std::uint64_t{parts.options.epoch} << kTokenCounterBits;
  for (int i = 0; i < 100; ++i) {
    const std::uint64_t token = parts.authority.ownership.new_token(lock);
    ASSERT_GT(token, last);
    last = token;
  }
}

TEST(SlotOwnership, WhatHadAnotherOwnerMeanwhileIsEmptiedBeforeItIsServed) {
  Parts parts(true);
  Duties first;
  first.slots.fill({DutyState::kServed, false, 5, kLongAgo, 0});
  RequestSlot slot;
  EXPECT_FALSE(parts.authority.ownership.serves(named("a"), at(0), slot));
  EXPECT_EQ(slot.status, wire::Status::kWrongOwner);
  parts.authority.ownership.set_serve_until(kStart + kSecond, 0);
  parts.authority.ownership.set_duties(&first);
  EXPECT_TRUE(parts.authority.ownership.serves(named("a"), at(0), slot));
  EXPECT_FALSE(parts.authority.ownership.serves(named("a"), at(2 * kSecond), slot));
  Duties second = first;
  for (SlotDuty& duty : second.slots) duty.epoch = 7;
  parts.authority.ownership.set_duties(&second);
  EXPECT_FALSE(parts.authority.ownership.serves(named("a"), at(0), slot));
  EXPECT_EQ(slot.status, wire::Status::kMoving);
  parts.authority.ownership.forget_returned();
  EXPECT_TRUE(parts.authority.ownership.serves(named("a"), at(0), slot));
}

TEST(Queues, ServeInTheOrderOfArrival) {
  Parts parts;
  const std::uint32_t lock = parts.lock("a");
  const std::uint32_t first = parts.session();
  const std::uint32_t second = parts.session();
  const std::uint32_t third = parts.session();
  const std::uint32_t held = parts.hold(lock, first);
  parts.wait(lock, second);
  parts.wait(lock, third);
  parts.claims.holds.give_back(held, at(0));
  EXPECT_EQ(parts.holder_session(lock), kNil);  // not before the list is worked off
  parts.queues.serve(at(0));
  EXPECT_EQ(parts.holder_session(lock), second);
  EXPECT_EQ(parts.ledger.sessions.slot(third, 0).state, SlotState::kWaiting);
}

TEST(Queues, AWaiterThatIsSuspectLetsTheNextGoFirst) {
  Parts parts;
  const std::uint32_t lock = parts.lock("a");
  const std::uint32_t held = parts.hold(lock, parts.session());
  const std::uint32_t suspect = parts.session();
  const std::uint32_t other = parts.session();
  parts.wait(lock, suspect);
  parts.wait(lock, other);
  parts.ledger.suspects.add(suspect);
  parts.claims.holds.give_back(held, at(0));
  parts.queues.serve(at(0));
  EXPECT_EQ(parts.holder_session(lock), other);
  EXPECT_EQ(parts.ledger.sessions.slot(suspect, 0).state, SlotState::kWaiting);
}

// More locks become free at once than the list has room for: nobody waits for ever.
TEST(Queues, WhatFindsTheListFullIsServedLater) {
  Parts parts;
  const std::uint32_t holder = parts.session();
  const std::uint32_t waiter = parts.session();
  constexpr std::uint32_t kLocks = 1500;
  std::vector<std::uint32_t> locks;
  for (std::uint32_t i = 0; i < kLocks; ++i) {
    locks.push_back(parts.lock("lock " + std::to_string(i)));
    static_cast<void>(parts.hold(locks.back(), holder));
    static_cast<void>(parts.wait(locks.back(), waiter));
  }
  for (const std::uint32_t lock : locks) {
    parts.claims.holds.give_back(parts.ledger.locks.first_holder(lock), at(0));
  }
  parts.queues.serve(at(0));
  for (int turn = 0; turn < 4; ++turn) parts.queues.resume(at(0));
  for (const std::uint32_t lock : locks) ASSERT_EQ(parts.holder_session(lock), waiter);
}

TEST(Groups, EndingOneServesWhoWaitedForWhatItHad) {
  Parts parts;
  const std::uint32_t taken = parts.lock("taken");
  static_cast<void>(parts.hold(taken, parts.session()));
  const std::uint32_t session = parts.session();
  const std::uint32_t other = parts.session();
  wire::AcquireGroupRequest request;
  request.slot = 1;
  request.wait_ns = kSecond;
  const std::array<GroupLock, 2> locks{
      {{named("free"), parts.ledger.locks.hash(named("free")), kRwPermits},
       {named("taken"), parts.ledger.locks.hash(named("taken")), kRwPermits}}};
  RequestSlot& slot = parts.ledger.sessions.slot(session, 1);
  slot.op = wire::Op::kAcquireGroup;
  parts.claims.groups.acquire(session, request, locks, slot, at(0));
  ASSERT_EQ(slot.state, SlotState::kWaiting);
  const std::uint32_t free = parts.lock("free");
  EXPECT_EQ(parts.ledger.locks.claim(parts.ledger.locks.first_holder(free)).depth, 0U);
  parts.wait(free, other);
  parts.claims.groups.end(slot.group, wire::Status::kTimeout, true);
  parts.queues.serve(at(0));
  EXPECT_EQ(slot.status, wire::Status::kTimeout);
  EXPECT_EQ(parts.holder_session(free), other);
  EXPECT_EQ(parts.ledger.locks.waiters(taken), 0U);
}

TEST(EarlyGrants, OneThatIsNotUsedGoesToWhoWaitsWhenItIsOver) {
  Parts parts;
  const std::uint32_t lock = parts.lock("a");
  const std::uint32_t expected = parts.session();
  const std::uint32_t other = parts.session();
  ASSERT_TRUE(parts.claims.early.make(lock, expected, 100 * kMillisecond, at(0)));
  parts.wait(lock, other);
  parts.claims.early.turn(at(50 * kMillisecond), 16);
  parts.queues.serve(at(50 * kMillisecond));
  EXPECT_EQ(parts.holder_session(lock), expected);
  parts.claims.early.turn(at(200 * kMillisecond), 16);
  parts.queues.serve(at(200 * kMillisecond));
  EXPECT_EQ(parts.holder_session(lock), other);
  EXPECT_EQ(parts.out.gauges.advances_expired.read(), 1U);
}

TEST(EarlyGrants, OneThatIsUsedIsAnOrdinaryHold) {
  Parts parts;
  const std::uint32_t lock = parts.lock("a");
  const std::uint32_t session = parts.session();
  ASSERT_TRUE(parts.claims.early.make(lock, session, 100 * kMillisecond, at(0)));
  parts.claims.early.use(parts.claims.early.on(lock), kMillisecond, at(10 * kMillisecond));
  EXPECT_EQ(parts.claims.early.on(lock), kNil);
  parts.claims.early.turn(at(200 * kMillisecond), 16);
  EXPECT_EQ(parts.holder_session(lock), session);
}

}  // namespace engine_parts_test
}  // namespace driftlock
