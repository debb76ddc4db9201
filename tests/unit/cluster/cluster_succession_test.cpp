// A failure soon after another one, or after a hand-over: whom the last owner of a slot waits for.
#include <gtest/gtest.h>

#include "src/cluster/standby.hpp"
#include "tests/unit/cluster/cluster_world.hpp"

namespace driftlock::test {
namespace cluster_succession_test {

EngineOptions with_standby() {
  EngineOptions options;
  options.sessions = {.sessions_max = 64, .slots_per_session = 2};
  options.locks = {.locks_max = 16, .claims_max = 16, .long_keys_max = 4};
  options.clustered = options.has_peers = options.has_standby = true;
  return options;
}

// A node with one lcore, which knows all holders only in the slots that it had at first.
struct Owner {
  explicit Owner(Member& its_member) : member(its_member) {}

  void follow_map() {
    if (std::exchange(map_version, member.map().version) == member.map().version) return;
    const Duties before = duties;
    for (std::size_t i = 0; i < kSlotCount; ++i) {
      const SlotEntry& slot = member.map().slots[i];
      const bool is_own = slot.owner.node == member.self().id;
      duties.slots[i].state = is_own ? DutyState::kServed : DutyState::kForeign;
      duties.slots[i].epoch = slot.epoch;
    }
    roster.follow(&before, duties);
  }
  // The client's id is also the number of its namespace.
  std::uint32_t add_busy_client(std::uint16_t id, bool is_stand_in = false) {
    const std::uint32_t index = ledger.sessions.allocate();
    Session& session = ledger.sessions.at(index);
    session.slot_count = is_stand_in ? 0 : 2;
    session.lease_end_ns = is_stand_in ? kNever : 0;
    session.term_us = 10'000;
    session.client_id = id;
    ledger.sessions.origin(session).client_life = id;
    roster.session_began(index);
    for (std::size_t name = 0; name <= kAskedMax; ++name)
      static_cast<void>(roster.admit(index, name, {.namespace_id = id, .key = {}}));
    return index;
  }
  void end_session(std::uint32_t index) {
    ledger.sessions.at(index).state = SessionState::kFree;
    roster.relist(index);
  }

  Member& member;
  const EngineOptions options = with_standby();
  const Keyring keyring{{}};
  Ledger ledger{options, keyring, std::pmr::new_delete_resource()};
  Roster roster{options, ledger, std::pmr::new_delete_resource()};
  Duties duties;
  std::uint64_t map_version = 0;
  RosterSender sender{member, {&roster}};
  Standby standby{member, &sender};
  ReclaimWindows windows{options, std::pmr::new_delete_resource()};
};

// Node 0 fails first and node 1 next. Node 2 gets `slot_` by way of node 1.
class TwoFailures : public ::testing::Test {
 protected:
  TwoFailures() {
    for (std::size_t i = 0; i < 3; ++i) world_.node(i).term_ns = 5 * kSecond;
    world_.run(10 * kSecond);
    for (std::size_t i = 0; i < 3; ++i) owners_.emplace_back(world_.member(i));
    run(200 * kMillisecond);
    settles_ = false;
    first_session_ = owners_[0].add_busy_client(kFirstClient);
    run(5 * kMillisecond);
  }

  void run(Nanoseconds ns) {
    world_.run(ns, [this] {
      for (std::size_t i = 0; i < owners_.size(); ++i) {
        if (world_.node(i).running) step(owners_[i], world_.reading(world_.node(i)));
      }
      return false;
    });
  }
  void step(Owner& owner, const ClockReading& now) {
    owner.follow_map();
    owner.roster.turn(now, [this](std::uint16_t) { return settles_; });
    for (Standby::Window& each : owner.standby.step(now)) owner.windows.open(each.window, 0);
    for (RosterUpdate& sent : owner.sender.step(now)) {
      if (!world_.node(sent.to - 1).running || !passes_(sent)) continue;
      const RosterUpdate update = read_roster_update(write(sent, now), sent.to).value();
      owner.sender.received(owners_[sent.to - 1].standby.received(update).value());
    }
  }

  void fail_first() {
    const SlotMap before = world_.member(2).map();
    world_.node(0).running = false;
    run(200 * kMillisecond);
    const auto passes_to_second = [&](std::uint16_t slot) {
      return before.slots[slot].owner.node == 1 && world_.serves(world_.node(1), slot);
    };
    while (slot_ < kSlotCount - 1 && !passes_to_second(slot_)) ++slot_;
    ASSERT_TRUE(passes_to_second(slot_));
  }
  // The giver's client ends its session there as soon as the giver knows of the new map.
  void hand_over(std::size_t giver, std::uint32_t session) {
    while (!world_.serves(world_.node(giver), slot_)) ++slot_;
    world_.member(giver).giver().want_move(slot_, {2, 0});
    for (int i = 0; i < 1000 && world_.member(giver).map().slots[slot_].owner.node != 2; ++i)
      run(kMillisecond);
    ASSERT_TRUE(world_.member(giver).map().slots[slot_].handed_over);
    owners_[giver].end_session(session);
    run(20 * kMillisecond);
  }
  [[nodiscard]] bool awaits_first_client(const ReclaimWindow& window) const {
    return window.keeps(0, kFirstClient, world_.now_ns);
  }
  const ReclaimWindow* fail_second() {
    owners_[1].add_busy_client(kSecondClient);
    world_.member(0).giver().drain(true);  // so that node 2 gets the slot
    run(5 * kMillisecond);
    world_.node(1).running = false;
    run(300 * kMillisecond);
    EXPECT_TRUE(world_.serves(world_.node(2), slot_));
    return owners_[2].windows.of(slot_, world_.member(2).map().slots[slot_].epoch);
  }
  void say_complete(std::uint16_t client, std::uint64_t map_version) {
    owners_[2].windows.take(0, {client, client, static_cast<std::uint32_t>(map_version)});
  }

  static constexpr std::uint16_t kFirstClient = 5, kSecondClient = 6, kStranger = 7;
  ClusterWorld world_{3};
  std::deque<Owner> owners_;
  bool settles_ = true;
  std::function<bool(RosterUpdate&)> passes_ = [](RosterUpdate&) { return true; };
  std::uint16_t slot_ = 0;
  std::uint32_t first_session_ = 0;
};

TEST_F(TwoFailures, TheLastOwnerWaitsForTheClientsOfBothAndNoOthers) {
  fail_first();
  const ReclaimWindow* window = fail_second();
  ASSERT_NE(window, nullptr);
  EXPECT_TRUE(window->keeps(0, kSecondClient, world_.now_ns - 250 * kMillisecond));
  EXPECT_FALSE(window->keeps(0, kSecondClient, world_.now_ns));
  EXPECT_FALSE(window->keeps(0, kStranger, world_.now_ns - 250 * kMillisecond));
  // It may have reclaimed at the second owner, with a longer term.
  EXPECT_TRUE(window->keeps(0, kFirstClient, world_.now_ns + kSecond));
  say_complete(kFirstClient, world_.member(2).map().version - 1);
  EXPECT_TRUE(window->keeps(0, kFirstClient, world_.now_ns));
  say_complete(kFirstClient, world_.member(2).map().version);
  EXPECT_FALSE(window->keeps(0, kFirstClient, world_.now_ns));
}

TEST_F(TwoFailures, WithoutTheFirstRosterAllLeasesMustEnd) {
  passes_ = [](const RosterUpdate& update) { return update.from != 1; };
  run(2 * kSecond);
  fail_first();
  EXPECT_EQ(fail_second(), nullptr);
}

TEST_F(TwoFailures, ARosterThatHasFollowedTheSecondFailureDoesNotCount) {
  fail_first();
  passes_ = [](RosterUpdate& update) {
    update.awaited_from = 0;
    return ++update.map_version != 0;
  };
  EXPECT_EQ(fail_second(), nullptr);
}

TEST_F(TwoFailures, AReceiverThatHasNotListedASlotLeavesItToTheGiversRoster) {
  hand_over(0, first_session_);
  const ReclaimWindow* window = fail_second();
  ASSERT_NE(window, nullptr);
  EXPECT_TRUE(awaits_first_client(*window));
  EXPECT_FALSE(window->keeps(0, kStranger, world_.now_ns));
  say_complete(kFirstClient, world_.member(2).map().version);
  EXPECT_FALSE(awaits_first_client(*window));
}

TEST_F(TwoFailures, AGiversRosterDoesNotCountIfTheGiverHasGrantedWithoutThisNode) {
  passes_ = [](const RosterUpdate& update) { return update.from != 1 || update.to != 3; };
  const std::uint32_t unknown = owners_[0].add_busy_client(kStranger);
  run(200 * kMillisecond);
  ASSERT_TRUE(owners_[0].roster.is_confirmed(unknown));
  const std::uint64_t version = world_.member(0).map().version;
  passes_ = [version](const RosterUpdate& update) {
    return update.from != 1 || update.to != 3 || update.map_version > version;
  };
  hand_over(0, unknown);
  run(100 * kMillisecond);
  EXPECT_EQ(fail_second(), nullptr);
}

TEST_F(TwoFailures, AGiverThatGetsItsSlotBackGoesByItsOwnRoster) {
  hand_over(2, owners_[2].add_busy_client(kFirstClient));
  const ReclaimWindow* window = fail_second();
  ASSERT_NE(window, nullptr);
  EXPECT_TRUE(awaits_first_client(*window));
}

TEST_F(TwoFailures, AStandInIsAwaitedUntilTheGiversClientHasReclaimed) {
  hand_over(0, first_session_);
  owners_[1].add_busy_client(kFirstClient, true);
  settles_ = true;
  run(250 * kMillisecond);
  const ReclaimWindow* window = fail_second();
  ASSERT_NE(window, nullptr);
  EXPECT_TRUE(awaits_first_client(*window));
  say_complete(kFirstClient, world_.member(2).map().version);
  EXPECT_FALSE(awaits_first_client(*window));
}

TEST_F(TwoFailures, WithoutTheGiversRosterAStandInIsAwaitedUntilItsEnd) {
  passes_ = [](const RosterUpdate& update) { return update.from == 2; };
  run(2 * kSecond);
  hand_over(0, first_session_);
  owners_[1].add_busy_client(kFirstClient, true);
  settles_ = true;
  run(250 * kMillisecond);
  const ReclaimWindow* window = fail_second();
  ASSERT_NE(window, nullptr);
  say_complete(kFirstClient, world_.member(2).map().version);
  EXPECT_TRUE(awaits_first_client(*window));
}

class Restart : public ::testing::Test {
 protected:
  Restart() {
    world_.options.has_standbys = true;
    world_.run(10 * kSecond);
  }
  bool joins_within(Nanoseconds ns) {
    return world_.run(ns, [this] { return world_.member(0).is_member(); });
  }

  ClusterWorld world_{3};
};

TEST_F(Restart, ANodeThatHasCrashedLeavesItsSlotsToItsStandbys) {
  world_.start(0);
  ASSERT_FALSE(joins_within(3 * world_.options.ownership_ns / 2));
  ASSERT_TRUE(joins_within(world_.options.ownership_ns));
  EXPECT_EQ(world_.member(0).map().count_of(1), 0U);
}

TEST_F(Restart, ItKeepsItsSlotsIfNoOtherNodeMayTakeThem) {
  for (std::size_t i = 0; i < 3; ++i) world_.start(i);
  ASSERT_TRUE(joins_within(3 * world_.options.ownership_ns));
  EXPECT_GT(world_.member(0).map().count_of(1), 0U);
}

}  // namespace cluster_succession_test
}  // namespace driftlock::test
