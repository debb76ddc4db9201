#include <gtest/gtest.h>

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <filesystem>
#include <thread>
#include <vector>

#include "hw/clock/ptp/pmc_message.hpp"
#include "hw/clock/ptp/ptp4l_source.hpp"
#include "hw/clock/system_clock_source.hpp"

namespace driftlock {
namespace clock_ptp4l_test {

// An answer of ptp4l: header, management part and one TLV around `data`.
std::vector<std::uint8_t> answer(PmcId id, std::uint16_t sequence,
                                 const std::vector<std::uint8_t>& data) {
  std::vector<std::uint8_t> message(54 + data.size(), 0);
  const auto put = [&](std::size_t at, std::size_t value) {
    message[at] = static_cast<std::uint8_t>(value >> 8);
    message[at + 1] = static_cast<std::uint8_t>(value);
  };
  message[0] = 0x0D;
  message[1] = 2;
  put(2, 54 + data.size());
  put(30, sequence);
  message[46] = 2;  // RESPONSE
  put(48, 1);
  put(50, 2 + data.size());
  put(52, static_cast<std::size_t>(id));
  for (std::size_t i = 0; i < data.size(); ++i) message[54 + i] = data[i];
  return message;
}

TEST(PmcMessage, ReadsTheCurrentDataSet) {
  std::vector<std::uint8_t> data(18, 0);
  // -1.5 ns and 2 ns, with 16 bits of fraction.
  for (std::size_t i = 2; i < 8; ++i) data[i] = 0xFF;
  data[7] = 0xFE;
  data[8] = 0x80;
  data[15] = 2;
  Ptp4lState state;
  ASSERT_TRUE(apply_pmc_answer(answer(PmcId::kCurrentDataSet, 7, data), 7, state));
  EXPECT_DOUBLE_EQ(state.offset_ns, -1.5);
  EXPECT_DOUBLE_EQ(state.path_delay_ns, 2.0);
}

TEST(PmcMessage, ReadsTheParentAndThePort) {
  std::vector<std::uint8_t> parent(32, 0);
  parent[19] = 6;
  parent[20] = 0x21;
  parent[24] = 0xAB;
  Ptp4lState state;
  ASSERT_TRUE(apply_pmc_answer(answer(PmcId::kParentDataSet, 1, parent), 1, state));
  EXPECT_EQ(state.grandmaster_class, 6);
  EXPECT_EQ(accuracy_ns(state.grandmaster_accuracy), 100);
  EXPECT_EQ(to_string(state.grandmaster), "ab0000.0000.000000");
  std::vector<std::uint8_t> port(26, 0);
  port[10] = 9;
  ASSERT_TRUE(apply_pmc_answer(answer(PmcId::kPortDataSet, 2, port), 2, state));
  EXPECT_EQ(state.port_state, PtpPortState::kSlave);
}

TEST(PmcMessage, RefusesWhatIsCutOffOrNotAsked) {
  Ptp4lState state;
  auto message = answer(PmcId::kCurrentDataSet, 7, std::vector<std::uint8_t>(18, 0));
  EXPECT_FALSE(apply_pmc_answer(message, 8, state));
  for (std::size_t size = 0; size < message.size(); ++size) {
    EXPECT_FALSE(apply_pmc_answer({message.data(), size}, 7, state)) << size;
  }
  message[46] = 0;  // a GET is no answer
  EXPECT_FALSE(apply_pmc_answer(message, 7, state));
}

TEST(Ptp4l, CountsOffsetDelayAndAccuracy) {
  Ptp4lState state;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());
  state.port_state = PtpPortState::kSlave;
  state.grandmaster_present = true;
  state.grandmaster_accuracy = 0x21;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());  // no delay measured yet
  state.path_delay_ns = 700.0;
  EXPECT_EQ(judge_ptp4l(state, -40.0, {}).value(), 100 + 40 + 700);
  state.port_state = PtpPortState::kUncalibrated;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());
  Ptp4lOptions measuring;
  measuring.free_running = true;
  EXPECT_TRUE(judge_ptp4l(state, 0.0, measuring).ok());
}

TEST(PmcMessage, KnowsEveryAccuracyOfTheStandard) {
  for (std::uint8_t code = 0x17; code < 0x30; ++code) {
    const auto next = static_cast<std::uint8_t>(code + 1);
    EXPECT_LE(accuracy_ns(code).value(), accuracy_ns(next).value()) << int{code};
  }
  EXPECT_EQ(accuracy_ns(0x17), 1);
  EXPECT_EQ(accuracy_ns(0x1E), 3);
  EXPECT_EQ(accuracy_ns(0x30), 10 * kSecond);
  EXPECT_FALSE(accuracy_ns(0x16));
  EXPECT_FALSE(accuracy_ns(0xFE));
}

TEST(Ptp4l, AGrandmasterThatSaysItIsBadIsNoReference) {
  Ptp4lState state;
  state.port_state = PtpPortState::kSlave;
  state.grandmaster_present = true;
  state.path_delay_ns = 700.0;
  EXPECT_EQ(judge_ptp4l(state, 0.0, {}).value(), kMillisecond + 700);
  for (const int degraded : {52, 58, 140, 150, 160, 165, 187, 193}) {
    state.grandmaster_class = static_cast<std::uint8_t>(degraded);
    state.grandmaster_accuracy = 0xFE;
    EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok()) << degraded;
    state.grandmaster_accuracy = 0x2B;
    EXPECT_EQ(judge_ptp4l(state, 0.0, {}).value(), 10 * kMillisecond + 700) << degraded;
  }
  state.grandmaster_class = 6;
  state.grandmaster_accuracy = 0x31;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());
  state.port_state = PtpPortState::kMaster;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());
}

TEST(Ptp4l, APortThatLostItsMasterIsNoReference) {
  Ptp4lState state;
  state.port_state = PtpPortState::kMaster;
  state.grandmaster_class = 248;
  EXPECT_FALSE(judge_ptp4l(state, 0.0, {}).ok());
  state.grandmaster_class = 6;
  state.grandmaster_accuracy = 0x20;
  EXPECT_EQ(judge_ptp4l(state, 0.0, {}).value(), 25);
}

std::vector<std::uint8_t> port_answer(PtpPortState state, std::uint8_t delay_mechanism) {
  std::vector<std::uint8_t> port(26, 0);
  port[10] = static_cast<std::uint8_t>(state);
  port[17] = 5;  // peer delay: 5 ns, with 16 bits of fraction
  port[23] = delay_mechanism;
  return port;
}

// Of a boundary clock's ports the one that follows speaks, wherever it stands.
TEST(PmcMessage, ThePortThatFollowsSpeaksForTheClock) {
  for (const bool first : {true, false}) {
    Ptp4lState state;
    const auto leads = answer(PmcId::kPortDataSet, 3, port_answer(PtpPortState::kMaster, 1));
    const auto follows = answer(PmcId::kPortDataSet, 3, port_answer(PtpPortState::kSlave, 2));
    ASSERT_TRUE(apply_pmc_answer(first ? follows : leads, 3, state));
    ASSERT_TRUE(apply_pmc_answer(first ? leads : follows, 3, state));
    EXPECT_EQ(state.port_state, PtpPortState::kSlave);
    EXPECT_EQ(state.ports_heard, 2);
    EXPECT_TRUE(state.peer_delay);
    EXPECT_DOUBLE_EQ(measured_delay_ns(state), 5.0);
  }
}

TEST(PmcMessage, CarriesDomainAndTransport) {
  const PtpProfile profile{24, 1};
  const auto request = pmc_get(PmcId::kDefaultDataSet, 9, profile);
  EXPECT_EQ(request[0], 0x1D);
  EXPECT_EQ(request[4], 24);
  EXPECT_EQ(profile_of(request), profile);
  EXPECT_FALSE(profile_of({request.data(), 20}));
}

TEST(Ptp4l, TheHopsBeforeTheMasterCount) {
  Ptp4lState state;
  state.port_state = PtpPortState::kSlave;
  state.grandmaster_present = true;
  state.grandmaster_accuracy = 0x21;
  state.path_delay_ns = 700.0;
  state.steps_removed = 1;
  EXPECT_EQ(judge_ptp4l(state, -40.0, {}).value(), 100 + 740);
  state.steps_removed = 3;  // two boundary clocks, each 1 us at least
  EXPECT_EQ(judge_ptp4l(state, -40.0, {}).value(), 100 + 740 + 2 * 1'000);
  state.path_delay_ns = 5'000.0;  // and no better than what is measured here
  EXPECT_EQ(judge_ptp4l(state, 0.0, {}).value(), 100 + 5'000 + 2 * 5'000);
  state.steps_removed = 1;
  state.peer_delay = true;
  state.peer_delay_ns = 300.0;  // to the neighbour: the switches beyond it are not counted
  EXPECT_EQ(judge_ptp4l(state, 0.0, {}).value(), 100 + 300 + 7 * 1'000);
}

TEST(Ptp4l, IsLookedForWhereItsVersionsListen) {
  EXPECT_EQ(ptp4l_socket_paths("/run/x"), (std::vector<std::string>{"/run/x", "/run/xro"}));
  EXPECT_EQ(ptp4l_socket_paths("/var/run/ptp4l").size(), 4U);
}

// A ptp4l in domain 44 with transportSpecific 1, which ignores every other message.
class StrictPtp4l {
 public:
  explicit StrictPtp4l(std::string path) : path_(std::move(path)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::copy(path_.begin(), path_.end(), static_cast<char*>(address.sun_path));
    unlink(path_.c_str());
    socket_ = socket(AF_UNIX, SOCK_DGRAM, 0);
    EXPECT_EQ(bind(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    thread_ = std::thread([this] { serve(); });
  }
  ~StrictPtp4l() {
    shutdown(socket_, SHUT_RDWR);
    thread_.join();
    close(socket_);
    unlink(path_.c_str());
  }
  StrictPtp4l(const StrictPtp4l&) = delete;
  StrictPtp4l& operator=(const StrictPtp4l&) = delete;

 private:
  void serve() const {
    std::array<std::uint8_t, 256> request{};
    while (true) {
      sockaddr_un from{};
      socklen_t length = sizeof(from);
      const ssize_t size = recvfrom(socket_, request.data(), request.size(), 0,
                                    reinterpret_cast<sockaddr*>(&from), &length);
      if (size <= 0) return;
      if (request[0] != 0x1D || request[4] != 44) continue;
      const auto id = static_cast<PmcId>(request[52] << 8 | request[53]);
      const auto sequence = static_cast<std::uint16_t>(request[30] << 8 | request[31]);
      std::vector<std::vector<std::uint8_t>> answers{std::vector<std::uint8_t>(50, 0)};
      if (id == PmcId::kDefaultDataSet) answers[0][3] = 2;  // ports
      if (id == PmcId::kPortDataSet) {
        answers = {port_answer(PtpPortState::kMaster, 1), port_answer(PtpPortState::kSlave, 1)};
      }
      for (const auto& data : answers) {
        auto message = answer(id, sequence, data);
        message[0] = 0x1D;
        message[4] = 44;
        sendto(socket_, message.data(), message.size(), 0, reinterpret_cast<const sockaddr*>(&from),
               length);
      }
    }
  }

  std::string path_;
  int socket_ = -1;
  std::thread thread_;
};

TEST(Ptp4l, ItsDomainAndItsPortAreFound) {
  const std::string path =
      std::filesystem::temp_directory_path() / ("driftlock_ptp4l_" + std::to_string(getpid()));
  const StrictPtp4l ptp4l(path);
  PmcClient client({path, std::nullopt, std::nullopt});
  Result<Ptp4lState> state = client.ask(kSecond);
  for (int i = 0; i < 20 && !state.ok(); ++i) state = client.ask(kSecond);
  ASSERT_TRUE(state.ok()) << state.error().message;
  EXPECT_EQ(state->port_state, PtpPortState::kSlave);
  EXPECT_EQ(state->ports, 2);
}

TEST(Ptp4l, SaysThatNobodyListens) {
  Ptp4lOptions options;
  options.socket_path = "/var/run/driftlock-no-such-ptp4l";
  Ptp4lSource source(std::make_unique<SystemClockSource>(SystemClockOptions{}), options);
  const auto sample = source.sample();
  ASSERT_FALSE(sample.ok());
  EXPECT_NE(sample.error().message.find("does not listen"), std::string::npos);
}

}  // namespace clock_ptp4l_test
}  // namespace driftlock
