// Who keeps the kernel's clock, and what follows from its silence.
#include <gtest/gtest.h>

#include <poll.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "hw/clock/kept_clock_source.hpp"
#include "hw/os/socket_address.hpp"

namespace driftlock {
namespace clock_keeper_test {

TEST(ClockKeeper, IsWhoSetsTheClockAndNotWhoMeasuresIt) {
  EXPECT_EQ(keeper_of("chronyd", {"-F", "1"}), ClockKeeper::kChronyd);
  EXPECT_EQ(keeper_of("chronyd", {"-x"}), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper_of("chronyd", {"-dx", "-f", "chrony.conf"}), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper_of("chronyd", {"-f", "/etc/x.conf"}), ClockKeeper::kChronyd);
  EXPECT_EQ(keeper_of("systemd-timesyn", {}), ClockKeeper::kTimesyncd);
  EXPECT_EQ(keeper_of("ntpd", {"-g"}), ClockKeeper::kNtpd);
  EXPECT_EQ(keeper_of("sshd", {}), ClockKeeper::kUnknown);
}

TEST(ClockKeeper, Phc2sysMayKeepAnotherClock) {
  EXPECT_EQ(keeper_of("phc2sys", {"-s", "eth0", "-w"}), ClockKeeper::kPhc2sys);
  EXPECT_EQ(keeper_of("phc2sys", {"-a", "-r"}), ClockKeeper::kPhc2sys);
  EXPECT_EQ(keeper_of("phc2sys", {"-ar"}), ClockKeeper::kPhc2sys);
  EXPECT_EQ(keeper_of("phc2sys", {"-a"}), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper_of("phc2sys", {"-s", "CLOCK_REALTIME", "-c", "eth0"}), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper_of("phc2sys", {"-a", "-r", "-E", "ntpshm"}), ClockKeeper::kUnknown);
}

TEST(ClockKeeper, Ptp4lKeepsTheKernelsClockWithSoftwareStampsAlone) {
  EXPECT_EQ(keeper_of("ptp4l", {"-i", "eth0", "-S"}), ClockKeeper::kPtp4l);
  EXPECT_EQ(keeper_of("ptp4l", {"-i", "eth0"}), ClockKeeper::kUnknown);
  EXPECT_EQ(keeper_of("ptp4l", {"-S", "--free_running=1"}), ClockKeeper::kUnknown);
}

// A process table of the test's own.
class ProcessTable {
 public:
  ProcessTable()
      : path_(std::filesystem::temp_directory_path() /
              ("driftlock_proc_" + std::to_string(getpid()))) {}
  ~ProcessTable() { std::filesystem::remove_all(path_); }
  void run(int pid, const std::string& name, const std::string& arguments) const {
    const auto folder = path_ / std::to_string(pid);
    std::filesystem::create_directories(folder);
    std::ofstream(folder / "comm") << name << "\n";
    std::ofstream(folder / "cmdline") << "/usr/sbin/" << name << '\0' << arguments << '\0';
  }
  [[nodiscard]] std::string path() const { return path_; }

 private:
  std::filesystem::path path_;
};

// Answers each request of chronyc's protocol with a tracking report that says: not synchronized.
void deny_synchronization(const std::stop_token& stop, int socket) {
  while (!stop.stop_requested()) {
    pollfd waiting{socket, POLLIN, 0};
    std::array<std::uint8_t, 1024> request{};
    sockaddr_in from{};
    socklen_t size = sizeof(from);
    auto* const peer = reinterpret_cast<sockaddr*>(&from);
    if (poll(&waiting, 1, 10) <= 0) continue;
    if (recvfrom(socket, request.data(), request.size(), 0, peer, &size) < 0) continue;
    std::array<std::uint8_t, kChronyTrackingBytes> reply{6, 2, 0, 0, 0, 33, 0, 5};
    std::copy_n(&request[8], 4, &reply[16]);  // the sequence number
    reply[55] = 3;                            // leap status
    sendto(socket, reply.data(), reply.size(), 0, peer, size);
  }
}

TEST(KeptClock, TheKernelDoesNotSpeakForAKeeperThatMissesOneQuestion) {
  const ProcessTable table;
  table.run(7, "chronyd", "");
  SocketAddress address(Endpoint{INADDR_LOOPBACK});
  const Descriptor socket = listen_udp(address).value();
  KeptClockOptions options;
  options.proc = table.path();
  options.system.trust_unsynchronized = true;
  options.system.assumed_error_ns = kMillisecond;
  options.chrony.port = address.endpoint().udp_port;
  options.chrony.socket_path = table.path() + "/none";
  options.ntpd.port = options.chrony.port;  // not the machine's daemons
  options.ptp4l.socket_path = options.chrony.socket_path;
  KeptClockSource source(options);
  {
    const std::jthread chronyd(deny_synchronization, socket.get());
    while (source.name().find("system by") != 0) static_cast<void>(source.sample());
  }
  EXPECT_FALSE(source.sample().ok());
  EXPECT_EQ(source.name().find("system by"), 0U);
}

TEST(ClockKeeper, IsFoundAmongTheProcesses) {
  const ProcessTable table;
  table.run(1, "systemd", "");
  EXPECT_EQ(find_clock_keeper(table.path()), ClockKeeper::kUnknown);
  table.run(300, "systemd-timesyn", "");
  EXPECT_EQ(find_clock_keeper(table.path()), ClockKeeper::kTimesyncd);
  table.run(400, "chronyd", "-x");
  EXPECT_EQ(find_clock_keeper(table.path()), ClockKeeper::kTimesyncd);
  EXPECT_EQ(find_clock_keeper("/no/such/table"), ClockKeeper::kUnknown);
}

TEST(SilentKeeper, SilenceIsNoAccuracy) {
  const KeptClockOptions options;
  KernelClockState state;
  state.synchronized = true;  // and a maximum error of 0, as timesyncd leaves it at each poll
  EXPECT_EQ(judge_silent_keeper(ClockKeeper::kTimesyncd, state, true, options).value(),
            options.unstated_error_ns);
  // 1000 s later the kernel says 500 ms; the oscillator has drifted by 50 ppm of that time at most.
  state.max_error_ns = 500 * kMillisecond;
  EXPECT_EQ(judge_silent_keeper(ClockKeeper::kTimesyncd, state, true, options).value(),
            options.unstated_error_ns + 50 * kMillisecond);
  // phc2sys sets the clock each second: after 1000 s it is gone.
  EXPECT_FALSE(judge_silent_keeper(ClockKeeper::kPhc2sys, state, true, options).ok());
  state.max_error_ns = 3 * kSecond;
  EXPECT_FALSE(judge_silent_keeper(ClockKeeper::kTimesyncd, state, true, options).ok());
}

TEST(SilentKeeper, AClockThatIsSlewedByItsFrequencyHasNoBound) {
  KernelClockState state;
  state.steering_ppb = 90e6;
  const auto error = judge_silent_keeper(ClockKeeper::kPhc2sys, state, false, {});
  ASSERT_FALSE(error.ok());
  EXPECT_NE(error.error().message.find("slews"), std::string::npos);
  SteadyRate rate;
  EXPECT_TRUE(rate.update(12'000.0, kSecond));
  EXPECT_TRUE(rate.update(20'000.0, 2 * kSecond));
  EXPECT_FALSE(rate.update(300'000.0, 3 * kSecond));
  EXPECT_FALSE(rate.update(15'000.0, 4 * kSecond)) << "the servo may overshoot";
  EXPECT_TRUE(rate.update(15'000.0, 6 * kSecond));
  EXPECT_FALSE(SteadyRate().update(50e6, kSecond));  // the first thing seen is no excuse
}

ToldError after_write_of(Nanoseconds max_error_ns) {
  ToldError writes;
  writes.update(9 * kMillisecond, kSecond);
  writes.update(max_error_ns, kSecond + 100 * kMillisecond);
  return writes;
}

TEST(SilentKeeper, OnlyTimesyncdIsKnownNotToCopyThePhc) {
  const KernelClockState timesyncd{.synchronized = true, .uses_pll = true};
  EXPECT_FALSE(silent_keeper_may_copy_phc(timesyncd, after_write_of(0), false));
  // chronyd on a PHC writes errors below a microsecond as 0, here 10 s ago.
  const KernelClockState chronyd{.synchronized = true, .max_error_ns = 5 * kMillisecond};
  EXPECT_TRUE(silent_keeper_may_copy_phc(chronyd, after_write_of(0), true));
  KernelClockState ntpd{.synchronized = true, .max_error_ns = 5 * kMillisecond, .uses_pll = true};
  EXPECT_TRUE(silent_keeper_may_copy_phc(ntpd, after_write_of(kMillisecond), true));
  ntpd.estimated_error_ns = kMicrosecond;  // tells it apart before the node has seen a write
  EXPECT_TRUE(silent_keeper_may_copy_phc(ntpd, ToldError(), true));
}

// An ntpd on a PHC has less than a microsecond of jitter, so its estimated error is 0 too.
TEST(SilentKeeper, TheKernelsStateAloneDoesNotIdentifyTimesyncdBeforeAWrite) {
  const KernelClockState either{
      .synchronized = true, .max_error_ns = 5 * kMillisecond, .uses_pll = true};
  ToldError growing;
  growing.update(4 * kMillisecond, kSecond);
  growing.update(either.max_error_ns, 3 * kSecond);
  EXPECT_TRUE(silent_keeper_may_copy_phc(either, growing, false));
  EXPECT_FALSE(silent_keeper_may_copy_phc(either, growing, true));
}

// A machine whose only daemon is systemd-timesyncd, which a test plays.
struct TimesyncdHost final : TimeHost {
  Nanoseconds read(clockid_t clock) override {
    const bool is_set = clock == CLOCK_REALTIME || clock == CLOCK_TAI;
    return now_ns + (is_set ? 1'800'000'000 * kSecond + stepped_ns : 0);
  }
  std::uint64_t ticks() override { return static_cast<std::uint64_t>(now_ns); }
  double ns_per_tick() override { return 1.0; }
  Result<KernelClockState> kernel_state() override { return state; }
  std::unique_ptr<Ptp4lLink> ptp4l(const PmcOptions& /*options*/) override { return nullptr; }
  std::unique_ptr<ChronyLink> chronyd(const ChronyAddress& /*address*/) override {
    return std::make_unique<NoChronyd>();
  }
  Status reach_ntpd(const NtpdOptions& /*options*/) override { return Error{"no ntpd"}; }

  // The next poll, after 32 s. Returns the error that the source then states.
  Nanoseconds correct(KeptClockSource& source, Nanoseconds slew_ns, Nanoseconds step_ns = 0) {
    now_ns += 32 * kSecond;
    state.max_error_ns += 16 * kMillisecond;
    state.slewing_ns = 0;
    (void)source.sample();
    state = {.synchronized = true, .tai_offset_s = 37, .slewing_ns = slew_ns, .uses_pll = true};
    stepped_ns += step_ns;
    return source.sample().value().max_error_ns;
  }

  struct NoChronyd final : ChronyLink {
    Result<ChronyTracking> tracking(Nanoseconds /*timeout_ns*/) override { return Error{"silent"}; }
    Result<std::vector<ChronyUpstream>> upstreams(Nanoseconds /*timeout_ns*/) override {
      return Error{"silent"};
    }
    std::vector<ClockUpstream> statistics(std::span<const ChronyUpstream> /*upstreams*/,
                                          Nanoseconds /*timeout_ns*/) override {
      return {};
    }
    [[nodiscard]] std::string name() const override { return "chronyd"; }
  };

  Nanoseconds now_ns = kSecond;
  Nanoseconds stepped_ns = 0;
  KernelClockState state{.max_error_ns = 16 * kSecond};
};

TEST(SilentKeeper, ACorrectionMayBeTheErrorOfADelayedExchange) {
  KeptClockOptions options;
  options.proc = "/no/such/table";
  options.ignores_ptp4l = true;
  TimesyncdHost host;
  KeptClockSource source(options, host);
  const Nanoseconds assumed_ns = options.unstated_error_ns;
  EXPECT_EQ(host.correct(source, 0, 2 * kSecond), assumed_ns) << "the first one sets the clock";
  EXPECT_EQ(host.correct(source, 300 * kMillisecond), assumed_ns + 300 * kMillisecond);
  EXPECT_EQ(host.correct(source, 0), assumed_ns);
  EXPECT_EQ(host.correct(source, 0, -500 * kMillisecond), assumed_ns + 500 * kMillisecond);
  EXPECT_EQ(host.correct(source, 0, 3600 * kSecond), assumed_ns) << "no exchange takes so long";
}

// The kernel slews 400 ms with time constant 1: an eighth each second, counted as done beforehand.
TEST(SystemClock, WhatTheKernelHasStillToSlewIsPutRight) {
  KernelClockState state{true, 0, 1'000, 0.0, 37, 0, 0};
  set_slewing(state, 350 * kMillisecond, 1);
  EXPECT_EQ(state.slewing_ns, 375 * kMillisecond);
  EXPECT_EQ(state.slewing_doubt_ns, 25 * kMillisecond + 1);
  const auto sample = judge_kernel_clock({}, state, {1, 2, kSecond, 0, 0, 0.0, 0.0, false});
  ASSERT_TRUE(sample.ok());
  EXPECT_EQ(sample->tai_ns, kSecond + 375 * kMillisecond);
  EXPECT_EQ(sample->max_error_ns, 25 * kMillisecond + 1);
}

// The kernel counts a leap second from 0 where it was never told the offset.
TEST(SystemClock, ALeapSecondWithoutAnOffsetMovesNothing) {
  KernelClockState state{true, 0, 1'000, 0.0, 0, 0, 0};
  const ClockSample before{1, 2, 100 * kSecond, 0, 0, 0.0, 0.0, false};
  EXPECT_EQ(judge_kernel_clock({}, state, before)->tai_ns, 137 * kSecond);
  state.tai_offset_s = 1;  // CLOCK_TAI now runs a second ahead of CLOCK_REALTIME
  EXPECT_EQ(judge_kernel_clock({}, state, before)->tai_ns, 137 * kSecond);
  state.tai_offset_s = 37;
  EXPECT_EQ(judge_kernel_clock({}, state, before)->tai_ns, 100 * kSecond);
}

TEST(SystemClock, ErrorsAreStatedWhateverTheFlagSays) {
  KernelClockState state;
  EXPECT_FALSE(state.errors_stated());
  state.max_error_ns = 1'500 * kMicrosecond;
  state.estimated_error_ns = 80 * kMicrosecond;
  EXPECT_TRUE(state.errors_stated());  // chronyd without rtcsync
  EXPECT_FALSE(state.errors_forgotten());
  state.max_error_ns = 16 * kSecond;
  EXPECT_FALSE(state.errors_stated());  // set by hand since
  EXPECT_TRUE(state.errors_forgotten());
}

}  // namespace clock_keeper_test
}  // namespace driftlock
