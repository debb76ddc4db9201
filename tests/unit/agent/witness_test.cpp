// An agent's reports, through a node's fast path.
#include "src/agent/witness.hpp"

#include "src/datapath/fast_path_impl.hpp"
#include "tests/unit/datapath/fake_node.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test::witness_test {

class Witnessing : public EngineFixture {
 protected:
  Witnessing() {
    acquire(holder, "job");
    acquire(waiter, "job", 60 * kSecond);
  }
  // The fixture numbers the lives of its clients from 1.
  Will will_of(std::uint64_t life, std::uint32_t delay_ms = 0) {
    return {derive_witness_key(*keyring_.find(1), life), 1, life, delay_ms, {{1, 4780}}};
  }
  Nanoseconds notify(Witness& witness) {
    const Nanoseconds next_ns = witness.notify(now_ns_, [&](const Endpoint& to, auto bytes) {
      port.arriving.push_back({to, {bytes.begin(), bytes.end()}});
    });
    clock.now_ticks = port.now_ticks = now_ns_;
    path.poll();
    for (const auto& each : std::exchange(port.sent, {})) witness.receive(each.bytes);
    return next_ns;
  }
  Witness bury(const Will& will) {
    Witness witness(will);
    witness.died(now_ns_);
    notify(witness);
    return witness;
  }
  std::uint64_t handed_over() const { return node_->gauges().grants_pushed.read(); }

  Client holder = open();
  Client waiter = open();
  QueuePort port;
  SetClock clock;
  NoObserver observer;
  FastPathCounters counters;
  FastPath<QueuePort, SetClock, NoObserver> path{port, clock, *node_, observer, counters};
};

TEST_F(Witnessing, ADeathHandsTheLockOverInTheSameTurn) {
  Witness witness = bury(will_of(1));
  EXPECT_EQ(handed_over(), 1);
  EXPECT_EQ(notify(witness), kNever);
  bury(will_of(1));
  EXPECT_EQ(renew(waiter, 1).status, Status::kOk);
}

TEST_F(Witnessing, AWillEndsNoOtherClientOfTheSameKey) {
  Will forged = will_of(2);
  forged.client_life = 1;
  Witness witness = bury(forged);
  EXPECT_NE(notify(witness), kNever);
  EXPECT_EQ(node_->sessions().active(), 2);
}

TEST_F(Witnessing, AWillOutlivesARotationOfItsKey) {
  const Will will = will_of(1);
  keyring_ =
      keyring_.succeeded_by({{.id = 1, .name = "", .key = {}, .former_keys = {*keyring_.find(1)}}})
          .value();
  bury(will);
  EXPECT_EQ(handed_over(), 1);
}

TEST_F(Witnessing, WaitsEndAtOnceAndLocksAfterTheDelay) {
  acquire(waiter, "other", 0, Mode::kExclusive, 1);
  acquire(holder, "other", 60 * kSecond);
  Witness witness = bury(will_of(1, 1000));
  EXPECT_EQ(query(waiter, "other").waiters, 0);
  while (handed_over() == 0 && now_ns_ < kStart + 2 * kSecond) {
    pass(kMillisecond);
    notify(witness);
  }
  EXPECT_EQ(now_ns_ - kStart, 1001 * kMillisecond);
}

TEST_F(Witnessing, RecordsThatAreReusedAreFoundUnderTheirNewLife) {
  for (int i = 0; i < 100; ++i) {
    open();
    bury(will_of(nonces_));
    ASSERT_EQ(node_->sessions().active(), 2);
  }
}

TEST(WillFormat, KeepsBothFamiliesAndRefusesWhatIsCut) {
  const Will will{{{1, 2, 3, 4}}, 5, 6, 7, {{0x0A000001, 4780}, {0, 4781, {}, {0x20, 1}}}};
  std::vector<std::uint8_t> bytes = will.encode();
  EXPECT_EQ(Will::decode(bytes).value().nodes, will.nodes);
  EXPECT_EQ(Will::decode(bytes).value().encode(), bytes);
  bytes.pop_back();
  EXPECT_FALSE(Will::decode(bytes));
}

}  // namespace driftlock::test::witness_test
