// The place in a queue by which a wait is forecast.
#include "engine_fixture.hpp"

namespace driftlock::test {
namespace queue_place_test {

class QueuePlaceTest : public EngineFixture {
 protected:
  // In mean holds, if the present turn has just begun.
  double wait_of_next(Mode mode, std::uint16_t permits = 0) {
    Client client = open();
    Request request = acquire_request(client, "x", kSecond, mode);
    wire::as<wire::AcquireRequest>(request).permits = permits;
    wire::as<wire::AcquireRequest>(request).permits_max = permits == 0 ? 0 : 2;
    const Reply reply = send(client, request);
    if (reply.status != Status::kQueued) return 0;
    const QueuePlace place =
        node_
            ->queue_place(client.session, request, node_->prefetch(client.session, request), reply,
                          reading())
            .value();
    return (place.ahead + 1) * place.turn_length;
  }
};

TEST_F(QueuePlaceTest, EachWriterTakesATurn) {
  for (const double holds : {0, 1, 2, 3}) EXPECT_EQ(wait_of_next(Mode::kExclusive), holds);
}

TEST_F(QueuePlaceTest, ReadersInARowShareATurn) {
  EXPECT_EQ(wait_of_next(Mode::kExclusive), 0);
  for (int reader = 0; reader < 3; ++reader) EXPECT_EQ(wait_of_next(Mode::kShared), 1);
  EXPECT_EQ(wait_of_next(Mode::kExclusive), 2);
  for (int reader = 0; reader < 2; ++reader) EXPECT_EQ(wait_of_next(Mode::kShared), 3);
}

TEST_F(QueuePlaceTest, ASemaphoreServesAsManyAsItHasPermits) {
  for (const double holds : {0.0, 0.0, 0.5, 1.0, 1.5})
    EXPECT_EQ(wait_of_next(Mode::kSemaphore, 1), holds);
  EXPECT_EQ(wait_of_next(Mode::kSemaphore, 2), 2.5);
}

}  // namespace queue_place_test
}  // namespace driftlock::test
