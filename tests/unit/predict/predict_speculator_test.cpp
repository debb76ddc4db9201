// The speculator on a real engine: what it does before a lock is fought over.
#include "src/predict/speculator.hpp"
#include "tests/unit/lock/engine_fixture.hpp"

namespace driftlock::test {
namespace predict_speculator_test {

class Speculating : public EngineFixture {
 protected:
  Speculating() {
    EngineOptions options = small_options();
    options.lock_events_max = 64;
    options.locks.claims_max = 64;
    options.namespaces.push_back({.id = 9, .advance_hit_min = 0.9});  // so all locks are logged
    restart(options);
    for (Client& client : clients_) client = open();
  }
  void turn() { speculator_.turn(*node_, reading()); }
  // Each in turn takes the lock, holds it and gives it back; it lies free for `idle_ns`.
  void use(const std::string& key, int times, Nanoseconds hold_ns, Nanoseconds idle_ns) {
    for (int i = 0; i < times; ++i) {
      Client& client = clients_[static_cast<std::size_t>(i) % clients_.size()];
      const Reply reply = acquire(client, key);
      ASSERT_EQ(reply.status, Status::kOk);
      now_ns_ += hold_ns;
      ASSERT_EQ(release(client, key, reply.token).status, Status::kOk);
      turn();
      now_ns_ += idle_ns;
    }
  }
  std::uint64_t places_kept() {
    pass(1);
    return node_->gauges().places_kept.read();
  }

  std::array<Client, 3> clients_;
  Speculator speculator_{ContentionOptions{}, true, std::pmr::new_delete_resource()};
};

TEST_F(Speculating, KeepsPlacesInTheQueueOfALockThatIsHeldMostOfTheTime) {
  use("calm", 40, kMillisecond, 20 * kMillisecond);
  EXPECT_EQ(places_kept(), 0U);
  use("busy", 40, 2 * kMillisecond, kMillisecond);
  EXPECT_GE(places_kept(), 2U);
  EXPECT_GT(speculator_.figures().prepared.read(), 0U);
  // Nobody asks any more: the places go back to the pool.
  for (int i = 0; i < 80; ++i) pass(kSecond);
  EXPECT_EQ(places_kept(), 0U);
}

TEST_F(Speculating, KeepsNothingWhereItOnlyLearns) {
  speculator_.set_acting(false);
  use("busy", 40, 2 * kMillisecond, kMillisecond);
  EXPECT_EQ(places_kept(), 0U);
  EXPECT_EQ(speculator_.figures().prepared.read(), 0U);
}

}  // namespace predict_speculator_test
}  // namespace driftlock::test
