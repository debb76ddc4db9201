// A client's session with one node, when answers are lost or late.
#include <gtest/gtest.h>

#include "tests/unit/client/client_world.hpp"

namespace driftlock::test {
namespace client_lost_answers_test {

using client::Completion;
using client::Operation;

// The notice that another took the lock over is sent once. It overtook the grant, was of no lock
// that the client knew, and forgotten.
TEST(LostAnswers, ALockTakenOverBeforeItsGrantIsHeardIsLost) {
  ClientWorld world;
  client::SessionCore& first = world.add_client();
  client::SessionCore& second = world.add_client();
  first.open(world.now());
  second.open(world.now());
  ASSERT_TRUE(world.run(kSecond, [&] { return first.is_open() && second.is_open(); }));
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = client::LockName(kFenceNamespace, "a");
  bool grants_arrive = false;
  world.script = [&](bool to_node, std::vector<std::uint8_t>& bytes) {
    const auto reply = wire::load<wire::Reply>(wire::record(bytes.data(), 0));
    return to_node || grants_arrive || reply.op != wire::Op::kAcquire;
  };
  first.submit(operation, world.now());
  world.run(2 * kMillisecond);
  operation.take_over = true;
  second.submit(operation, world.now());
  world.run(2 * kMillisecond);
  grants_arrive = true;
  Completion granted;
  ASSERT_TRUE(world.run(kSecond, [&] { return first.next_completion(granted); }));
  ASSERT_EQ(granted.reply.status, wire::Status::kOk);
  EXPECT_TRUE(granted.lock->lost());
  EXPECT_EQ(first.locks_held(), 0U);
  ASSERT_TRUE(world.run(kSecond, [&] { return second.next_completion(granted); }));
  EXPECT_FALSE(granted.lock->lost());
}

TEST(LostAnswers, AWaitWithoutASlotThatEndsInASilenceTimesOutOnceTheNodeIsHeard) {
  ClientWorld world;
  client::SessionOptions options;
  options.slots = 2;
  client::SessionCore& core = world.add_client(options);
  core.open(world.now());
  ASSERT_TRUE(world.run(kSecond, [&] { return core.is_open(); }));
  Operation operation;
  operation.op = wire::Op::kAcquire;
  operation.name = client::LockName(0, "a");
  operation.own_hold = true;
  operation.wait_ns = kNever;
  Completion told;
  core.submit(operation, world.now());
  ASSERT_TRUE(world.run(kSecond, [&] { return core.next_completion(told); }));
  world.node_up = false;
  core.submit(operation, world.now());  // takes the only slot for acquires, and keeps it
  operation.wait_ns = 500 * kMillisecond;
  const client::OperationId behind = core.submit(operation, world.now());
  EXPECT_FALSE(world.run(kSecond, [&] { return core.has_completion(); }));
  world.node_up = true;
  ASSERT_TRUE(world.run(2 * kSecond, [&] { return core.next_completion(told); }));
  EXPECT_EQ(told.id, behind);
  EXPECT_EQ(told.verdict, client::Verdict::kAnswered);
  EXPECT_EQ(told.reply.status, wire::Status::kTimeout);
}

// Found by fuzz_client. Its user had been told that the node is not reachable, and was told again.
TEST(LostAnswers, AReleaseThatWasGivenUpIsNotCancelled) {
  ClientWorld world;
  client::SessionCore& core = world.add_client();
  Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name = client::LockName(0, "a");
  operation.token = 2;
  const client::OperationId id = core.submit(operation, world.now());
  Completion completion;
  ASSERT_TRUE(
      world.run(2 * operation.patience_ns, [&] { return core.next_completion(completion); }));
  EXPECT_EQ(completion.id, id);
  EXPECT_EQ(completion.verdict, client::Verdict::kUnreachable);
  core.cancel(id, world.now());
  EXPECT_FALSE(core.next_completion(completion));
}

}  // namespace client_lost_answers_test
}  // namespace driftlock::test
