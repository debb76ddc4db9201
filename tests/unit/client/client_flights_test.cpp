// Flights: which of the operations under way are due to be sent.
#include <gtest/gtest.h>

#include "src/client/session/flights.hpp"

namespace driftlock::client {
namespace client_flights_test {

using Ids = std::vector<OperationId>;

class DueFlights : public ::testing::Test {
 protected:
  DueFlights() { flights.begin(8); }

  Flight& place(std::size_t slot, Nanoseconds now_ns) {
    Flight& flight = flights.draft(slot);
    flight.id = slot;
    flight.next_send_ns = now_ns;
    flights.place(slot);
    return flight;
  }
  // Each that is sent is to be repeated 100 ns later.
  Ids send(Nanoseconds now_ns, std::size_t at_most = 8) {
    Ids sent;
    flights.send_due(now_ns, [&](Flight& flight) {
      if (sent.size() == at_most) return false;
      sent.push_back(flight.id);
      flights.send_at(flight, now_ns + 100);
      return true;
    });
    return sent;
  }

  Flights flights;
};

TEST_F(DueFlights, AreTheNewOnesAndThoseWhoseRepeatHasCome) {
  place(2, 0);
  EXPECT_EQ(send(0), Ids{2});
  place(1, 50);
  EXPECT_EQ(send(50), Ids{1});
  EXPECT_EQ(send(99), Ids{});
  place(3, 100);
  EXPECT_EQ(send(100), (Ids{2, 3}));
  EXPECT_EQ(send(150), Ids{1});
}

TEST_F(DueFlights, StayDueWhereTheDatagramIsFull) {
  for (const std::size_t slot : {1, 2, 3}) place(slot, 0);
  EXPECT_EQ(send(0, 2), (Ids{1, 2}));
  EXPECT_EQ(send(0), Ids{3});
}

TEST_F(DueFlights, IncludeOneThatIsHurriedAndNoneThatHasEnded) {
  Flight& hurried = place(1, 0);
  EXPECT_EQ(send(0), Ids{1});
  flights.end(place(2, 10));
  EXPECT_EQ(send(10), Ids{});
  flights.send_at(hurried, 20);
  EXPECT_EQ(send(20), Ids{1});
}

TEST_F(DueFlights, FillAllRequestSlotsButWaitOnlyInTheFirst) {
  for (const std::size_t count : {64, 65, 128, 255}) {
    flights.begin(count);
    Operation attempt;
    attempt.op = wire::Op::kAcquire;
    Operation wait = attempt;
    wait.wait_ns = kSecond;
    Operation group;
    group.op = wire::Op::kAcquireGroup;
    Ids placed;
    for (std::size_t slot = 1; slot < count; ++slot) {
      ASSERT_EQ(flights.free_slot(attempt, false), slot);
      ASSERT_EQ(flights.free_slot(wait, false),
                slot < wire::kWaitSlotsMax ? slot : Flights::kNoSlot);
      ASSERT_EQ(flights.free_slot(group, false),
                slot < wire::kWaitSlotsMax ? slot : Flights::kNoSlot);
      placed.push_back(place(slot, 0).id);
    }
    EXPECT_FALSE(flights.has_room(Need::kSlotToTry, false));
    EXPECT_EQ(send(0, count), placed);
    EXPECT_LE(flights.wake_at(true), 100);
    EXPECT_EQ(send(100, count), placed);
    EXPECT_EQ(flights.wake_at(true), 200);
    flights.end(*flights.in_slot(count - 1));
    EXPECT_EQ(flights.free_slot(attempt, false), count - 1);
  }
}

}  // namespace client_flights_test
}  // namespace driftlock::client
