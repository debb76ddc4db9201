// SessionCore's opening, answered by hand: what a node, or the network, can do between the first
// open and the session.
#include <gtest/gtest.h>

#include <vector>

#include "src/client/session/session_core.hpp"

namespace driftlock {
namespace client_opening_test {

using client::SessionCore;
using client::SessionOptions;

constexpr SecretKey kClientKey{{1, 2, 3, 4}};

class ClientOpening : public ::testing::Test {
 protected:
  static SessionOptions options() {
    SessionOptions options;
    options.client_id = 1;
    options.client_key = kClientKey;
    return options;
  }

  ClientOpening() { core_.open(now_); }

  std::vector<std::uint8_t> next_open() {
    now_.local_ns += 10 * kSecond;
    std::vector<std::uint8_t> bytes(wire::kDatagramBytesMax);
    bytes.resize(core_.next_datagram(now_, bytes));
    return bytes;
  }

  void answer(std::vector<std::uint8_t> bytes, wire::Status status,
              std::uint32_t features = wire::kRequiredFeatures) {
    auto header = wire::load<wire::Header>(bytes.data());
    header.kind = wire::Kind::kReply;
    header.error_ns = 1000;
    wire::store(bytes.data(), header);
    wire::OpenReply reply;
    reply.status = status;
    reply.features = features;
    reply.slots = 4;
    reply.session_id = 1;
    reply.term_ns = kSecond;
    wire::store(wire::record(bytes.data(), 0), reply);
    sign_datagram(kClientKey, bytes);
    core_.receive(bytes, now_);
  }

  SessionCore core_{options(), SecretKey{{1, 2, 3, 4}}};
  client::LocalTime now_;
};

// It would have taken up a session under a key derived from the wrong nonce, which the node
// answers with silence. Found by fuzz_client.
TEST_F(ClientOpening, ALateAnswerToAnEarlierAttemptOpensNothing) {
  const std::vector<std::uint8_t> first = next_open();
  answer(next_open(), wire::Status::kFull);  // to a repeat, since the first answer is late
  const std::vector<std::uint8_t> second = next_open();
  answer(first, wire::Status::kOk);
  EXPECT_FALSE(core_.is_open());
  answer(second, wire::Status::kOk);
  EXPECT_TRUE(core_.is_open());
}

TEST_F(ClientOpening, ANodeThatLacksARequiredFeatureIsRefused) {
  for (std::uint32_t rest = wire::kRequiredFeatures; rest != 0; rest &= rest - 1) {
    answer(next_open(), wire::Status::kOk, wire::kRequiredFeatures & ~(rest & -rest));
    EXPECT_FALSE(core_.is_open());
    EXPECT_EQ(core_.open_refusal(), wire::Status::kBadVersion);
  }
  answer(next_open(), wire::Status::kOk);
  EXPECT_TRUE(core_.is_open());
}

}  // namespace client_opening_test
}  // namespace driftlock
