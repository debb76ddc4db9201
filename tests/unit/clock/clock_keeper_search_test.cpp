// The time daemon is found by its answers, also if its process is hidden.
#include <gtest/gtest.h>

#include <poll.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>
#include <vector>

#include "hw/clock/kept_clock_source.hpp"
#include "hw/os/socket_address.hpp"

namespace driftlock {
namespace clock_keeper_search_test {

using Message = std::vector<std::uint8_t>;
using Answer = std::function<Message(const Message&)>;

// An empty answer is not sent.
void serve(const std::stop_token& stop, int socket, const Answer& answer) {
  while (!stop.stop_requested()) {
    pollfd waiting{socket, POLLIN, 0};
    Message request(1024);
    sockaddr_storage from{};
    socklen_t size = sizeof(from);
    auto* const peer = reinterpret_cast<sockaddr*>(&from);
    if (poll(&waiting, 1, 10) <= 0) continue;
    if (recvfrom(socket, request.data(), request.size(), 0, peer, &size) < 0) continue;
    const Message reply = answer(request);
    if (!reply.empty()) sendto(socket, reply.data(), reply.size(), 0, peer, size);
  }
}

Answer chronyd(bool synchronized) {
  return [=](const Message& request) {
    constexpr std::uint8_t kTracking = 33;
    const std::uint8_t kind = request[5] == kTracking ? 5 : 2;  // else: it has no sources
    Message reply(kChronyTrackingBytes);
    std::ranges::copy(Message{6, 2, 0, 0, 0, request[5], 0, kind}, reply.begin());
    std::copy_n(&request[8], 4, &reply[16]);
    if (request[5] == kTracking) reply[28] = 192;  // reference id
    if (!synchronized) reply[55] = 3;
    return reply;
  };
}

Message orphan_ntpd(const Message& request) {
  const std::string text =
      "leap=00, stratum=5, refid=127.0.0.1, rootdelay=0, rootdisp=0, offset=0, reftime=0x0.0";
  Message reply(12 + text.size());
  std::copy_n(request.begin(), 4, reply.begin());
  reply[1] = 0x82;
  reply[11] = static_cast<std::uint8_t>(text.size());
  std::copy(text.begin(), text.end(), reply.begin() + 12);
  return reply;
}

enum class Stamps { kSoftware, kHardware, kNotTold };

Answer ptp4l(Stamps stamps, PtpPortState state) {
  return [=](const Message& request) {
    Message reply(request.begin(), request.begin() + 104);
    reply[3] = 104;  // length
    reply[46] = 2;   // response
    reply[51] = 52;  // length of the TLV
    const auto id = static_cast<PmcId>(request[52] << 8 | request[53]);
    if (id == PmcId::kPortDataSet) reply[64] = static_cast<std::uint8_t>(state);
    if (id != PmcId::kPortPropertiesNp) return reply;
    reply[65] = stamps == Stamps::kSoftware ? 0 : 1;
    return stamps == Stamps::kNotTold ? Message{} : reply;
  };
}

// Every daemon has a socket of the test's own, and is silent until it is started.
class KeeperSearch : public testing::Test {
 protected:
  KeeperSearch() {
    std::filesystem::create_directories(folder_ / "proc");
    setenv("RUNTIME_DIRECTORY", folder_.c_str(), 1);
    options_.proc = folder_ / "proc";
    options_.chrony.port = chrony_address_.endpoint().udp_port;
    options_.chrony.socket_path = folder_ / "none";
    options_.ntpd.port = ntp_address_.endpoint().udp_port;
    options_.ptp4l.socket_path = folder_ / "ptp4l";
    options_.system.trust_unsynchronized = true;
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    options_.ptp4l.socket_path.copy(address.sun_path, sizeof(address.sun_path) - 1);
    EXPECT_EQ(bind(ptp_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }
  ~KeeperSearch() override {
    unsetenv("RUNTIME_DIRECTORY");
    std::filesystem::remove_all(folder_);
  }

  void show_process(const std::string& name, const std::string& argument) const {
    std::filesystem::create_directories(folder_ / "proc/7");
    std::ofstream(folder_ / "proc/7/comm") << name << "\n";
    std::ofstream(folder_ / "proc/7/cmdline") << name << '\0' << argument << '\0';
  }
  [[nodiscard]] FoundKeeper search_beside(const Descriptor& socket, const Answer& answer) const {
    const std::jthread daemon(serve, socket.get(), answer);
    return search_keeper(options_);
  }

  std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("driftlock_search_" + std::to_string(getpid()));
  SocketAddress chrony_address_{Endpoint{INADDR_LOOPBACK}};
  SocketAddress ntp_address_{Endpoint{INADDR_LOOPBACK}};
  Descriptor chrony_ = listen_udp(chrony_address_).value();
  Descriptor ntp_ = listen_udp(ntp_address_).value();
  Descriptor ptp_{socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  KeptClockOptions options_;
};

TEST_F(KeeperSearch, AHiddenChronydIsAsked) {
  const FoundKeeper found = search_beside(chrony_, chronyd(true));
  EXPECT_EQ(found.keeper, ClockKeeper::kChronyd);
  EXPECT_TRUE(found.answered);
  EXPECT_EQ(found.trouble, "");
}

TEST_F(KeeperSearch, AChronydThatMayOnlyMeasureIsNoKeeper) {
  EXPECT_EQ(search_beside(chrony_, chronyd(false)).keeper, ClockKeeper::kUnknown);
  show_process("chronyd", "-x");
  EXPECT_EQ(search_beside(chrony_, chronyd(true)).keeper, ClockKeeper::kUnknown);
  show_process("chronyd", "-d");
  EXPECT_EQ(search_beside(chrony_, chronyd(false)).keeper, ClockKeeper::kChronyd);
}

TEST_F(KeeperSearch, TheKernelDoesNotSpeakForAHiddenOrphan) {
  const std::jthread daemon(serve, ntp_.get(), orphan_ntpd);
  options_.ntpd.timeout_ns = 10 * kSecond;
  KeptClockSource source(options_);
  const Result<ClockSample> sample = source.sample();
  ASSERT_FALSE(sample.ok());
  EXPECT_NE(sample.error().message.find("orphan"), std::string::npos) << sample.error().message;
}

TEST_F(KeeperSearch, Ptp4lIsTheKeeperOnlyIfItFollowsWithSoftwareStamps) {
  const auto keeper = [&](Stamps stamps, PtpPortState state) {
    return search_beside(ptp_, ptp4l(stamps, state)).keeper;
  };
  EXPECT_EQ(keeper(Stamps::kSoftware, PtpPortState::kSlave), ClockKeeper::kPtp4l);
  EXPECT_EQ(keeper(Stamps::kSoftware, PtpPortState::kUncalibrated), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper(Stamps::kHardware, PtpPortState::kSlave), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper(Stamps::kNotTold, PtpPortState::kSlave), ClockKeeper::kUnknown);
}

TEST_F(KeeperSearch, ANamedPtp4lIsCopiedByPhc2sysUnlessItSaysOtherwise) {
  options_.needs_ptp4l = true;
  const auto keeper = [&](Stamps stamps) {
    return search_beside(ptp_, ptp4l(stamps, PtpPortState::kSlave)).keeper;
  };
  EXPECT_EQ(keeper(Stamps::kSoftware), ClockKeeper::kPtp4l);
  EXPECT_EQ(keeper(Stamps::kHardware), ClockKeeper::kPhc2sys);
  EXPECT_EQ(keeper(Stamps::kNotTold), ClockKeeper::kPhc2sys);
}

TEST_F(KeeperSearch, WhatCannotBeAskedIsReportedOnce) {
  std::vector<std::string> reports;
  options_.report_trouble = [&](const std::string& trouble) { reports.push_back(trouble); };
  KeptClockSource source(options_);
  for (int i = 0; i < 3; ++i) static_cast<void>(source.sample());
  ASSERT_EQ(reports.size(), 1U);
  for (const char* name : {"chrony", "ntpd", "ptp4l"}) {
    EXPECT_NE(reports[0].find(name), std::string::npos) << reports[0];
  }
}

}  // namespace clock_keeper_search_test
}  // namespace driftlock
