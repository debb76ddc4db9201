// A client that knows its first lock gets the map with its cookie, and opens a session at the
// owner.
#include "tests/unit/client/client_cluster_world.hpp"

namespace driftlock::test {
namespace client_first_map_test {

// The parameter says whether sessions are encrypted. Node 2 owns the slot of lock 100.
class FirstMap : public ClientInCluster, public testing::WithParamInterface<bool> {
 protected:
  FirstMap() {
    for (std::uint32_t each = 0; each < kSlotCount; ++each) give(each, each * 2 / kSlotCount, 1);
    give(slot(100), 2, 3);
    leases_until_.fill(kLongAgo);
    tell_all();
    client::SessionOptions options;
    options.client_id = 7;
    options.client_key = kKey;
    options.encrypt = GetParam();
    options.first_slot = slot(100);
    options.fresh_random = [this] { return ++draws_; };
    client_ = std::make_unique<ClusterCore>(options, SecretKey{{1, 2, 3, 4}},
                                            std::vector{endpoint(0), endpoint(1)});
  }

  // Datagrams reach the nodes only at the end of each round trip, so the client repeats them if
  // `round_trip_ns` is long. Returns the round trips until the lock is granted.
  int round_trips_to_lock(Nanoseconds round_trip_ns) {
    client_->open(now());
    bool has_asked = false;
    int count = 0;
    for (; done_.empty() && count < 1000; ++count) {
      if (client_->is_open() && !std::exchange(has_asked, true)) ask();
      for (const Nanoseconds end_ns = now_ns_ + round_trip_ns; now_ns_ < end_ns;
           now_ns_ += kMillisecond)
        send();
      for (std::size_t i = 0; i < kNodes; ++i) turn(i);
      for (Completion each; client_->next_completion(each);) done_.push_back(each);
    }
    EXPECT_EQ(done_.at(0).reply.status, wire::Status::kOk);
    return count;
  }
  void ask() {
    Operation operation;
    operation.op = wire::Op::kAcquire;
    operation.name = name(100);
    operation.wait_ns = operation.patience_ns = 5 * kSecond;
    client_->submit(operation, now());
  }

  std::uint64_t draws_ = 0;
};

TEST_P(FirstMap, TheThirdAnswerIsTheLock) {
  EXPECT_EQ(round_trips_to_lock(kMillisecond), 3);
  EXPECT_EQ(client_->sessions(), 2U);
  run(10 * kSecond);
  EXPECT_EQ(done_[0].lock->state(now_ns_), HolderState::kSafe);
}

TEST_P(FirstMap, RepeatsOnALongPathCostNoRoundTrip) {
  EXPECT_EQ(round_trips_to_lock(130 * kMillisecond), 3);
  EXPECT_EQ(nodes_[2].engine->sessions().used(), 1U);
}

TEST_P(FirstMap, TheLockIsFoundIfTheMapIsLost) {
  nodes_[0].unheard = [this](wire::Op) { return now_ns_ < 50 * kMillisecond; };
  round_trips_to_lock(kMillisecond);
  run(kSecond);
  EXPECT_EQ(nodes_[2].engine->gauges().holders.read(), 1U);
}

TEST_P(FirstMap, ASilentFirstServerIsForgotten) {
  nodes_[0].up = false;
  round_trips_to_lock(kMillisecond);
  EXPECT_EQ(client_->sessions(), 2U);
}

TEST_P(FirstMap, AMapThatIsTooLongForOneAnswerIsFetchedLater) {
  for (std::uint32_t each = 0; each < kSlotCount; ++each) {
    if (each != slot(100)) give(each, each % 2, 1);
  }
  tell_all();
  round_trips_to_lock(kMillisecond);
  run(kSecond);
  EXPECT_EQ(nodes_[2].engine->gauges().holders.read(), 1U);
}

TEST_P(FirstMap, ASingleNodeNeedsThreeRoundTripsToo) {
  start(0, 1, false);
  EXPECT_EQ(round_trips_to_lock(kMillisecond), 3);
  const auto& opens = nodes_[0].counters.operations[static_cast<std::size_t>(wire::Op::kOpen)];
  EXPECT_EQ(opens[static_cast<std::size_t>(wire::Status::kBadRequest)].read(), 0U);
}

INSTANTIATE_TEST_SUITE_P(Encrypted, FirstMap, testing::Bool());

}  // namespace client_first_map_test
}  // namespace driftlock::test
