// A client that takes grants in advance, with a real node.
#include <gtest/gtest.h>

#include "src/client/routing/cluster_core.hpp"
#include "tests/unit/client/client_world.hpp"

namespace driftlock {
namespace client_advance_test {

using client::Completion;
using client::Event;
using client::EventKind;
using client::HolderState;
using client::Operation;
using client::SessionCore;
using client::SessionOptions;
using test::ClientWorld;

class ClientAdvances : public ::testing::Test {
 protected:
  SessionCore& open(bool takes) {
    SessionOptions options;
    options.take_advances = takes;
    SessionCore& core = world.add_client(options);
    core.open(world.now());
    EXPECT_TRUE(world.run(20 * kSecond, [&] { return core.is_open(); }));
    return core;
  }
  bool advance(const SessionCore& core, Nanoseconds term_ns = kSecond) {
    const ClockReading now{Interval::around(world.now().tai_ns, 1000), 0, ClockState::kSync};
    constexpr std::uint8_t kKey[] = {'k'};
    const LockKey name{1, kKey};
    Engine& engine = world.engine();
    const bool done = engine.grant_in_advance(
        engine.locks().hash(name), name, engine.sessions().find(core.session_id()), term_ns, now);
    world.run(20 * kMillisecond);
    return done;
  }
  [[nodiscard]] static Operation operation(wire::Op op, std::uint64_t token = 0) {
    Operation wanted;
    wanted.op = op;
    wanted.name = client::LockName(1, "k");
    wanted.token = token;
    return wanted;
  }
  // What the operation is answered, within a second.
  Completion run(SessionCore& core, const Operation& wanted) {
    const auto id = core.submit(wanted, world.now());
    Completion completion;
    EXPECT_TRUE(world.run(kSecond + wanted.wait_ns,
                          [&] { return core.next_completion(completion) && completion.id == id; }));
    return completion;
  }
  // Without a word to the node.
  std::optional<Completion> take(SessionCore& core) {
    return core.take_advance(operation(wire::Op::kAcquire), world.now());
  }
  [[nodiscard]] std::uint32_t locks() { return world.engine().locks().locks_in_use(); }

  ClientWorld world;
};

TEST_F(ClientAdvances, AreTakenWithoutAskingAndReleased) {
  SessionCore& core = open(true);
  ASSERT_TRUE(advance(core));
  EXPECT_EQ(core.counters().advances, 1U);
  const auto taken = take(core);
  ASSERT_TRUE(taken.has_value());
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kSafe);
  EXPECT_EQ(core.counters().advances_used, 1U);
  EXPECT_EQ(run(core, operation(wire::Op::kRelease, taken->reply.token)).reply.status,
            wire::Status::kOk);
  EXPECT_EQ(world.engine().gauges().advances_used.read(), 1U);
  EXPECT_EQ(locks(), 0U);
}

TEST_F(ClientAdvances, ThatAreUsedOutlastTheirEnd) {
  SessionCore& core = open(true);
  ASSERT_TRUE(advance(core, 300 * kMillisecond));
  const auto taken = take(core);
  ASSERT_TRUE(taken.has_value());
  world.run(kSecond);
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kSafe);
  EXPECT_EQ(core.locks_held(), 1U);
}

// A program's client goes through ClusterCore, which leaves a session alone that has nothing due.
TEST(ClientAdvancesOfAProgram, AreKeptInTime) {
  Keyring keyring{{{7, "test", SecretKey{{11, 22, 33, 44}}}}};
  EngineOptions engine_options;
  engine_options.sessions = {16, 8};
  engine_options.locks.locks_max = engine_options.locks.claims_max = 64;
  Engine engine(engine_options, keyring, std::pmr::new_delete_resource());
  test::QueuePort port;
  test::SetClock clock;
  NoObserver observer;
  FastPathCounters counters;
  FastPath<test::QueuePort, test::SetClock, NoObserver> path(port, clock, engine, observer,
                                                             counters);
  const Endpoint node{0x0A000001, 4780, {}};
  SessionOptions options;
  options.client_id = 7;
  options.client_key = SecretKey{{11, 22, 33, 44}};
  options.take_advances = true;
  client::ClusterCore core(options, SecretKey{{1, 2, 3, 4}}, {node});
  client::LocalTime now;
  constexpr Nanoseconds kTai = 1'700'000'000 * kSecond;
  // Woken when it asks for that or when something arrives, as the program's thread is.
  bool arrived = false;
  const auto run = [&](Nanoseconds duration_ns) {
    for (const Nanoseconds end = now.local_ns + duration_ns; now.local_ns < end;
         now.local_ns += 100 * kMicrosecond) {
      now.tai_ns = kTai + now.local_ns;
      clock.now_ticks = port.now_ticks = static_cast<std::uint64_t>(now.tai_ns);
      std::array<std::uint8_t, wire::kDatagramBytesMax> out;
      Endpoint to;
      while (arrived || core.wake_at() <= now.local_ns) {
        const std::size_t bytes = core.next_datagram(now, out, to);
        if (bytes == 0) break;
        port.arriving.push_back(
            {{0x0A0000FF, 1000, {}}, {out.begin(), out.begin() + static_cast<long>(bytes)}});
      }
      path.poll();
      arrived = !port.sent.empty();
      for (; !port.sent.empty(); port.sent.pop_front()) {
        core.receive(node, port.sent.front().bytes, now);
      }
    }
  };
  core.open(now);
  run(100 * kMillisecond);
  ASSERT_TRUE(core.is_open());
  constexpr std::uint8_t kKey[] = {'k'};
  const LockKey name{1, kKey};
  const ClockReading reading{Interval::around(now.tai_ns, 1000), 0, ClockState::kSync};
  ASSERT_TRUE(engine.grant_in_advance(engine.locks().hash(name), name,
                                      engine.sessions().find(core.primary().session_id()),
                                      100 * kMillisecond, reading));
  run(10 * kMillisecond);
  Operation acquire;
  acquire.op = wire::Op::kAcquire;
  acquire.name = client::LockName(1, "k");
  const auto taken = core.take_advance(acquire, now);
  ASSERT_TRUE(taken.has_value());
  run(300 * kMillisecond);
  EXPECT_EQ(taken->lock->state(now.local_ns), HolderState::kSafe);
  EXPECT_EQ(engine.gauges().advances_used.read(), 1U);
}

TEST_F(ClientAdvances, UnusedAreGivenBackWhenAnotherAsks) {
  SessionCore& core = open(true);
  SessionCore& other = open(false);
  ASSERT_TRUE(advance(core));
  EXPECT_EQ(run(other, operation(wire::Op::kAcquire)).reply.status, wire::Status::kOk);
  EXPECT_FALSE(take(core).has_value());
}

TEST_F(ClientAdvances, AreOverAtTheirEndUnlessTheNodeHasKeptThem) {
  SessionCore& core = open(true);
  ASSERT_TRUE(advance(core, 300 * kMillisecond));
  const auto taken = take(core);
  ASSERT_TRUE(taken.has_value());
  world.script = [](bool to_node, std::vector<std::uint8_t>&) { return !to_node; };
  world.run(400 * kMillisecond);
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kLost);
}

// The node has kept it, and its answer came late: the holder was told that the lock is gone, and
// nobody but the library can give it back.
TEST_F(ClientAdvances, WhatWasSaidToBeLostAndWasKeptIsGivenBack) {
  SessionCore& core = open(true);
  ASSERT_TRUE(advance(core, 300 * kMillisecond));
  const auto taken = take(core);
  ASSERT_TRUE(taken.has_value());
  world.script = [](bool to_node, std::vector<std::uint8_t>&) { return to_node; };
  world.run(400 * kMillisecond);
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kLost);
  EXPECT_EQ(locks(), 1U);
  world.script = nullptr;
  world.run(kSecond);
  EXPECT_EQ(locks(), 0U);
  EXPECT_EQ(core.locks_held(), 0U);
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kLost);
  bool told = false;
  for (Event event; core.next_event(event);) told = told || event.kind == EventKind::kRevoked;
  EXPECT_TRUE(told);
  EXPECT_EQ(run(core, operation(wire::Op::kAcquire)).reply.status, wire::Status::kOk);
}

// A conversion keeps it as well.
TEST_F(ClientAdvances, WhatWasSaidToBeLostAndWasConvertedIsGivenBack) {
  SessionCore& core = open(true);
  ASSERT_TRUE(advance(core, 300 * kMillisecond));
  const auto taken = take(core);
  ASSERT_TRUE(taken.has_value());
  Operation convert = operation(wire::Op::kConvert, taken->reply.token);
  convert.mode = wire::Mode::kShared;
  core.submit(convert, world.now());
  world.script = [](bool to_node, std::vector<std::uint8_t>&) { return to_node; };
  world.run(400 * kMillisecond);
  EXPECT_EQ(taken->lock->state(world.now().local_ns), HolderState::kLost);
  world.script = nullptr;
  world.run(kSecond);
  EXPECT_EQ(locks(), 0U);
  EXPECT_EQ(core.locks_held(), 0U);
}

TEST_F(ClientAdvances, ASessionOfAFixedTermTakesThemToo) {
  SessionOptions options;
  options.take_advances = true;
  options.fixed_term = true;
  SessionCore& core = world.add_client(options);
  std::uint8_t flags = 0;
  world.script = [&](bool to_node, std::vector<std::uint8_t>& bytes) {
    const auto open = wire::load<wire::OpenRequest>(wire::record(bytes.data(), 0));
    if (to_node && open.op == wire::Op::kOpen) flags = open.flags;
    return true;
  };
  core.open(world.now());
  ASSERT_TRUE(world.run(20 * kSecond, [&] { return core.is_open(); }));
  EXPECT_EQ(flags & (wire::kTakesAdvances | wire::kFixedTerm),
            wire::kTakesAdvances | wire::kFixedTerm);
}

}  // namespace client_advance_test
}  // namespace driftlock
