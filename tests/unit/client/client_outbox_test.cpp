// Outbox: who is offered room, in which order, and who is left alone.
#include <gtest/gtest.h>

#include <random>

#include "src/client/session/outbox.hpp"

namespace driftlock::client {
namespace client_outbox_test {

using Ids = std::vector<OperationId>;
using wire::Op;

constexpr int kMany = 10'000;

class OutboxTest : public ::testing::Test {
 protected:
  OperationId add(Op op, std::string_view name, Nanoseconds wait_ns = 0) {
    Operation operation;
    operation.op = op;
    operation.name_lock(0, name);
    operation.wait_ns = wait_ns;
    operation.patience_ns = 100;
    return outbox.add({.id = outbox.new_id()}, operation).id;
  }
  // Those that are offered room. The first `taking` of them take it.
  Ids offered(std::size_t taking, const std::function<bool(Need)>& has_room = any_room) {
    Ids ids;
    outbox.offer_room(has_room, [&](const PendingOperation& each) {
      ids.push_back(each.id);
      return ids.size() <= taking;
    });
    return ids;
  }
  Ids due(Nanoseconds local_ns) {
    Ids ids;
    outbox.visit_due(local_ns, [&](const PendingOperation& each) {
      ids.push_back(each.id);
      return false;
    });
    return ids;
  }
  static bool any_room(Need /*need*/) { return true; }

  Outbox outbox;
};

TEST_F(OutboxTest, TheLibrarysOwnGoFirstAndTheRestAsTheyCame) {
  const Ids asked{add(Op::kAcquire, "a", kNever), add(Op::kRelease, "b"),
                  add(Op::kAcquire, "a", kNever), add(Op::kQuery, "a"),
                  add(Op::kAcquire, "a"),         add(Op::kConvert, "c")};
  Ids expected = asked;
  expected.insert(expected.begin(), outbox.add_own(Op::kRenew, {}).id);
  expected.push_back(outbox.add_own_last(Op::kReclaim, {}).id);
  EXPECT_EQ(offered(expected.size()), expected);
  EXPECT_TRUE(outbox.empty());
  EXPECT_EQ(outbox.due_ns(), kNever);
}

TEST_F(OutboxTest, ThoseWithoutRoomAreNotVisited) {
  for (int i = 0; i < kMany; ++i) {
    add(Op::kAcquire, std::to_string(i), kNever);
    outbox.add_own_last(Op::kReclaim, {});
  }
  const OperationId query = add(Op::kQuery, "a");
  EXPECT_EQ(offered(1, [](Need need) { return need == Need::kBeside; }), Ids{query});
}

TEST_F(OutboxTest, OfThoseThatWaitForOneLockTheFirstSpeaksForAll) {
  Ids waits;
  for (int i = 0; i < kMany; ++i) waits.push_back(add(Op::kAcquire, "a", kNever));
  const OperationId other = add(Op::kAcquire, "b", kNever);
  EXPECT_EQ(offered(1), (Ids{waits[0], waits[1], other}));
  outbox.erase(outbox.find(waits[2]));
  EXPECT_EQ(offered(0), (Ids{waits[1], other}));
  outbox.erase(outbox.find(waits[1]));
  EXPECT_EQ(offered(0), (Ids{waits[3], other}));
}

TEST_F(OutboxTest, EachIsDueWhenItsDelayItsWaitAndItsPatienceEnd) {
  for (int i = 0; i < kMany; ++i) add(Op::kAcquire, "a", kNever);
  const OperationId waits = add(Op::kAcquire, "a", 50);
  const OperationId tries = add(Op::kAcquire, "a");
  const OperationId delayed = outbox.add_own(Op::kCancel, {}, 70).id;
  EXPECT_EQ(outbox.due_ns(), 50);
  EXPECT_EQ(due(49), Ids{});
  EXPECT_EQ(due(70), (Ids{waits, delayed}));
  EXPECT_EQ(outbox.due_ns(), 100);
  EXPECT_EQ(due(150), (Ids{tries, waits}));
  EXPECT_EQ(outbox.due_ns(), kNever);
}

TEST_F(OutboxTest, WhatBelongsToAMovingLockIsFoundWithoutTheRest) {
  for (int i = 0; i < kMany; ++i) add(Op::kRelease, std::to_string(i));
  const OperationId reclaim = outbox.add_own_last(Op::kReclaim, {}).id;
  const Ids changes{add(Op::kConvert, "a"), add(Op::kRelease, "a"), add(Op::kRelease, "a")};
  const OperationId waits = add(Op::kAcquire, "a", kNever);
  Ids visited;
  outbox.erase_changes_if({0, "a"}, [&](const PendingOperation& each) {
    visited.push_back(each.id);
    return each.id != changes[1];
  });
  EXPECT_EQ(visited, changes);
  outbox.erase(reclaim);
  outbox.erase(reclaim);
  const Ids left = offered(0);
  EXPECT_EQ(Ids(left.begin() + kMany, left.end()), (Ids{changes[1], waits}));
}

// Whatever is added and erased, its lines and groups say what a look at all of it says.
TEST_F(OutboxTest, AgreesWithItsList) {
  std::mt19937 random(1);
  constexpr std::array kOps{Op::kAcquire, Op::kAcquire, Op::kRelease, Op::kConvert, Op::kQuery};
  const Outbox::List& all = outbox.pending();
  for (int round = 0; round < 200; ++round) {
    for (int step = 0; step < 30; ++step) {
      const std::string name(1, static_cast<char>('a' + random() % 3));
      add(kOps[random() % kOps.size()], name, random() % 2 == 0 ? 0 : kNever);
      if (random() % 8 == 0) outbox.release({0, name}, 1, 0, {});
      if (random() % 2 == 0) outbox.erase(std::next(all.begin(), random() % all.size()));
    }
    Ids expected;
    for (auto it = all.begin(); it != all.end(); ++it) {
      expected.push_back(it->id);
      const bool behind = std::any_of(all.begin(), it, [&](const PendingOperation& earlier) {
        return goes_first(earlier.operation.op, it->operation.op) &&
               earlier.operation.name == it->operation.name;
      });
      ASSERT_EQ(outbox.has_earlier_change(*it, it->operation), behind);
    }
    ASSERT_EQ(offered(expected.size()), expected);
  }
}

// No room for a need must mean no slot for any operation with it; and room, for one at least.
TEST(Room, IsThereWhereASlotIsFound) {
  for (const std::size_t slots : {2, 3, 4, 7}) {
    for (unsigned busy = 0; busy < 1U << slots; ++busy) {
      Flights flights;
      flights.begin(slots);
      for (std::size_t slot = 0; slot < slots; ++slot) {
        if ((busy >> slot & 1U) != 0) flights.place(slot);
      }
      for (const auto& [op, wait_ns] :
           {std::pair{Op::kRelease, 0}, {Op::kAcquire, 0}, {Op::kAcquire, 1}}) {
        Operation operation;
        operation.op = op;
        operation.wait_ns = wait_ns;
        for (const bool renewing : {false, true}) {
          EXPECT_EQ(flights.has_room(need_of(operation), renewing),
                    flights.free_slot(operation, renewing) != Flights::kNoSlot);
        }
      }
    }
  }
}

}  // namespace client_outbox_test
}  // namespace driftlock::client
