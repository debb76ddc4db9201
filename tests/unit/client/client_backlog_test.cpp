// LockMoves with more reclaims than it puts into the outbox at once.
#include <gtest/gtest.h>

#include <numeric>
#include <vector>

#include "src/client/session/lock_moves.hpp"

namespace driftlock::client {
namespace client_backlog_test {

using Tokens = std::vector<std::uint64_t>;

constexpr std::uint64_t kLocks = 4 * LockMoves::kQueuedMax;

class ReclaimBacklog : public ::testing::Test {
 protected:
  ReclaimBacklog() {
    lease->extend(kNever, kNever);
    std::iota(all.begin(), all.end(), 1);
    for (const std::uint64_t token : all) {
      MovingLock lock;
      lock.token = token;
      lock.view = std::make_shared<LockView>(lease);
      moves.adopt(lock, {});
    }
  }

  MovingLock take_out(std::uint64_t token) {
    MovingLock lock = moves.take_out(token, *held.find(token), {}).value_or(MovingLock{});
    held.erase(token);
    return lock;
  }
  // Fills all request slots and answers them, until the outbox is empty. Returns the reclaimed
  // tokens in the order of sending, with 0 for any other operation.
  Tokens serve() {
    Tokens sent;
    while (!outbox.empty()) {
      std::vector<Flight> round;
      outbox.offer_room([&](Need /*need*/) { return round.size() < wire::kSlotsMax; },
                        [&](const PendingOperation& each) {
                          round.emplace_back().asker = each.asker;
                          round.back().record = each.ready.value_or(wire::Request{});
                          return true;
                        });
      for (const Flight& flight : round) {
        sent.push_back(wire::token_of(flight.record));
        if (flight.asker == Asker::kMove) moves.settle(flight, {}, lease, {});
      }
    }
    return sent;
  }

  Tokens all = Tokens(kLocks);
  std::shared_ptr<LeaseView> lease = std::make_shared<LeaseView>();
  BlockCache memory;
  Outcomes outcomes{memory};
  HeldLocks held{outcomes};
  Flights flights;
  Outbox outbox;
  LockMoves moves{held, flights, outbox, outcomes};
};

TEST_F(ReclaimBacklog, EveryLockIsReclaimedOnceThroughAShortOutbox) {
  EXPECT_EQ(outbox.pending().size(), LockMoves::kQueuedMax);
  EXPECT_EQ(moves.adopting(), kLocks);
  EXPECT_EQ(serve(), all);
  EXPECT_EQ(moves.adopting(), 0U);
  EXPECT_EQ(held.size(), kLocks);
}

TEST_F(ReclaimBacklog, ALaterOperationDoesNotPassIt) {
  outbox.add_own_last(wire::Op::kAcquire, {});
  all.push_back(0);
  EXPECT_EQ(serve(), all);
}

TEST_F(ReclaimBacklog, LocksThatMoveOnMakeRoomForTheOthers) {
  for (std::uint64_t token = 1; token < kLocks; ++token) take_out(token);
  EXPECT_EQ(serve(), Tokens{kLocks});
  EXPECT_EQ(moves.adopting(), 0U);
}

TEST_F(ReclaimBacklog, LocksThatAreGoneAreSkipped) {
  take_out(kLocks);
  held.revoke(kLocks - 1);
  all.resize(kLocks - 2);
  EXPECT_EQ(serve(), all);
  EXPECT_EQ(moves.adopting(), 0U);
}

TEST_F(ReclaimBacklog, ALockThatComesBackIsReclaimedOnce) {
  moves.adopt(take_out(kLocks), {});
  EXPECT_EQ(serve(), all);
  EXPECT_EQ(moves.adopting(), 0U);
}

TEST_F(ReclaimBacklog, TheEndOfTheSessionReturnsAllLocks) {
  moves.return_adoptions({});
  Tokens returned;
  for (MovingLock lock; moves.next_returned(lock);) returned.push_back(lock.token);
  EXPECT_EQ(returned, all);
  EXPECT_EQ(moves.adopting(), 0U);
}

}  // namespace client_backlog_test
}  // namespace driftlock::client
