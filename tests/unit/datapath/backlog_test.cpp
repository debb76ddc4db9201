#include "src/datapath/backlog.hpp"

#include <gtest/gtest.h>

#include <map>
#include <memory>

#include "tests/unit/datapath/fake_node.hpp"

namespace driftlock {
namespace backlog_test {

class BacklogTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kPlaces = 256;
  static constexpr std::uint64_t kPatience = 1000;

  ~BacklogTest() override {
    backlog_.reset();
    EXPECT_EQ(port_.outstanding, 0) << "a buffer was not given back";
  }

  void deliver(std::uint64_t session, const std::vector<wire::Op>& ops) {
    std::vector<std::uint8_t> bytes(wire::datagram_bytes(ops.size()));
    wire::Header header;
    header.length = static_cast<std::uint16_t>(bytes.size());
    header.session_id = session;
    header.op_count = static_cast<std::uint8_t>(ops.size());
    wire::store(bytes.data(), header);
    for (std::size_t i = 0; i < ops.size(); ++i) {
      *wire::record(bytes.data(), i) = static_cast<std::uint8_t>(ops[i]);
    }
    port_.arriving.push_back({{0x0A000002, 4000, {}}, std::move(bytes)});
  }
  static std::uint64_t session_of(const Datagram& datagram) {
    return wire::view<wire::Header>(datagram.payload).session_id;
  }
  // Full bursts, until the next one makes it look for more.
  void keep_busy() {
    for (int burst = 0; burst < 15; ++burst) {
      for (std::size_t i = 0; i < kBurst; ++i) deliver(999, {wire::Op::kAcquire});
      static_cast<void>(serve());
    }
    ASSERT_FALSE(backlog_->waiting());
  }
  // More than is served, by one client, for longer than the backlog's patience.
  void overload() {
    for (std::uint64_t turn = 0; turn < 60; ++turn) {
      for (int i = 0; i < 100; ++i) deliver(1, {wire::Op::kAcquire});
      port_.now_ticks += kPatience / 10;
      static_cast<void>(serve());
    }
    ASSERT_GT(backlog_->counters().shed_new_work.read(), 0U);
  }
  // Whose datagrams the next burst has, in order.
  std::vector<std::uint64_t> serve() {
    std::array<Datagram, kBurst> burst;
    const std::size_t count = backlog_->receive(burst);
    std::vector<std::uint64_t> sessions;
    for (std::size_t i = 0; i < count; ++i) {
      sessions.push_back(session_of(burst[i]));
      backlog_->release(burst[i]);
    }
    return sessions;
  }
  // How many of each session's are served until none is left.
  std::map<std::uint64_t, int> serve_all() {
    std::map<std::uint64_t, int> served;
    for (auto burst = serve(); !burst.empty(); burst = serve()) {
      for (const std::uint64_t session : burst) ++served[session];
    }
    return served;
  }

  test::QueuePort port_;
  std::unique_ptr<Backlog<test::QueuePort>> backlog_ =
      std::make_unique<Backlog<test::QueuePort>>(port_, BacklogOptions{kPlaces, kPatience});
};

TEST_F(BacklogTest, HandsOnInOrderWhatIsServedAsItComes) {
  for (std::uint64_t session = 1; session <= kBurst; ++session) {
    deliver(session, {session % 2 == 0 ? wire::Op::kRenew : wire::Op::kAcquire});
  }
  const auto served = serve();
  ASSERT_EQ(served.size(), kBurst);
  for (std::size_t i = 0; i < served.size(); ++i) EXPECT_EQ(served[i], i + 1);
  EXPECT_FALSE(backlog_->waiting());
  EXPECT_TRUE(serve().empty());
}

TEST_F(BacklogTest, WhatKeepsAHoldGoesFirst) {
  keep_busy();
  for (std::uint64_t session = 1; session <= 50; ++session) deliver(session, {wire::Op::kAcquire});
  deliver(100, {wire::Op::kRenew});
  deliver(101, {wire::Op::kAcquire, wire::Op::kRelease});
  const auto served = serve();
  ASSERT_EQ(served.size(), kBurst);
  EXPECT_EQ(served[0], 100U);
  EXPECT_EQ(served[1], 101U);
  EXPECT_EQ(served[2], 1U);
  EXPECT_EQ(serve_all().size(), 20U);
  EXPECT_EQ(backlog_->counters().shed_new_work.read(), 0U);
}

TEST_F(BacklogTest, RenewalsAloneDoNotKeepNewWorkOut) {
  keep_busy();
  for (std::uint64_t session = 1; session <= 40; ++session) deliver(session, {wire::Op::kRenew});
  for (std::uint64_t session = 101; session <= 120; ++session) {
    deliver(session, {wire::Op::kAcquire});
  }
  const auto served = serve();
  const auto of_new_work = std::count_if(served.begin(), served.end(),
                                         [](std::uint64_t session) { return session > 100; });
  EXPECT_EQ(of_new_work, kBurst / 4);
}

TEST_F(BacklogTest, ACrowdThatComesAtOnceIsServed) {
  for (std::uint64_t session = 1; session <= 1000; ++session) {
    deliver(session, {session % 2 == 0 ? wire::Op::kRenew : wire::Op::kAcquire});
  }
  EXPECT_EQ(serve_all().size(), 1000U);
  EXPECT_EQ(backlog_->counters().shed_new_work.read(), 0U);
}

TEST_F(BacklogTest, WhileItLastsAClientThatFloodsIsShedAndOthersAreNot) {
  overload();
  std::map<std::uint64_t, int> served;
  for (std::uint64_t session = 2; session <= 101; ++session) {
    for (int i = 0; i < 100; ++i) deliver(1, {wire::Op::kAcquire});
    deliver(session, {session % 2 == 0 ? wire::Op::kRenew : wire::Op::kAcquire});
    for (const std::uint64_t each : serve()) ++served[each];
  }
  for (const auto& [session, count] : serve_all()) served[session] += count;
  EXPECT_EQ(served.size(), 101U) << "each of the others has been served";
  EXPECT_LT(served.at(1), 101 * kBurst);
  EXPECT_GT(backlog_->counters().shed_new_work.read(), 100 * 60U);
  EXPECT_EQ(backlog_->counters().shed_upkeep.read(), 0U);
}

TEST_F(BacklogTest, AfterwardsNothingIsShed) {
  overload();
  static_cast<void>(serve_all());
  const std::uint64_t shed = backlog_->counters().shed_new_work.read();
  for (std::uint64_t session = 1; session <= 1000; ++session) deliver(1, {wire::Op::kAcquire});
  EXPECT_EQ(serve_all().at(1), 1000);
  EXPECT_EQ(backlog_->counters().shed_new_work.read(), shed);
}

TEST_F(BacklogTest, GarbageSharesOneClientsPlaces) {
  overload();
  std::array<Datagram, kBurst> burst;
  std::size_t sound = 0;
  for (std::uint32_t turn = 0; turn < 100; ++turn) {
    for (std::uint32_t i = 0; i < 100; ++i) {
      port_.arriving.push_back({{turn * 100 + i, 1, {}}, {1, 2, 3}});
    }
    deliver(7, {wire::Op::kAcquire});
    const std::size_t count = backlog_->receive(burst);
    for (std::size_t i = 0; i < count; ++i) {
      sound += burst[i].length > 3 && session_of(burst[i]) == 7 ? 1 : 0;
      backlog_->release(burst[i]);
    }
  }
  EXPECT_GT(sound, 90U);
}

TEST_F(BacklogTest, GivesBackWhatStillWaits) {
  keep_busy();
  for (std::uint64_t session = 1; session <= 60; ++session) deliver(session, {wire::Op::kAcquire});
  EXPECT_EQ(serve().size(), kBurst);
  EXPECT_TRUE(backlog_->waiting());
}

}  // namespace backlog_test
}  // namespace driftlock
