// Sessions that get more request slots while they are open. The node has 8 for each session, and
// lets one session be wide.
#include "tests/unit/client/session_fixture.hpp"

namespace driftlock::test {
namespace client_wide_test {

using client::SessionCore;

class WideSession : public SessionFixture {
 protected:
  WideSession() : SessionFixture({16, 8, 1}) {}

  void begin_burst(SessionCore& by, int count, Nanoseconds wait_ns = 0) {
    for (int i = 0; i < count; ++i) {
      client::Operation acquire;
      acquire.op = wire::Op::kAcquire;
      acquire.name = {0, std::to_string(++names)};
      acquire.own_hold = true;  // so a request that is carried out twice is refused
      acquire.wait_ns = wait_ns;
      by.submit(acquire, world.now(), client::Sending::kAtOnce);
    }
  }
  // Takes `count` locks and releases them. Returns the round trips that taking them needed.
  Nanoseconds burst(SessionCore& by, int count, Nanoseconds wait_ns = 0) {
    const int first = names + 1;
    begin_burst(by, count, wait_ns);
    std::map<client::OperationId, client::Completion> grants;
    Nanoseconds took_ns = 0;
    for (int i = 0; i < count; ++i) {
      const client::Completion grant = next(by);
      EXPECT_NE(grant.lock, nullptr);
      took_ns = grant.took_ns;
      grants[grant.id] = grant;
    }
    for (int name = first; const auto& each : grants)
      release(by, std::to_string(name++), each.second);
    EXPECT_TRUE(world.run(20 * kSecond, [&] { return by.locks_held() == 0; }));
    return took_ns / (2 * world.faults.delay_ns);
  }
  static std::size_t slots_of(const SessionCore& session) {
    return session.save().sequences.size();
  }

  int names = 0;
};

TEST_F(WideSession, IsNotAskedForByACalmClient) {
  burst(core, 5);
  world.run(20 * kSecond);
  EXPECT_EQ(slots_of(core), 8U);
  EXPECT_EQ(gauges.sessions_wide.read(), 0U);
}

TEST_F(WideSession, BeginsWithTheFirstBurstAndAddsNoSlotsForWaits) {
  EXPECT_EQ(burst(core, 60), 2);
  EXPECT_EQ(slots_of(core), wire::kSlotsMax);
  EXPECT_EQ(gauges.sessions_wide.read(), 1U);
  EXPECT_EQ(burst(core, 60), 1);
  EXPECT_EQ(burst(core, 60, kNever), 9);
}

TEST_F(WideSession, KeepsToTheProgramsLimit) {
  client::SessionOptions options;
  options.slots = 20;
  SessionCore& limited = world.add_client(options);
  limited.open(world.now());
  world.run(kSecond);
  burst(limited, 60);
  EXPECT_EQ(slots_of(limited), 20U);
}

TEST_F(WideSession, PassesToARefusedClientAfterItsEnd) {
  burst(core, 60);
  EXPECT_EQ(burst(other, 60), 9);
  core.close(world.now());
  EXPECT_TRUE(world.run(20 * kSecond, [this] { return slots_of(other) == wire::kSlotsMax; }));
  EXPECT_EQ(burst(other, 60), 1);
  EXPECT_EQ(other.counters().sessions_lost, 0U);
}

TEST_F(WideSession, ThatHasEndedSaysSoInItsFormerSlots) {
  burst(core, 60);
  const std::uint32_t ended = world.engine().sessions().find(core.session_id());
  core.close(world.now());
  world.run(kSecond);
  burst(other, 60);
  wire::Request late;
  late.op = wire::Op::kRenew;
  late.slot = 30;
  late.sequence = 1;
  wire::Reply reply;
  world.engine().handle(ended, late, 0, {}, reply);
  EXPECT_EQ(reply.status, wire::Status::kNoSession);
}

TEST_F(WideSession, CarriesOutEachRequestOnceOnABadNetwork) {
  world.faults = {.loss = 0.2, .duplication = 0.3, .delay_spread_ns = 2 * kMillisecond};
  for (int i = 0; i < 20; ++i) burst(core, 60);
  world.run(kSecond);
  EXPECT_EQ(slots_of(core), wire::kSlotsMax);
  EXPECT_EQ(gauges.locks_in_use.read(), 0U);
}

TEST_F(WideSession, IsAskedForAgainAfterARestart) {
  burst(core, 60);
  world.start_node(2);
  world.run(20 * kSecond);
  EXPECT_EQ(slots_of(core), 8U);
  EXPECT_EQ(burst(core, 60), 2);
}

TEST_F(WideSession, KnowsAQuerysAnswerBehindManyDatagrams) {
  burst(core, 60);
  world.faults.delay_ns = 150 * kMillisecond;
  world.run(60 * kSecond);  // the client learns the round trip
  client::Operation query;
  query.op = wire::Op::kTime;
  const client::OperationId asked = core.submit(query, world.now());
  for (int i = 0; i < 200; ++i) {
    world.run(kMillisecond);
    begin_burst(core, 1);
  }
  EXPECT_EQ(next(core).id, asked);
}

}  // namespace client_wide_test
}  // namespace driftlock::test
