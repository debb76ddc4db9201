// Errors have no signature, so neither a late one nor a forged one may cost a lock.
#include "tests/unit/client/session_fixture.hpp"

namespace client_errors_test {

using namespace driftlock;
using Bytes = std::vector<std::uint8_t>;

class UnsignedErrors : public test::SessionFixture {
 protected:
  static wire::Header header_of(const Bytes& bytes) {
    return wire::load<wire::Header>(bytes.data());
  }
  // Answers the requests of the session with errors, in place of the node. Opens reach the node.
  void forge_errors_for(Nanoseconds duration_ns) {
    std::vector<Bytes> errors;
    world.script = [&, session = core.session_id()](bool to_node, Bytes& bytes) {
      wire::Header header = header_of(bytes);
      if (!to_node || header.session_id != session) return true;
      header.kind = wire::Kind::kError;
      header.length = wire::kErrorBytes;
      header.status = static_cast<std::uint8_t>(wire::Status::kNoSession);
      wire::store(errors.emplace_back(wire::kErrorBytes).data(), header);
      return false;
    };
    core.renew_now(world.now());
    world.run(duration_ns, [&] {
      for (const Bytes& error : std::exchange(errors, {})) core.receive(error, world.now());
      return false;
    });
    world.script = nullptr;
  }
};

TEST_F(UnsignedErrors, LateErrorsOfTheFormerSessionAreIgnored) {
  const client::Completion grant = take(core, "job");
  std::vector<Bytes> late;
  world.script = [&, session = core.session_id()](bool, Bytes& bytes) {
    const wire::Header header = header_of(bytes);
    if (header.kind != wire::Kind::kError || header.session_id != session || late.size() == 2)
      return true;
    late.push_back(bytes);
    return false;
  };
  world.start_node(2, world.now().tai_ns + 10 * kSecond);
  ASSERT_TRUE(world.run(4 * kSecond, [&] { return core.epoch() == 2 && !core.is_reclaiming(); }));
  ASSERT_EQ(late.size(), 2U);
  for (const Bytes& error : late) core.receive(error, world.now());
  EXPECT_EQ(grant.lock->state(world.now().local_ns), client::HolderState::kSafe);
  world.run(20 * kSecond);
  EXPECT_EQ(grant.lock->state(world.now().local_ns), client::HolderState::kSafe);
}

TEST_F(UnsignedErrors, ANewSessionInTheSameEpochDoesNotReplaceOneWithLocks) {
  const client::Completion grant = take(core, "job");
  const std::uint64_t session = core.session_id();
  forge_errors_for(kSecond);
  world.run(20 * kSecond);
  EXPECT_EQ(core.session_id(), session);
  EXPECT_EQ(grant.lock->state(world.now().local_ns), client::HolderState::kSafe);
}

TEST_F(UnsignedErrors, ASessionWithoutLocksIsReplacedAtOnce) {
  const std::uint64_t session = core.session_id();
  forge_errors_for(kSecond);
  EXPECT_TRUE(core.is_open());
  EXPECT_NE(core.session_id(), session);
}

}  // namespace client_errors_test
