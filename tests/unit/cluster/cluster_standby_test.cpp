// Rosters between nodes: when an owner waits for a standby, and when a standby goes by its copy.
#include <gtest/gtest.h>

#include "src/cluster/roster_sender.hpp"
#include "src/cluster/standby.hpp"
#include "src/wire/generated/peer_records.hpp"
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_standby_test {

EngineOptions with_standby() {
  EngineOptions options;
  options.sessions = {.sessions_max = 2048, .slots_per_session = 2};
  options.locks = {.locks_max = 16, .claims_max = 16, .long_keys_max = 4};
  options.clustered = options.has_peers = options.has_standby = true;
  return options;
}

constexpr LockKey kName{.namespace_id = 5, .key = {}};

// Node 0 has the roster, node 1 the copy.
class Rosters : public ::testing::Test {
 protected:
  explicit Rosters(std::size_t nodes = 2) : world_(nodes) {
    EXPECT_TRUE(world_.run(10 * kSecond, [&] { return world_.served(1) == kSlotCount / nodes; }));
    world_.run(world_.options.grace_ns);
    for (std::size_t i = 0; i < kSlotCount; ++i) {
      const SlotEntry& slot = world_.member(0).map().slots[i];
      duties_.slots[i].state = slot.owner.node == 1 ? DutyState::kServed : DutyState::kForeign;
      duties_.slots[i].epoch = slot.epoch;
    }
    roster_.follow(nullptr, duties_);
    if (nodes == 3) third_.emplace(world_.member(2));
    run(200 * kMillisecond);
  }

  void run(Nanoseconds ns) {
    world_.run(ns, [this] {
      const ClockReading now = world_.reading(world_.node(0));
      if (world_.node(0).running) {
        roster_.turn(now, [](std::uint16_t) { return true; });
        sender_.prepare_record(now);
        for (const RosterUpdate& update : sender_.step(now)) deliver(write(update, now));
      }
      if (third_) static_cast<void>(third_->step(now));
      for (Standby::Window& window : standby_.step(now)) windows_.push_back(std::move(window));
      return false;
    });
  }
  void deliver(const std::vector<std::uint8_t>& datagram) {
    EXPECT_LE(datagram.size(), wire::datagram_bytes(wire::kOpsSentMax));
    if (const auto update = read_roster_update(datagram, 3))
      return sender_.received(third_.value().received(*update).value());
    if (is_lost_()) return;
    const auto receipt = standby_.received(read_roster_update(datagram, 2).value());
    sender_.received(read_roster_receipt(write(receipt.value(), {}), 1).value());
  }
  std::uint32_t busy_session() {
    const std::uint32_t session = ledger_.sessions.allocate();
    ledger_.sessions.at(session).slot_count = 2;
    ledger_.sessions.at(session).term_us = 1'000'000;
    roster_.session_began(session);
    for (std::size_t name = 0; name <= kAskedMax; ++name)
      EXPECT_FALSE(roster_.admit(session, name, kName));
    return session;
  }
  void cut_from_peers() {
    is_lost_ = [] { return true; };
    world_.node(0).reaches_peers = false;
    run(500 * kMillisecond);
  }
  void fail_owner() {
    world_.node(0).running = false;
    run(500 * kMillisecond);
    ASSERT_EQ(world_.served(1), kSlotCount);
  }

  const EngineOptions options_ = with_standby();
  const Keyring keyring_{{}};
  Ledger ledger_{options_, keyring_, std::pmr::new_delete_resource()};
  Roster roster_{options_, ledger_, std::pmr::new_delete_resource()};
  Duties duties_;
  ClusterWorld world_;
  RosterSender sender_{world_.member(0), {&roster_}};
  Standby standby_{world_.member(1)};
  std::optional<Standby> third_;
  std::function<bool()> is_lost_ = [] { return false; };
  std::vector<Standby::Window> windows_;
};

TEST_F(Rosters, TheNextOwnerWaitsForTheListedSessionsAndTheirTerms) {
  EXPECT_EQ(sender_.standbys(), 1U);
  const std::uint32_t session = busy_session();
  run(5 * kMillisecond);
  EXPECT_TRUE(roster_.is_confirmed(session));
  const Nanoseconds failed_ns = world_.now_ns;
  fail_owner();
  ASSERT_EQ(windows_.size(), 1U);
  EXPECT_EQ(windows_[0].sessions, 1U);
  EXPECT_TRUE(windows_[0].window->keeps(0, kName.namespace_id, failed_ns + kSecond));
  EXPECT_FALSE(windows_[0].window->keeps(0, kName.namespace_id + 1, failed_ns));
  EXPECT_FALSE(windows_[0].window->keeps(0, kName.namespace_id, world_.now_ns + kSecond));
}

// The standby sees the gap of its own lease and the new map in one step.
TEST_F(Rosters, ACopyOutlastsAGapOfTheStandbysLease) {
  busy_session();
  run(5 * kMillisecond);
  world_.node(0).running = false;
  world_.store_up = false;
  world_.run(300 * kMillisecond);
  world_.store_up = true;
  ASSERT_TRUE(world_.run(kSecond, [this] { return world_.served(1) == kSlotCount; }));
  ASSERT_EQ(world_.member(1).counters().lapses, 1U);
  run(20 * kMillisecond);
  EXPECT_EQ(windows_.size(), 1U);
}

// Promises carry the owner for a whole grace, in which its record does not change.
TEST_F(Rosters, AnOldCopyCountsIfTheStandbyHasHadTheCoordinatorThroughout) {
  busy_session();
  world_.member(0).tenure().renew_soon();
  run(20 * kMillisecond);
  world_.node(0).reaches_store = false;
  world_.member(0).tenure().renew_soon();
  run(world_.options.grace_ns + kSecond);
  ASSERT_EQ(world_.served(1), kSlotCount);
  EXPECT_EQ(windows_.size(), 1U);
}

TEST_F(Rosters, AStandbyThatIsLeftBehindKnowsItByTheRecord) {
  is_lost_ = [] { return true; };
  const std::uint32_t session = busy_session();
  run(5 * kMillisecond);
  EXPECT_FALSE(roster_.is_confirmed(session));
  run(kSecond);
  EXPECT_TRUE(roster_.is_confirmed(session));
  EXPECT_EQ(sender_.standbys(), 0U);
  fail_owner();
  EXPECT_TRUE(windows_.empty());
}

TEST_F(Rosters, AnOwnerThatNoPeerHearsLeavesItsRosterInItsRecord) {
  cut_from_peers();
  const std::uint32_t session = busy_session();
  run(3 * world_.options.renew_ns);
  EXPECT_TRUE(roster_.is_confirmed(session));
  fail_owner();
  ASSERT_EQ(windows_.size(), 1U);
  EXPECT_EQ(windows_[0].sessions, 1U);
}

TEST_F(Rosters, ItConfirmsNothingThatNeitherItsRecordNorItsStandbyHas) {
  cut_from_peers();
  world_.node(0).reaches_store = false;
  const std::uint32_t session = busy_session();
  run(50 * kMillisecond);
  EXPECT_FALSE(roster_.is_confirmed(session));
  is_lost_ = [] { return false; };
  run(kSecond);
  EXPECT_TRUE(roster_.is_confirmed(session));
}

TEST_F(Rosters, AfterTheGraceItsRecordHasNoRosterAndNothingWaitsForIt) {
  cut_from_peers();
  ASSERT_FALSE(world_.member(1).peers().at(1).record.roster.empty());
  run(world_.options.grace_ns);
  EXPECT_TRUE(world_.member(1).peers().at(1).record.roster.empty());
  const std::uint32_t session = busy_session();
  run(2 * kMillisecond);
  EXPECT_TRUE(roster_.is_confirmed(session));
}

// The parameter is the time between the two failures, in milliseconds.
class RostersOfThree : public Rosters, public ::testing::WithParamInterface<int> {
 protected:
  RostersOfThree() : Rosters(3) {}

  void cut_off_standby() {
    is_lost_ = [] { return true; };
    world_.node(1).reaches_peers = false;
  }
};

TEST_P(RostersOfThree, AStandbyThatIsCutOffBeforeTheOwnerFailsFindsTheRosterInTheRecord) {
  busy_session();
  run(5 * kMillisecond);
  cut_off_standby();
  const std::uint32_t session = busy_session();
  run(GetParam() * kMillisecond);
  const std::size_t confirmed = roster_.is_confirmed(session) ? 2 : 1;
  world_.node(0).running = false;
  run(500 * kMillisecond);
  ASSERT_EQ(windows_.size(), 1U);
  EXPECT_GE(windows_[0].sessions, confirmed);
}

TEST_P(RostersOfThree, MeanwhileASessionWaitsForAWriteButNotForTheNextRenewal) {
  world_.store_delay_ns = kMillisecond;
  cut_off_standby();
  run(world_.options.ownership_ns + GetParam() * kMillisecond);
  const std::uint32_t session = busy_session();
  run(world_.options.renew_ns / 2);
  EXPECT_TRUE(roster_.is_confirmed(session));
}

INSTANTIATE_TEST_SUITE_P(Apart, RostersOfThree,
                         ::testing::Values(10, 20, 30, 40, 50, 60, 80, 150, 300));

TEST_F(Rosters, ARosterThatIsTooLongForARecordIsLeftOut) {
  for (int i = 0; i < 1000; ++i) busy_session();
  run(100 * kMillisecond);
  is_lost_ = [] { return true; };
  world_.node(0).reaches_peers = false;
  run(200 * kMillisecond);
  EXPECT_TRUE(world_.member(0).self().roster.empty());
  EXPECT_EQ(world_.served(0), kSlotCount / 2);
}

// A client that knows of the take-over may end its session at the former owner.
TEST_F(Rosters, AnOwnerWithoutItsLeaseDropsNoSession) {
  const std::uint32_t session = busy_session();
  run(5 * kMillisecond);
  world_.store_up = world_.node(0).reaches_peers = false;
  run(2 * world_.options.ownership_ns);
  ASSERT_EQ(world_.served(0), 0U);
  ledger_.sessions.at(session).state = SessionState::kEnding;
  roster_.relist(session);
  run(5 * kMillisecond);
  EXPECT_EQ(sender_.whole().sessions.size(), 1U);
  world_.store_up = world_.node(0).reaches_peers = true;
  run(kSecond);
  EXPECT_TRUE(sender_.whole().sessions.empty());
}

// Its promises go on, as those of a node do that is restarted at once.
TEST_F(Rosters, ASilentStandbyHoldsUpASessionForTwoRenewalsAtMost) {
  for (int phase = 0; phase < 10; ++phase) {
    is_lost_ = [] { return false; };
    run(kSecond + 100 * kMillisecond * phase);
    ASSERT_EQ(sender_.standbys(), 1U);
    is_lost_ = [] { return true; };
    const std::uint32_t session = busy_session();
    run(2 * world_.options.renew_ns);
    EXPECT_TRUE(roster_.is_confirmed(session)) << phase;
  }
}

TEST_F(Rosters, ALongBacklogGetsThroughLosses) {
  is_lost_ = [] { return true; };
  constexpr std::size_t kSessions = 2000;
  for (std::size_t i = 0; i < kSessions; ++i) busy_session();
  const auto keep_busy = [this] {
    for (std::uint32_t i = 0; i < kSessions; ++i) static_cast<void>(roster_.admit(i, 0, kName));
  };
  for (int i = 0; i < 40; ++i) {
    if (i == 10) is_lost_ = [count = 0]() mutable { return ++count % 7 == 0; };
    keep_busy();
    run(100 * kMillisecond);
  }
  is_lost_ = [] { return false; };
  run(50 * kMillisecond);
  EXPECT_EQ(sender_.standbys(), 1U);
  fail_owner();
  ASSERT_EQ(windows_.size(), 1U);
  EXPECT_EQ(windows_[0].sessions, kSessions);
}

// The first part of one round is lost; that of the next leaves out an entry that has changed again.
TEST_F(Rosters, PartsOfTwoRoundsMakeNoCopy) {
  Standby standby(world_.member(1));
  RosterUpdate first_part;
  first_part.from = 1;
  first_part.through = 12;
  first_part.newest = 30;
  RosterUpdate late_last_part = first_part;
  late_last_part.after = 10;
  late_last_part.through = late_last_part.newest = 20;
  EXPECT_EQ(standby.received(first_part).value().received, 12U);
  EXPECT_EQ(standby.received(late_last_part).value().kept, 0U);
}

}  // namespace cluster_standby_test
}  // namespace driftlock::test
