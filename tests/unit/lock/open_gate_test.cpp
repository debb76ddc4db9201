// Which opens with a pass begin a session.
#include "src/lock/open_gate.hpp"

#include <gtest/gtest.h>

namespace driftlock {
namespace open_gate_test {

constexpr SecretKey kCluster{{1, 2, 3, 4}};
constexpr SecretKey kFirst{{5}};
constexpr SecretKey kSecondNode{{6}};

// The first node has given the pass; the second has slot 9 under epoch 4.
class PassAtGate : public ::testing::Test {
 protected:
  PassAtGate() {
    duties_.slots[9] = {.state = DutyState::kServed, .epoch = 4};
    context_.peer = {0x0A000002, 4000, {}};
    set_time(1'700'000'000 * kSecond);
    request_.flags = wire::kWithPass;
    request_.pass_slot = 9;
    request_.pass_epoch = 4;
    request_.pass_time_ns = context_.now.tai.middle();
    wire::store(request_.cookie.data(), giver_.pass_for({7, request_, context_}));
  }

  void set_time(Nanoseconds tai_ns) { context_.now.tai = Interval::around(tai_ns, 1000); }
  [[nodiscard]] bool admits(std::uint64_t client_id = 7) const {
    return gate_.admit({client_id, request_, context_}, &duties_).has_value();
  }
  void begin_and_end(const wire::OpenRequest& request) {
    gate_.note_begun({7, request, context_}, 0);
  }

  SessionTable sessions_{{4, 2}, 1, std::pmr::new_delete_resource()};
  OpenGate giver_{kFirst, kCluster, sessions_, std::pmr::new_delete_resource()};
  OpenGate gate_{kSecondNode, kCluster, sessions_, std::pmr::new_delete_resource()};
  Duties duties_;
  RequestContext context_;
  wire::OpenRequest request_;
};

TEST_F(PassAtGate, ItIsForOneClientAtOneAddressInOneCluster) {
  EXPECT_TRUE(admits());
  EXPECT_FALSE(admits(8));
  const OpenGate stranger(kSecondNode, kFirst, sessions_, std::pmr::new_delete_resource());
  EXPECT_FALSE(stranger.admit({7, request_, context_}, &duties_));
  ++context_.peer.ipv4;
  EXPECT_FALSE(admits());
}

TEST_F(PassAtGate, ItHoldsForTheClientsOtherSockets) {
  ++context_.peer.udp_port;
  EXPECT_TRUE(admits());
}

TEST_F(PassAtGate, ItIsForOneOwnerOfTheSlot) {
  EXPECT_FALSE(gate_.admit({7, request_, context_}, nullptr));
  duties_.slots[9].epoch = 5;
  EXPECT_FALSE(admits());
  duties_.slots[9] = {.state = DutyState::kForeign, .epoch = 4};
  EXPECT_FALSE(admits());
  request_.pass_slot = kSlotCount;
  EXPECT_FALSE(admits());
}

TEST_F(PassAtGate, AnOpenIsFreshForSecondsAndAPassForHours) {
  const Nanoseconds given_ns = request_.pass_time_ns;
  for (const Nanoseconds off_ns : {-3 * kSecond, 3 * kSecond}) {
    set_time(given_ns + off_ns);
    EXPECT_FALSE(admits());
  }
  for (const int hours : {19, 40}) {
    request_.pass_time_ns = given_ns + 3600 * kSecond * hours;
    set_time(request_.pass_time_ns);
    EXPECT_EQ(admits(), hours == 19);
  }
}

TEST_F(PassAtGate, ARecordedOpenBeginsNoSecondSession) {
  begin_and_end(request_);
  EXPECT_FALSE(admits());
  wire::OpenRequest other;
  for (std::uint32_t i = 1; i <= OpenGate::kRemembered; ++i) {
    wire::store(other.client_nonce.data(), i);
    begin_and_end(other);
  }
  EXPECT_FALSE(admits()) << "it is forgotten";
  request_.pass_time_ns = request_.pass_time_ns + 1;
  EXPECT_TRUE(admits()) << "to sign that takes the client's key";
}

}  // namespace open_gate_test
}  // namespace driftlock
