// More waits than request slots.
#include "tests/unit/client/session_fixture.hpp"

namespace driftlock::test::client_parking_test {

class Parking : public SessionFixture {
 protected:
  // Waits for another lock take all request slots that waits may have.
  Parking() {
    take(other, "blocked");
    for (int i = 0; i < 4; ++i) ask(core, "blocked");
    world.run(kSecond);
  }
  [[nodiscard]] std::uint64_t parked() const { return gauges.waiters.read() - 4; }

  const client::Completion first = take(other, "job");
};

TEST_F(Parking, KeepsTheOrderOverALossyNetwork) {
  world.faults = {.loss = 0.2, .duplication = 0.2, .delay_spread_ns = kMillisecond};
  std::vector<client::OperationId> waits(40);
  for (auto& each : waits) each = ask(core, "job");
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return parked() == waits.size(); }));
  EXPECT_NE(take(core, "free").lock, nullptr);
  ask(other, "job");
  release(other, "job", first);
  for (const auto id : waits) {
    const client::Completion grant = next(core);
    ASSERT_EQ(grant.id, id);
    EXPECT_FALSE(other.has_completion());
    release(core, "job", grant);
  }
  EXPECT_NE(next(other).lock, nullptr);
}

TEST_F(Parking, GroupsWithoutARequestSlotPoll) {
  client::Operation group;
  group.op = wire::Op::kAcquireGroup;
  group.wait_ns = kNever;
  group.group = {{{0, "blocked"}}};
  for (int i = 0; i < 10; ++i) core.submit(group, world.now());
  group.group = {{{0, "job"}}};
  const auto last = core.submit(group, world.now());
  world.run(kSecond);
  release(other, "job", first);
  const client::Completion grant = next(core);
  EXPECT_EQ(grant.id, last);
  EXPECT_EQ(grant.group.size(), 1U);
}

TEST_F(Parking, ACancelAndATimeoutGiveThePlaceUp) {
  const auto cancelled = ask(core, "job");
  ask(core, "job", 2 * kSecond);
  ASSERT_TRUE(world.run(kSecond, [&] { return parked() == 2; }));
  core.cancel(cancelled, world.now());
  EXPECT_EQ(next(core).reply.status, wire::Status::kCancelled);
  EXPECT_EQ(next(core).reply.status, wire::Status::kTimeout);
  EXPECT_TRUE(world.run(kSecond, [&] { return parked() == 0; }));
}

TEST_F(Parking, AWaitThatHearsNoCallLosesItsPlaceAndAsksAgain) {
  drop_answers({wire::Op::kPlace, wire::Op::kAskRenewal});
  ask(core, "job");
  world.run(kSecond);
  release(other, "job", first);
  release(other, "job", take(other, "job"));
  EXPECT_NE(next(core).lock, nullptr);
}

}  // namespace driftlock::test::client_parking_test
