// What the client library is made of beside its sessions: the node's time, fences, hold times.
#include <gtest/gtest.h>

#include <random>
#include <string>

#include "src/client/blocking/thread_holds.hpp"
#include "src/client/fence.hpp"
#include "src/client/operation.hpp"
#include "src/client/session/hold_times.hpp"
#include "src/client/session/node_clock.hpp"
#include "src/client/session/opening_pace.hpp"

namespace driftlock {
namespace client_parts_test {

TEST(NodeTime, BoundsHoldTheTruthUnderDriftAndDelay) {
  std::mt19937_64 random(1);
  for (int run = 0; run < 100; ++run) {
    const double rate = 1.0 + 1e-3 * (static_cast<double>(random() % 2001) / 1000.0 - 1.0) * 0.99;
    client::NodeClock clock(1e-3);
    Nanoseconds truth = kSecond;
    const auto local = [&](Nanoseconds at) {
      return static_cast<Nanoseconds>(static_cast<double>(at) * rate);
    };
    for (int i = 0; i < 50; ++i) {
      client::Exchange exchange;
      exchange.sent_local_ns = local(truth);
      truth += static_cast<Nanoseconds>(random() % (5 * kMillisecond));
      const auto error = static_cast<Nanoseconds>(random() % kMillisecond);
      exchange.node_error_ns = kMillisecond;
      exchange.node_ns = truth + error - kMillisecond / 2;
      exchange.residence_ns = 1000;
      truth += 1000 + static_cast<Nanoseconds>(random() % (5 * kMillisecond));
      exchange.received_local_ns = local(truth);
      EXPECT_TRUE(clock.add(exchange));
      truth += static_cast<Nanoseconds>(random() % kSecond);
      ASSERT_TRUE(clock.at(local(truth)).contains(truth));
      const Nanoseconds until = clock.local_when_latest_reaches(truth + kSecond);
      ASSERT_LE(until, local(truth + kSecond));
    }
  }
}

TEST(NodeTime, ADateStaysWhileTheBoundNarrowsAndFollowsAStep) {
  constexpr Nanoseconds kAheadNs = 1000 * kSecond;
  client::NodeClock clock(1e-3);
  const auto exchange = [&](Nanoseconds at_ns, Nanoseconds way_back_ns, Nanoseconds ahead_ns) {
    return clock.add({.sent_local_ns = at_ns,
                      .received_local_ns = at_ns + way_back_ns,
                      .node_ns = at_ns + ahead_ns,
                      .node_error_ns = kMillisecond});
  };
  ASSERT_TRUE(exchange(kSecond, 20 * kMillisecond, kAheadNs));
  const Nanoseconds date_ns = clock.date_of(0);
  EXPECT_LE(std::abs(date_ns - kAheadNs), 20 * kMillisecond);
  ASSERT_TRUE(exchange(2 * kSecond, kMicrosecond, kAheadNs));
  EXPECT_EQ(clock.date_of(0), date_ns);
  ASSERT_FALSE(exchange(3 * kSecond, kMicrosecond, 2 * kAheadNs));
  EXPECT_LE(std::abs(clock.date_of(0) - 2 * kAheadNs), kMillisecond);
}

TEST(FenceGate, RefusesWhatIsOlderThanItHasSeen) {
  FenceGate gate(5);
  EXPECT_FALSE(gate.admit(4));
  EXPECT_TRUE(gate.admit(5));
  EXPECT_TRUE(gate.admit(9));
  EXPECT_TRUE(gate.admit(9));
  EXPECT_FALSE(gate.admit(8));
  EXPECT_EQ(gate.seen(), 9U);
}

TEST(Operation, MayBeNamedAgainByItsOwnFullName) {
  const std::string name(100, 'n');
  client::Operation operation;
  operation.name_lock(0, name);
  operation.name_lock(1, operation.full_name);
  EXPECT_EQ(operation.full_name, name);
}

TEST(HoldTimes, PredictsAHighQuantileAndStaysBounded) {
  client::HoldTimes holds;
  EXPECT_EQ(holds.predict("a"), 0);
  for (Nanoseconds i = 1; i <= 10; ++i) holds.record("a", i * 100);
  EXPECT_EQ(holds.predict("a"), 900);
  for (int i = 0; i < 5000; ++i) holds.record("key" + std::to_string(i), 1);
  EXPECT_EQ(holds.size(), client::HoldTimes::kLocksMax);
  EXPECT_EQ(holds.predict("a"), 0);
}

TEST(HoldTimes, KeepsAFrequentLockAmongManyOthers) {
  client::HoldTimes holds;
  for (int i = 0; i < 5000; ++i) {
    if (i % 500 == 0) holds.record("frequent", 7);
    holds.record(std::to_string(i), i + 1);
    ASSERT_EQ(holds.predict("frequent"), 7) << i;
  }
  for (int i = 4500; i < 5000; ++i) ASSERT_EQ(holds.predict(std::to_string(i)), i + 1);
  for (int i = 4999; i >= 4500; --i) ASSERT_EQ(holds.predict(std::to_string(i)), i + 1);
}

TEST(HoldTimes, GoesByTheLatestHoldsAlone) {
  client::HoldTimes holds;
  std::vector<Nanoseconds> all;
  for (Nanoseconds i = 0; i < 2000; ++i) {
    all.push_back(i * i * 7919 % (i % 500 < 250 ? 1009 : 5));  // with and without equal ones
    holds.record("a", all.back());
    const std::size_t kept = std::min(all.size(), client::HoldTimes::kHoldsKept);
    std::vector<Nanoseconds> latest(all.rbegin(), all.rbegin() + static_cast<std::ptrdiff_t>(kept));
    std::ranges::sort(latest, std::greater());
    ASSERT_EQ(holds.predict("a"), latest[kept < 10 ? 0 : 1]) << i;
  }
}

// Whatever a node answers: it is not asked thousands of times a second.
TEST(OpeningPace, GrowsWhereSessionsEndAsSoonAsTheyAreOpen) {
  client::OpeningPace pace;
  Nanoseconds now = 1000 * kSecond;
  Nanoseconds waited = 0;
  for (int i = 0; i < 100; ++i) {
    pace.opened(now);
    pace.lost(now += kMillisecond);
    waited += pace.before_opening();
  }
  EXPECT_GT(waited, 80 * kSecond);
  pace.opened(now);
  pace.lost(now + 10 * kSecond);
  EXPECT_EQ(pace.before_opening(), 0);
  EXPECT_LT(client::OpeningPace::after_refusal(wire::Status::kNotReady, 0), 100 * kMillisecond);
  EXPECT_EQ(client::OpeningPace::after_refusal(wire::Status::kNotReady, 1000), kSecond / 2);
  EXPECT_EQ(client::OpeningPace::after_refusal(wire::Status::kFull, 0), kSecond / 2);
}

TEST(ThreadHolds, ASuspendedLockIsNotTakenAgain) {
  struct SetClock final : client::LocalClock {
    client::LocalTime read() override { return {}; }
    [[nodiscard]] Nanoseconds local_ns() const override { return now_ns; }
    Nanoseconds now_ns = 0;
  } clock;
  const auto lease = std::make_shared<client::LeaseView>(10 * kSecond);
  lease->extend(kSecond, kSecond);
  client::Completion granted;
  granted.lock = std::make_shared<client::LockView>(lease);
  const client::Operation acquire{};
  client::ThreadHolds holds;
  holds.add({}, acquire, granted);
  EXPECT_EQ(holds.take_again({}, clock, acquire).value().reply.status, wire::Status::kOk);
  clock.now_ns = 2 * kSecond;
  EXPECT_EQ(holds.take_again({}, clock, acquire).value().reply.status, wire::Status::kNotHeld);
  clock.now_ns = 12 * kSecond;
  EXPECT_FALSE(holds.take_again({}, clock, acquire));
}

}  // namespace client_parts_test
}  // namespace driftlock
