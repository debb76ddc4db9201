// The order of the records in a datagram.
#include "tests/unit/client/session_fixture.hpp"

namespace driftlock::test {
namespace client_sending_test {

using RecordOrder = SessionFixture;

TEST_F(RecordOrder, AReleaseLeadsItsDatagram) {
  client::Operation release;
  release.op = wire::Op::kRelease;
  release.name = {0, "held"};
  release.token = take(core, "held").reply.token;
  const std::uint64_t sent = core.counters().sent;
  const client::OperationId first = ask(core, "first");
  const client::OperationId second = ask(core, "second");
  const client::OperationId released = core.submit(release, world.now());
  for (const client::OperationId id : {released, first, second}) EXPECT_EQ(next(core).id, id);
  EXPECT_EQ(core.counters().sent, sent + 1);
}

}  // namespace client_sending_test
}  // namespace driftlock::test
