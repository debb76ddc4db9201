// Two open sessions at one node.
#pragma once

#include <gtest/gtest.h>

#include "tests/unit/client/client_world.hpp"

namespace driftlock::test {

class SessionFixture : public ::testing::Test {
 protected:
  explicit SessionFixture(SessionTable::Limits sessions = {16, 8}) : world(1, sessions) {
    core.open(world.now());
    other.open(world.now());
    EXPECT_TRUE(world.run(kSecond, [this] { return core.is_open() && other.is_open(); }));
  }

  client::OperationId ask(client::SessionCore& by, std::string_view name,
                          Nanoseconds wait_ns = kNever) {
    client::Operation acquire;
    acquire.op = wire::Op::kAcquire;
    acquire.name = {0, name};
    acquire.own_hold = true;
    acquire.wait_ns = wait_ns;
    return by.submit(acquire, world.now());
  }
  client::Completion next(client::SessionCore& of) {
    client::Completion completion;
    EXPECT_TRUE(world.run(20 * kSecond, [&] { return of.next_completion(completion); }));
    return completion;
  }
  client::Completion take(client::SessionCore& by, std::string_view name) {
    ask(by, name);
    return next(by);
  }
  void release(client::SessionCore& by, std::string_view name, const client::Completion& grant) {
    by.release_unwanted({0, name}, grant.reply.token, 0, world.now());
  }
  [[nodiscard]] ClockReading node_time() const {
    return {Interval::around(world.now().tai_ns, 1000), 0, ClockState::kSync};
  }
  // Drops the datagrams to clients whose first record has one of these operations.
  void drop_answers(const std::vector<wire::Op>& ops) {
    world.script = [ops](bool to_node, std::vector<std::uint8_t>& bytes) {
      return to_node ||
             std::ranges::count(ops, wire::load<wire::Op>(wire::record(bytes.data(), 0))) == 0;
    };
  }

  ClientWorld world;
  client::SessionCore& core = world.add_client();
  client::SessionCore& other = world.add_client();
  const EngineGauges& gauges = world.engine().gauges();
};

}  // namespace driftlock::test
