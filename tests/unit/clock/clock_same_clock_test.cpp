// A daemon's statement counts only for the clock that it is about.
#include <gtest/gtest.h>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "hw/clock/ptp/kept_phc_source.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "hw/os/descriptor.hpp"
#include "hw/os/unix_address.hpp"

namespace driftlock {
namespace clock_same_clock_test {

using Message = std::vector<std::uint8_t>;
constexpr Nanoseconds kSyncNs = 1'800'000'000 * kSecond;

class StandingClock final : public ClockSource {
 public:
  explicit StandingClock(std::optional<Nanoseconds> time_ns, Nanoseconds error_ns = 0,
                         bool may_copy_phc = false)
      : time_ns_(time_ns), error_ns_(error_ns) {
    evidence_.may_copy_phc = may_copy_phc;
  }
  [[nodiscard]] Result<ClockSample> sample() override {
    if (!time_ns_) return Error{"nothing keeps it"};
    return ClockSample{1'000, 1'010, *time_ns_, error_ns_, 0, 0.0, 0.0, true};
  }
  [[nodiscard]] std::string name() const override { return "standing"; }
  [[nodiscard]] ClockEvidence evidence() const override { return evidence_; }

 private:
  std::optional<Nanoseconds> time_ns_;
  Nanoseconds error_ns_;
  ClockEvidence evidence_;
};

// A ptp4l that follows a grandmaster, and had its last Sync at kSyncNs. The node reads /dev/ptp0.
class SameClock : public testing::Test {
 protected:
  SameClock() {
    std::filesystem::create_directories(folder_ / "class/ptp/ptp0");
    sockaddr_un address{};
    EXPECT_TRUE(fill_address(address, folder_ / "ptp4l"));
    EXPECT_EQ(bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
    options_.device = folder_ / "ptp0";
    options_.sys = folder_;
    options_.ptp4l.socket_path = folder_ / "ptp4l";
    options_.ptp4l.timeout_ns = 30 * kSecond;
    options_.needs_ptp4l = true;
  }
  ~SameClock() override { std::filesystem::remove_all(folder_); }

  [[nodiscard]] Message answer(Message message) const {
    const auto id = static_cast<PmcId>(message[52] << 8 | message[53]);
    message.resize(104);
    message[3] = 104;  // length
    message[46] = 2;   // response
    message[51] = 52;  // length of the TLV
    const std::span data = std::span(message).subspan(54);
    if (id == PmcId::kPortDataSet) data[10] = static_cast<std::uint8_t>(port_state_);
    if (id == PmcId::kPortDataSet) data[22] = static_cast<std::uint8_t>(log_sync_interval_);
    if (id == PmcId::kCurrentDataSet) data[15] = path_delay_ns_;
    if (id == PmcId::kTimePropertiesDataSet) data[2] = 0x08;  // TAI
    if (id == PmcId::kCurrentDataSet) data[7] = offset_ns_;
    if (id == PmcId::kParentDataSet) {
      data[19] = grandmaster_class_;
      data[24] = grandmaster_;
    }
    if (id == PmcId::kTimeStatusNp) {
      for (std::size_t i = 0; i < 8; ++i)
        data[8 + i] = static_cast<std::uint8_t>(sync_ns_ >> (56 - 8 * i));
      data[41] = 1;  // a grandmaster is present
    }
    if (id == PmcId::kPortPropertiesNp) data[11] = has_software_stamps_ ? 0 : 1;
    if (id == PmcId::kPortHwclockNp) data[13] = phc_index_;
    const bool is_about_clock = id == PmcId::kPortPropertiesNp || id == PmcId::kPortHwclockNp;
    if (is_about_clock && is_read_only_) message[49] = 2;  // error status
    return message;
  }

  void serve(const std::stop_token& stop) const {
    while (!stop.stop_requested()) {
      pollfd waiting{socket_.get(), POLLIN, 0};
      Message request(kPmcGetBytes);
      sockaddr_un from{};
      socklen_t size = sizeof(from);
      auto* const peer = reinterpret_cast<sockaddr*>(&from);
      if (poll(&waiting, 1, 10) <= 0) continue;
      if (recvfrom(socket_.get(), request.data(), request.size(), 0, peer, &size) < 0) continue;
      const Message reply = answer(request);
      sendto(socket_.get(), reply.data(), reply.size(), 0, peer, size);
    }
  }

  [[nodiscard]] Result<ClockSample> sample_of(ClockSource& source) const {
    const std::jthread daemon([this](const std::stop_token& stop) { serve(stop); });
    return source.sample();
  }
  // Why the source gives no sample; empty if it gives one.
  [[nodiscard]] std::string refusal_of(ClockSource& source) const {
    const Result<ClockSample> sample = sample_of(source);
    return sample.ok() ? "" : sample.error().message;
  }
  [[nodiscard]] std::string refusal_of_phc(Nanoseconds time_ns) const {
    KeptPhcSource source(std::make_unique<StandingClock>(time_ns),
                         std::make_unique<StandingClock>(std::nullopt), options_);
    return refusal_of(source);
  }

  std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("driftlock_same_" + std::to_string(getpid()));
  Descriptor socket_{socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  KeptPhcOptions options_;
  PtpPortState port_state_ = PtpPortState::kSlave;
  bool has_software_stamps_ = false;
  bool is_read_only_ = false;
  std::uint8_t path_delay_ns_ = 200;
  std::uint8_t phc_index_ = 0;
  std::uint8_t grandmaster_ = 1;
  std::uint8_t grandmaster_class_ = 6;
  std::uint8_t offset_ns_ = 0;
  std::int8_t log_sync_interval_ = 0;
  Nanoseconds sync_ns_ = kSyncNs;
};

TEST_F(SameClock, APhcWithAnotherTimeIsRefused) {
  is_read_only_ = true;
  EXPECT_EQ(refusal_of_phc(kSyncNs + kMillisecond), "");
  EXPECT_NE(refusal_of_phc(kSyncNs - 37 * kSecond).find("behind"), std::string::npos);
  EXPECT_NE(refusal_of_phc(kSyncNs + 3'600 * kSecond).find("ahead"), std::string::npos);
}

TEST_F(SameClock, TheDevicesOwnTimeIsCompared) {
  options_.added_ns = -19 * kSecond;
  EXPECT_EQ(refusal_of_phc(kSyncNs - 19 * kSecond), "");
}

TEST_F(SameClock, AnotherPhcIsRefusedAlthoughItsTimeFits) {
  phc_index_ = 1;
  EXPECT_NE(refusal_of_phc(kSyncNs).find("keeps /dev/ptp1"), std::string::npos);
}

TEST_F(SameClock, AQuestionWaitsForRoomInTheQueueOfPtp4l) {
  const Descriptor other(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_un address{};
  ASSERT_TRUE(fill_address(address, options_.ptp4l.socket_path));
  ASSERT_EQ(connect(other.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  while (send(other.get(), "", 1, 0) > 0) continue;
  PmcClient client({options_.ptp4l.socket_path, 0, 0});
  const Result<Ptp4lState> unread = client.ask(10 * kMillisecond);
  ASSERT_FALSE(unread.ok());
  EXPECT_NE(unread.error().message.find("does not answer"), std::string::npos);
  const std::jthread daemon([this](const std::stop_token& stop) { serve(stop); });
  EXPECT_TRUE(client.ask(options_.ptp4l.timeout_ns).ok());
}

TEST_F(SameClock, TheKindOfTimeStampsMustFitTheClock) {
  Ptp4lSource kernel(std::make_unique<SystemClockSource>(measured_by_daemon()), options_.ptp4l);
  EXPECT_NE(refusal_of(kernel).find("hardware time stamps"), std::string::npos);
  has_software_stamps_ = true;
  EXPECT_NE(refusal_of_phc(kSyncNs).find("software time stamps"), std::string::npos);
}

// Its offset of 0 may mean that it has not measured one yet.
TEST_F(SameClock, TheFirstAnswerOfAPtp4lThatOnlyMeasuresGivesNoBound) {
  options_.ptp4l.free_running = true;
  EXPECT_NE(refusal_of_phc(kSyncNs).find("needs 8 Syncs"), std::string::npos);
}

TEST_F(SameClock, ANewGrandmasterCountsFromItsEighthOffset) {
  Ptp4lSource source(std::make_unique<StandingClock>(kSyncNs + kMillisecond), options_.ptp4l);
  source.judge({JudgedClock::kPhc, 0});
  ASSERT_EQ(refusal_of(source), "");
  ++grandmaster_;
  for (int repeated = 0; repeated < 12; ++repeated, ++sync_ns_) ASSERT_NE(refusal_of(source), "");
  for (offset_ns_ = 1; offset_ns_ < 8; ++offset_ns_, ++sync_ns_) ASSERT_NE(refusal_of(source), "");
  EXPECT_EQ(refusal_of(source), "");
  EXPECT_EQ(source.evidence().basis, ErrorBasis::kStated);
  grandmaster_class_ = 248;
  EXPECT_EQ(refusal_of(source), "");
  EXPECT_EQ(source.evidence().basis, ErrorBasis::kFreeMaster);
}

// With fixed roles the port stays in SLAVE, and ptp4l only clears the time of its last Sync.
TEST_F(SameClock, AMasterThatGoesWithoutAnElectionIsMissed) {
  Ptp4lSource source(std::make_unique<StandingClock>(kSyncNs + kMillisecond), options_.ptp4l);
  source.judge({JudgedClock::kPhc, 0});
  ASSERT_EQ(refusal_of(source), "");
  sync_ns_ = 0;
  for (int asked = 0; asked < 20; ++asked)
    ASSERT_NE(refusal_of(source).find("hears no Sync"), std::string::npos);
  for (sync_ns_ = kSyncNs + 1; sync_ns_ < kSyncNs + 8; ++sync_ns_)
    ASSERT_NE(refusal_of(source), "");
  EXPECT_EQ(refusal_of(source), "");
}

TEST_F(SameClock, TheErrorCoversTheDelayWithWhichTheOffsetWasComputed) {
  log_sync_interval_ = 10;
  Ptp4lSource source(std::make_unique<StandingClock>(kSyncNs + kMillisecond), options_.ptp4l);
  source.judge({JudgedClock::kPhc, 0});
  const Nanoseconds first_ns = sample_of(source)->max_error_ns;
  path_delay_ns_ -= 150;
  EXPECT_EQ(sample_of(source)->max_error_ns, first_ns);
  for (int sync = 0; sync < 2; ++sync, ++sync_ns_) ASSERT_EQ(refusal_of(source), "");
  EXPECT_EQ(sample_of(source)->max_error_ns, first_ns - 150);
}

TEST_F(SameClock, TheErrorCoversTheDriftWhileASyncIsOverdue) {
  log_sync_interval_ = -10;
  Ptp4lSource source(std::make_unique<StandingClock>(kSyncNs + kMillisecond), options_.ptp4l);
  source.judge({JudgedClock::kPhc, 0});
  const Nanoseconds first_ns = sample_of(source)->max_error_ns;
  std::this_thread::sleep_for(std::chrono::milliseconds(101));
  const Result<ClockSample> later = sample_of(source);  // none after a very long pause
  EXPECT_TRUE(!later.ok() || later->max_error_ns >= first_ns + 5 * kMicrosecond);
}

// The operator has set `clock.phc_max_error_ns`, and has not named ptp4l's socket.
class OperatorsError : public SameClock {
 protected:
  enum class Kernel { kNotKept, kByNtp, kCopy };
  static constexpr Nanoseconds kKernelErrorNs = 5 * kMillisecond;

  OperatorsError() {
    options_.needs_ptp4l = false;
    options_.timescale = PhcTimescale::kTai;
    options_.stated_error_ns = kMicrosecond;
  }
  [[nodiscard]] KeptPhcSource phc(Kernel kernel) const {
    const auto kernel_ns = kernel == Kernel::kNotKept ? std::nullopt : std::optional(kSyncNs);
    return {std::make_unique<StandingClock>(kSyncNs),
            std::make_unique<StandingClock>(kernel_ns, kKernelErrorNs, kernel == Kernel::kCopy),
            options_};
  }
  // -1 if the source gives no sample.
  [[nodiscard]] Nanoseconds error_of(ClockSource& source) const {
    const Result<ClockSample> sample = sample_of(source);
    return sample.ok() ? sample->max_error_ns : -1;
  }
  void stop_ptp4l() { socket_ = Descriptor(); }
};

TEST_F(OperatorsError, IsNoBoundWhilePtp4lHasNoMaster) {
  port_state_ = PtpPortState::kListening;
  KeptPhcSource alone = phc(Kernel::kNotKept);
  EXPECT_NE(refusal_of(alone).find("follows no grandmaster"), std::string::npos);
  KeptPhcSource beside_ntp = phc(Kernel::kByNtp);
  EXPECT_GE(error_of(beside_ntp), kKernelErrorNs);
}

TEST_F(OperatorsError, IsNoBoundAfterPtp4lHasEnded) {
  KeptPhcSource source = phc(Kernel::kNotKept);
  ASSERT_GT(error_of(source), kMicrosecond);
  stop_ptp4l();
  EXPECT_EQ(error_of(source), -1);
}

TEST_F(OperatorsError, IsNoBoundAfterTheDriverHasStoppedStatingOne) {
  stop_ptp4l();
  const std::filesystem::path device = folder_ / "class/ptp/ptp0/device";
  std::filesystem::create_directories(device);
  std::ofstream(device / "phc_error_bound") << "30000\n";
  KeptPhcSource source = phc(Kernel::kByNtp);
  ASSERT_EQ(error_of(source), 31 * kMicrosecond);
  std::filesystem::remove_all(device);
  EXPECT_GE(error_of(source), kKernelErrorNs);
}

TEST_F(OperatorsError, IsNotReplacedByTheErrorOfACopyOfThePhc) {
  for (const auto stated_ns : {options_.stated_error_ns, std::optional<Nanoseconds>()}) {
    options_.stated_error_ns = stated_ns;
    port_state_ = PtpPortState::kSlave;
    KeptPhcSource source = phc(Kernel::kCopy);
    ASSERT_GT(error_of(source), kMicrosecond);
    port_state_ = PtpPortState::kListening;
    EXPECT_EQ(error_of(source), -1);
  }
}

TEST_F(OperatorsError, IsTheBoundIfNoPtp4lKeepsThisPhc) {
  phc_index_ = 1;
  KeptPhcSource source = phc(Kernel::kNotKept);
  EXPECT_EQ(error_of(source), kMicrosecond);
  stop_ptp4l();
  EXPECT_EQ(error_of(source), kMicrosecond);
}

TEST(SyncTimes, OneSyncThatFitsDoesNotClearAClock) {
  SyncTimes times;
  EXPECT_FALSE(times.check().ok());
  times.add(50 * kMillisecond, 100 * kMillisecond);
  EXPECT_TRUE(times.check().ok());
  times.add(kSecond, 100 * kMillisecond);
  for (int i = 0; i < 8; ++i) {
    EXPECT_FALSE(times.check().ok());
    times.add(0, 100 * kMillisecond);
  }
  EXPECT_TRUE(times.check().ok());
}

TEST(MeasuredClock, GetsNothingFromTheKernelsDiscipline) {
  KernelClockState state{true, 700 * kMillisecond, 1'000, 0.0, 37, 0, 0};
  set_slewing(state, 150 * kMillisecond, 7);
  const auto sample =
      judge_kernel_clock(measured_by_daemon(), state, {1, 2, kSecond, 0, 0, 0.0, 0.0, false});
  ASSERT_TRUE(sample.ok());
  EXPECT_EQ(sample->tai_ns, kSecond);
  EXPECT_EQ(sample->max_error_ns, 0);
}

}  // namespace clock_same_clock_test
}  // namespace driftlock
