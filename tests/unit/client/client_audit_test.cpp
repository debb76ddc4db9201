// Client and node compare their holds at each renewal.
#include "tests/unit/client/session_fixture.hpp"

namespace driftlock::test::client_audit_test {

class Audit : public SessionFixture {
 protected:
  // Changes the session's hold of "a" without the client's knowledge, as a bug would.
  void behind_its_back(wire::Op op, std::uint64_t token = 0) {
    wire::ReleaseRequest record;
    record.op = op;
    record.slot = 7;
    record.sequence = 1;
    record.key_length = 1;
    record.key[0] = 'a';
    record.token = token;
    const auto& request = wire::as<wire::Request>(record);
    Engine& engine = world.engine();
    const std::uint32_t session = engine.sessions().find(core.session_id());
    wire::Reply reply;
    engine.handle(
        session, request, engine.prefetch(session, request),
        {.now = node_time(), .received = node_time(), .peer = engine.sessions().at(session).peer},
        reply);
    ASSERT_EQ(reply.status, wire::Status::kOk);
  }
  [[nodiscard]] std::uint64_t repairs() {
    world.run(2 * core.term_ns());
    EXPECT_FALSE(kept.lock->lost());
    return gauges.holds_repaired.read();
  }

  const client::Completion kept = take(core, "kept");
};

TEST_F(Audit, FreesWithinATermWhatTheProgramDoesNotHaveAndWaitsFor) {
  behind_its_back(wire::Op::kAcquire);
  EXPECT_LT(take(core, "a").took_ns, core.term_ns());
  EXPECT_EQ(repairs(), 1U);
}

TEST_F(Audit, LeavesAHoldAloneThatAnUnansweredAcquireHasEntered) {
  behind_its_back(wire::Op::kAcquire);
  const Nanoseconds lease_end_ns = core.lease_end_ns();
  ASSERT_TRUE(world.run(core.term_ns(), [&] { return core.lease_end_ns() != lease_end_ns; }));
  world.run(10 * kMillisecond);
  drop_answers({wire::Op::kAcquire});
  client::Operation again;
  again.op = wire::Op::kAcquire;
  again.name = {0, "a"};
  again.wait_ns = kNever;
  core.submit(again, world.now());
  EXPECT_EQ(repairs(), 0U);
}

TEST_F(Audit, LeavesAHoldAloneThatCameAndWentDuringTheListing) {
  std::vector<std::vector<std::uint8_t>> late;
  const auto op_of = [](auto& bytes) {
    return wire::load<wire::Op>(wire::record(bytes.data(), 0));
  };
  world.script = [&](bool to_node, std::vector<std::uint8_t>& bytes) {
    if (to_node || wire::is_upkeep(op_of(bytes))) return true;
    late.push_back(bytes);
    return false;
  };
  const auto grant_and_release = [&](const std::vector<std::uint8_t>& answer) {
    core.receive(answer, world.now());
    release(core, "a", next(core));
    world.run(kMillisecond);
  };
  client::Operation acquire;
  acquire.op = wire::Op::kAcquire;
  acquire.name = {0, "a"};
  acquire.wait_ns = kNever;

  // Two overlapping acquires cause the same difference at two renewals.
  core.submit(acquire, world.now());
  const Nanoseconds lease_end_ns = core.lease_end_ns();
  ASSERT_TRUE(world.run(core.term_ns(), [&] { return core.lease_end_ns() != lease_end_ns; }));
  world.run(10 * kMillisecond);
  core.submit(acquire, world.now());
  world.run(kMillisecond);
  const auto second_grant = late.back();
  grant_and_release(late.front());
  ASSERT_TRUE(world.run(core.term_ns(), [&] { return op_of(late.back()) == wire::Op::kHeld; }));
  const auto page = late.back();

  grant_and_release(second_grant);
  core.receive(page, world.now());
  EXPECT_EQ(repairs(), 0U);
  EXPECT_EQ(gauges.holders.read(), 1U);
}

TEST_F(Audit, TellsWithinATermWhatTheNodeDoesNotHave) {
  const client::Completion grant = take(core, "a");
  behind_its_back(wire::Op::kRelease, grant.reply.token);
  EXPECT_TRUE(world.run(core.term_ns(), [&] { return grant.lock->lost(); }));
  EXPECT_EQ(repairs(), 1U);
}

TEST_F(Audit, LeavesAGrantAloneWhoseAnswersAreLost) {
  drop_answers({wire::Op::kAcquire});
  ask(core, "a");
  EXPECT_EQ(repairs(), 0U);
  EXPECT_EQ(gauges.holders.read(), 2U);
}

TEST_F(Audit, ARevocationThatARenewalTellsBeforeTheGrantIsRemembered) {
  drop_answers({wire::Op::kAcquire, wire::Op::kNone});
  ask(core, "a");
  world.run(10 * kMillisecond);
  const std::array<std::uint8_t, 1> key{'a'};
  ASSERT_EQ(world.engine().force_release({0, key}, 0, node_time()), 1U);
  const Nanoseconds lease_end_ns = core.lease_end_ns();
  ASSERT_TRUE(world.run(core.term_ns(), [&] { return core.lease_end_ns() != lease_end_ns; }));
  ASSERT_FALSE(core.has_completion());
  drop_answers({});
  EXPECT_TRUE(next(core).lock->lost());
  EXPECT_EQ(repairs(), 0U);
}

TEST_F(Audit, ALateAnswerDoesNotBringARevokedHoldBack) {
  const client::Completion first = take(core, "a");
  drop_answers({wire::Op::kAcquire});
  client::Operation again;
  again.op = wire::Op::kAcquire;
  again.name = {0, "a"};
  core.submit(again, world.now());
  world.run(10 * kMillisecond);
  const std::array<std::uint8_t, 1> key{'a'};
  ASSERT_EQ(world.engine().force_release({0, key}, 0, node_time()), 1U);
  ASSERT_TRUE(world.run(kSecond, [&] { return first.lock->lost(); }));
  drop_answers({});
  EXPECT_TRUE(next(core).lock->lost());
}

}  // namespace driftlock::test::client_audit_test
