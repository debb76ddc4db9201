// Waiters that come back after a restart, and say since when they have waited.
#include <numeric>

#include "engine_fixture.hpp"

namespace driftlock::test {
namespace engine_comeback_test {

class EngineComeback : public EngineFixture {
 protected:
  EngineComeback() {
    EngineOptions options = small_options();
    options.sessions.sessions_max = options.locks.claims_max = 2048;
    restart(options);
    held_token_ = acquire(clients_.emplace_back(open_another()), "x").token;
  }

  Client open_another() {
    wire::OpenRequest request;
    wire::store(request.client_nonce.data(), clients_.size());
    request.slots = 1;
    request.cookie = open_raw(request).cookie;
    return {node_->sessions().find(open_raw(request).session_id), {}};
  }
  // Waiters are numbered from 1 as they join. Returns how many it is told stand before it.
  std::uint32_t join(std::optional<Nanoseconds> since_ns = std::nullopt) {
    Client& client = clients_.emplace_back(open_another());
    Request request = acquire_request(client, "x", 60 * kSecond);
    if (since_ns) {
      request.flags = wire::kWaitedBefore;
      wire::as<wire::AcquireRequest>(request).predicted_release_ns = *since_ns;
    }
    const Reply reply = send(client, request);
    EXPECT_EQ(reply.status, Status::kQueued);
    return reply.waiters;
  }
  // Each releases what it is granted.
  std::vector<std::size_t> order_of_grants() {
    std::vector<std::size_t> order;
    release(clients_.front(), "x", held_token_);
    for (Push push; node_->next_push(push);) {
      const auto granted = std::ranges::find(clients_, push.session, &Client::session);
      order.push_back(static_cast<std::size_t>(granted - clients_.begin()));
      release(*granted, "x", push.reply.token);
    }
    return order;
  }

  std::vector<Client> clients_;
  std::uint64_t held_token_ = 0;
};

TEST_F(EngineComeback, EachHasItsPlaceAgainAndIsToldIt) {
  EXPECT_EQ(join(), 0U);
  EXPECT_EQ(join(kStart - kSecond), 0U);
  EXPECT_EQ(join(kStart - 3 * kSecond), 0U);
  EXPECT_EQ(join(kStart - 2 * kSecond), 1U);
  EXPECT_EQ(join(), 4U);
  EXPECT_EQ(order_of_grants(), (std::vector<std::size_t>{3, 4, 2, 1, 5}));
}

TEST_F(EngineComeback, ALongQueueKeepsItsOrder) {
  constexpr std::size_t kWaiters = 1500;
  for (std::size_t i = 0; i < kWaiters; ++i) join();
  EXPECT_EQ(join(kStart - kSecond), 0U);
  std::vector<std::size_t> expected(kWaiters + 1);
  std::iota(expected.begin(), expected.end(), 0);
  expected.front() = kWaiters + 1;
  EXPECT_EQ(order_of_grants(), expected);
}

TEST_F(EngineComeback, TheOthersKeepTheirOrderThoughTheClockWasSetBetweenThem) {
  join();
  now_ns_ -= 20 * kSecond;
  pass(kMillisecond);
  join();
  join(kStart - 10 * kSecond);
  EXPECT_EQ(order_of_grants(), (std::vector<std::size_t>{3, 1, 2}));
}

}  // namespace engine_comeback_test
}  // namespace driftlock::test
