// A list of servers names one service.
#include "src/client/routing/service_check.hpp"

#include <gtest/gtest.h>

#include <map>

#include "tests/unit/client/client_world.hpp"

namespace service_check_test {

using namespace driftlock;
using enum client::AdmissionState;

class ServiceCheckTest : public ::testing::Test {
 protected:
  ServiceCheckTest() { check.begin({{1, 1, {}}, {1, 2, {}}}, 0); }

  static client::SessionOptions options() {
    client::SessionOptions made;
    made.client_id = test::kClientId;
    made.client_key = test::kClientKey;
    return made;
  }
  client::AdmissionState after(Nanoseconds time_ns) {
    for (const Nanoseconds end_ns = now.local_ns + time_ns;; now.local_ns += kMillisecond) {
      std::array<std::uint8_t, wire::datagram_bytes(1)> datagram{};
      for (Endpoint to; check.next_datagram(now, datagram, to) != 0; ++questions) {
        if (services.contains(to.udp_port)) answer(to, datagram);
      }
      if (now.local_ns >= end_ns) return check.admission(now.local_ns);
    }
  }
  void answer(const Endpoint& from, std::span<std::uint8_t> datagram) {
    auto header = wire::load<wire::Header>(datagram.data());
    header.kind = wire::Kind::kReply;
    wire::store(datagram.data(), header);
    wire::store(wire::record(datagram.data(), 0),
                wire::CookieReply{.status = wire::Status::kCookie,
                                  .is_single = is_single,
                                  .service = services.at(from.udp_port)});
    sign_datagram(key, datagram);
    EXPECT_TRUE(check.receive(from, datagram, now.local_ns));
  }

  client::ServiceCheck check{options(), SecretKey{{1, 2, 3, 4}}};
  client::LocalTime now;
  std::map<std::uint16_t, std::uint64_t> services;  // by port; the others are silent
  SecretKey key = test::kClientKey;
  std::uint8_t is_single = 1;
  int questions = 0;
};

TEST_F(ServiceCheckTest, OneServiceCostsOneRound) {
  services = {{1, 7}, {2, 7}};
  EXPECT_EQ(after(0), kOpen);
  EXPECT_EQ(after(60 * kSecond), kOpen);
  EXPECT_EQ(questions, 2);
}

TEST_F(ServiceCheckTest, OneServerIsNotAsked) {
  check.begin({{1, 1, {}}}, 0);
  EXPECT_EQ(after(0), kOpen);
  EXPECT_EQ(questions, 0);
}

TEST_F(ServiceCheckTest, ADeadNodeOfAClusterCostsMilliseconds) {
  is_single = 0;
  services = {{2, 7}};
  EXPECT_EQ(after(5 * kMillisecond), kOpen);
}

TEST_F(ServiceCheckTest, ASecondServiceIsFoundWhenItAnswers) {
  services = {{1, 7}};
  EXPECT_EQ(after(299 * kMillisecond), kPaused);
  EXPECT_EQ(after(60 * kSecond), kOpen);
  services[2] = 8;
  EXPECT_EQ(after(2 * kSecond), kShut);
}

TEST_F(ServiceCheckTest, TwoServicesStayRefusedUntilTheyAgree) {
  services = {{1, 7}, {2, 8}};
  EXPECT_EQ(after(0), kShut);
  services.erase(1);
  EXPECT_EQ(after(10 * kSecond), kShut);
  services = {{1, 9}, {2, 9}};
  EXPECT_EQ(after(2 * kSecond), kOpen);
}

TEST_F(ServiceCheckTest, ARebuiltServiceIsNoSecondOne) {
  services = {{1, 7}};
  EXPECT_EQ(after(kSecond), kOpen);
  services = {{1, 8}, {2, 8}};
  EXPECT_EQ(after(10 * kSecond), kOpen);
}

TEST_F(ServiceCheckTest, ANodeThatStatesNoServiceIsNoSecondOne) {
  services = {{1, 7}, {2, 0}};
  EXPECT_EQ(after(0), kOpen);
}

TEST_F(ServiceCheckTest, AnUnsignedAnswerCountsForNothing) {
  key = SecretKey{{9, 9, 9, 9}};
  services = {{1, 7}, {2, 8}};
  EXPECT_EQ(after(kSecond), kPaused);
}

}  // namespace service_check_test
