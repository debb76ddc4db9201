// Clocks of the cloud, from files that hold what the daemon, the driver or the hypervisor writes,
// and the check of a PTP clock against the kernel's.
#include <gtest/gtest.h>

#include <unistd.h>

#include <cmath>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

#include "hw/clock/clockbound_source.hpp"
#include "hw/clock/ptp/kept_phc_source.hpp"
#include "hw/clock/reference_bound.hpp"
#include "hw/clock/vmclock_source.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/clock/clock_model.hpp"
#include "src/clock/source_list.hpp"

namespace driftlock {
namespace clock_cloud_test {

class Bytes {
 public:
  explicit Bytes(std::size_t size) : bytes_(size, 0) {}
  template <typename T>
  Bytes& put(std::size_t at, T value) {
    std::memcpy(bytes_.data() + at, &value, sizeof(value));
    return *this;
  }
  [[nodiscard]] const std::vector<std::uint8_t>& all() const { return bytes_; }

 private:
  std::vector<std::uint8_t> bytes_;
};

// A file of the test's own, gone with it.
class TestFile {
 public:
  explicit TestFile(const Bytes& bytes)
      : path_(std::filesystem::temp_directory_path() /
              ("driftlock_cloud_" + std::to_string(getpid()) + "_" + std::to_string(count_++))) {
    write(bytes);
  }
  ~TestFile() { std::filesystem::remove(path_); }
  void write(const Bytes& bytes) const {
    std::ofstream(path_, std::ios::binary)
        .write(reinterpret_cast<const char*>(bytes.all().data()),
               static_cast<std::streamsize>(bytes.all().size()));
  }
  [[nodiscard]] std::string path() const { return path_; }

 private:
  static inline int count_ = 0;
  std::filesystem::path path_;
};

Bytes header(std::size_t size, std::uint16_t version, std::uint16_t generation) {
  Bytes bytes(size);
  bytes.put<std::uint32_t>(0, 0x414D5A4E).put<std::uint32_t>(4, 0x43420200);
  bytes.put(8, static_cast<std::uint32_t>(size)).put(12, version).put(14, generation);
  return bytes;
}

Bytes layout_2(std::int64_t as_of_s, std::int32_t status) {
  Bytes bytes = header(80, 2, 4);
  bytes.put<std::int64_t>(16, as_of_s).put<std::int64_t>(32, as_of_s + 1000);
  bytes.put<std::int64_t>(48, 70'000).put<std::uint32_t>(64, 50'000).put(68, status);
  return bytes;
}

TEST(ClockBound, ReadsLayoutTwoAndLetsTheBoundGrow) {
  const auto bound = parse_clockbound(layout_2(100, 1).all());
  ASSERT_TRUE(bound.ok());
  EXPECT_EQ(bound->layout, 2);
  EXPECT_EQ(judge_clockbound(bound.value(), 102 * kSecond).value(), 70'000 + 100'000);
  EXPECT_FALSE(judge_clockbound(bound.value(), 1101 * kSecond).ok());  // void
  for (const std::int32_t status : {0, 2, 3}) {
    const auto other = parse_clockbound(layout_2(100, status).all());
    EXPECT_FALSE(judge_clockbound(other.value(), 101 * kSecond).ok()) << status;
  }
}

TEST(ClockBound, ASegmentWhoseWriterHasDiedGivesNoBound) {
  ClockBound bound = parse_clockbound(layout_2(100, 1).all()).value();
  EXPECT_TRUE(judge_clockbound(bound, 104 * kSecond).ok());
  EXPECT_FALSE(judge_clockbound(bound, 105 * kSecond).ok());
  EXPECT_FALSE(judge_clockbound(bound, 20 * kSecond).ok());  // after a reboot
  bound.layout = 3;
  EXPECT_TRUE(judge_clockbound(bound, 159 * kSecond).ok());
  EXPECT_FALSE(judge_clockbound(bound, 160 * kSecond).ok());
}

TEST(ClockBound, RefusesOtherFilesAndLayouts) {
  EXPECT_FALSE(parse_clockbound(Bytes(80).all()).ok());
  EXPECT_FALSE(parse_clockbound({}).ok());
  const auto other = parse_clockbound(header(104, 4 << 8 | 4, 2).all());
  ASSERT_FALSE(other.ok());
  EXPECT_NE(other.error().message.find("layout 4"), std::string::npos);
  EXPECT_TRUE(
      parse_clockbound(header(104, 3 << 8 | 5, 2).put(56, std::uint64_t{1} << 32).all()).ok())
      << "layout 5 says that a reader of layout 3 can read it";
  auto cut_off = layout_2(100, 1).all();
  cut_off.pop_back();
  EXPECT_FALSE(parse_clockbound(cut_off).ok());
}

#if defined(__x86_64__)
TEST(ClockBound, LayoutThreeHasATimeOfItsOwn) {
  constexpr int kShift = 20;
  const double period_s = nominal_ns_per_tick() * 1e-9;
  Bytes bytes = header(104, 3 << 8 | 3, 6);
  bytes.put(16, read_ticks()).put<std::int64_t>(24, 1'700'000'000);
  bytes.put<std::int64_t>(40, 1'700'001'000);
  bytes.put(56, static_cast<std::uint64_t>(std::ldexp(period_s, 64 + kShift)));
  bytes.put<std::int64_t>(72, 5'000).put<std::uint32_t>(88, 1'000).put<std::int32_t>(92, 1);
  bytes.put<std::uint8_t>(97, kShift);
  const TestFile file(bytes);
  ClockBoundSource source(nullptr, {file.path(), 37 * kSecond});
  const auto sample = source.sample();
  ASSERT_TRUE(sample.ok()) << sample.error().message;
  EXPECT_TRUE(sample->synchronized);
  EXPECT_GE(sample->tai_ns, 1'700'000'037 * kSecond);
  EXPECT_LT(sample->tai_ns, 1'700'000'937 * kSecond);
  EXPECT_GE(sample->max_error_ns, 5'000);
  file.write(bytes.put<std::uint16_t>(14, 7));  // being written
  EXPECT_FALSE(source.sample().ok());
}
#endif

Bytes vmclock(std::uint64_t marker, std::uint8_t status) {
  Bytes page(4096);
  page.put<std::uint32_t>(0, 0x4B4C4356).put<std::uint32_t>(4, 104).put<std::uint16_t>(8, 1);
  page.put<std::uint8_t>(10, 1).put<std::uint8_t>(11, 0).put(16, marker);
  page.put<std::uint64_t>(24, 1U << 0 | 1U << 6).put(34, status).put<std::int16_t>(36, -37);
  page.put(40, read_ticks());
  page.put(48, static_cast<std::uint64_t>(std::ldexp(nominal_ns_per_tick() * 1e-9, 64)));
  page.put<std::uint64_t>(72, 1'700'000'000).put<std::uint64_t>(96, 2'000);
  return page;
}

TEST(Vmclock, CountsFromTheHypervisorsPairOfValues) {
  Vmclock clock;
  clock.counter_value = 1'000;
  clock.period = std::uint64_t{1} << 62;  // with no shift: a quarter of a second
  clock.time_s = 50;
  clock.time_fraction = std::uint64_t{1} << 63;  // half a second
  EXPECT_EQ(vmclock_time_ns(clock, 1'000), 50 * kSecond + kSecond / 2);
  EXPECT_EQ(vmclock_time_ns(clock, 1'007), 52 * kSecond + kSecond / 4);
  clock.period_shift = 2;
  EXPECT_EQ(vmclock_time_ns(clock, 1'004), 50 * kSecond + 3 * kSecond / 4);
}

#if defined(__x86_64__)
TEST(Vmclock, IsASourceWithTheHypervisorsOwnBound) {
  const TestFile file(vmclock(1, 2));
  VmclockSource source({file.path(), 37 * kSecond, kSecond});
  const auto sample = source.sample();
  ASSERT_TRUE(sample.ok()) << sample.error().message;
  EXPECT_GE(sample->tai_ns, 1'700'000'037 * kSecond);
  EXPECT_GE(sample->max_error_ns, 2'000);
  EXPECT_TRUE(source.evidence().assumed.empty());
  for (const std::uint8_t status : std::initializer_list<std::uint8_t>{0, 1, 3, 4}) {
    file.write(vmclock(1, status));
    EXPECT_FALSE(source.sample().ok()) << int{status};
  }
}
#endif

TEST(Vmclock, UnreadableIsNotAbsent) {
  const TestFile file(vmclock(1, 2));
  EXPECT_TRUE(has_vmclock(file.path()).value());
  EXPECT_FALSE(has_vmclock(file.path() + "-none").value());
  EXPECT_FALSE(has_vmclock("").value());
  file.write(Bytes(8));
  EXPECT_FALSE(has_vmclock(file.path()).ok());
  EXPECT_FALSE(has_vmclock(file.path() + "/below").ok());  // open() fails, also for root
}

TEST(Vmclock, ADisruptionMakesTheModelBeginAnew) {
  const TestFile file(vmclock(1, 2));
  EXPECT_EQ(read_vmclock(file.path())->disruption_marker, 1U);
  file.write(vmclock(2, 2));
  EXPECT_EQ(read_vmclock(file.path())->disruption_marker, 2U);
  ClockModel model({});
  ClockSample sample{0, 10, 1'000 * kSecond, 1'000, 0, 0.0, 0.0, true};
  const auto hear = [&](int samples) {
    for (int i = 0; i < samples; ++i) {
      sample.ticks_before += 100 * kMillisecond;
      sample.ticks_after += 100 * kMillisecond;
      sample.tai_ns += 100 * kMillisecond;
      model.update(sample);
    }
  };
  hear(20);
  EXPECT_EQ(model.state(), ClockState::kSync);
  model.disrupted();
  EXPECT_EQ(model.state(), ClockState::kLost);
  sample.ticks_before = 5;  // another machine's counter
  sample.ticks_after = 15;
  hear(20);
  EXPECT_EQ(model.state(), ClockState::kSync);
  EXPECT_EQ(model.status().accepted, 40U);
}

TEST(PhcBound, IsWhatTheDriverPublishes) {
  const auto sys =
      std::filesystem::temp_directory_path() / ("driftlock_sys_" + std::to_string(getpid()));
  std::filesystem::create_directories(sys / "class/ptp/ptp0/device");
  std::filesystem::create_directories(sys / "class/ptp/ptp1");
  std::ofstream(sys / "class/ptp/ptp0/device/phc_error_bound") << "21000\n";
  std::ofstream(sys / "class/ptp/ptp1/clock_name") << "KVM virtual PTP\n";
  EXPECT_EQ(phc_error_bound("/dev/ptp0", sys), 21'000);
  EXPECT_FALSE(phc_error_bound("/dev/ptp1", sys));
  EXPECT_EQ(largest_phc_error_bound(sys), 21'000);
  EXPECT_FALSE(largest_phc_error_bound("/no/such/folder"));
  const PhcNature nature = phc_nature(phc_clock_name("/dev/ptp1", sys));
  EXPECT_TRUE(nature.of_host && nature.utc);
  std::filesystem::remove_all(sys);
}

TEST(PhcBound, ADeviceIsFoundUnderAnyName) {
  namespace fs = std::filesystem;
  const auto top = fs::temp_directory_path() / ("driftlock_links_" + std::to_string(getpid()));
  fs::create_directories(top / "class/ptp/ptp3/device");
  fs::create_directories(top / "dev/char");
  std::ofstream(top / "class/ptp/ptp3/clock_name") << "hyperv\n";
  std::ofstream(top / "class/ptp/ptp3/device/phc_error_bound") << "700\n";
  std::ofstream(top / "ptp3") << "";
  fs::create_symlink("ptp3", top / "ptp_hyperv");
  fs::create_symlink("../../class/ptp/ptp3", top / "dev/char/1:3");  // the numbers of /dev/null
  for (const fs::path& device : {top / "ptp_hyperv", fs::path("/dev/null")}) {
    EXPECT_EQ(phc_clock_name(device, top), "hyperv") << device;
    EXPECT_EQ(phc_error_bound(device, top), 700) << device;
  }
  fs::remove_all(top);
}

TEST(PhcBound, VirtioHasAClockOfEachTimescale) {
  EXPECT_TRUE(phc_nature("Virtio PTP type 0/variant 0").utc);
  EXPECT_FALSE(phc_nature("Virtio PTP type 1/variant 0").utc);
  EXPECT_TRUE(phc_nature("Virtio PTP type 3/variant 0").utc);
}

// A clock that reads what the test says.
class ScriptedClock final : public ClockSource {
 public:
  ScriptedClock(Nanoseconds tai_ns, Nanoseconds error_ns, bool kept)
      : tai_ns_(tai_ns), error_ns_(error_ns), kept_(kept) {}
  [[nodiscard]] Result<ClockSample> sample() override {
    if (!kept_) return Error{"nothing keeps it"};
    return ClockSample{1'000, 1'010, tai_ns_, error_ns_, 0, 0.0, 0.0, true};
  }
  [[nodiscard]] std::string name() const override { return "scripted"; }

 private:
  Nanoseconds tai_ns_;
  Nanoseconds error_ns_;
  bool kept_;
};

Result<ClockSample> read_phc(Nanoseconds phc_ns, Nanoseconds kernel_error_ns, bool kernel_kept,
                             std::optional<Nanoseconds> stated_ns, ClockEvidence* evidence) {
  KeptPhcOptions options;
  options.device = "/dev/no-such-ptp";
  options.ptp4l.socket_path = "/no/such/ptp4l";
  options.stated_error_ns = stated_ns;
  const auto kernel = [&] {
    return std::make_unique<ScriptedClock>(1'000 * kSecond, kernel_error_ns, kernel_kept);
  };
  SourceList source({.first_is_phc = true});
  source.add(std::make_unique<KeptPhcSource>(std::make_unique<ScriptedClock>(phc_ns, 0, true),
                                             kernel(), options));
  if (stated_ns) source.add(kernel());
  Result<ClockSample> sample = source.sample();
  *evidence = source.evidence();
  return sample;
}

TEST(KeptPhc, NobodysWordIsNoBound) {
  ClockEvidence evidence;
  const auto sample = read_phc(1'000 * kSecond, 0, false, std::nullopt, &evidence);
  ASSERT_FALSE(sample.ok());
  EXPECT_NE(sample.error().message.find("nobody says"), std::string::npos);
}

TEST(KeptPhc, TheKernelsClockTellsTheTimescaleAndTheError) {
  ClockEvidence evidence;
  const auto tai = read_phc(1'000 * kSecond + 500, 2'000, true, std::nullopt, &evidence);
  ASSERT_TRUE(tai.ok()) << tai.error().message;
  EXPECT_EQ(tai->tai_ns, 1'000 * kSecond + 500);
  EXPECT_EQ(tai->max_error_ns, 2'500);
  const auto utc = read_phc(963 * kSecond, 2'000, true, std::nullopt, &evidence);
  ASSERT_TRUE(utc.ok()) << utc.error().message;
  EXPECT_EQ(utc->tai_ns, 1'000 * kSecond);
  EXPECT_FALSE(read_phc(5 * kSecond, 2'000, true, std::nullopt, &evidence).ok());
}

TEST(KeptPhc, AContradictionWidensTheBoundAndIsTold) {
  ClockEvidence evidence;
  const auto agrees = read_phc(1'000 * kSecond + 900, 2'000, true, 1'000, &evidence);
  EXPECT_EQ(agrees->max_error_ns, 1'000);
  EXPECT_TRUE(evidence.contradiction.empty());
  const auto apart = read_phc(1'000 * kSecond + 300 * kMillisecond, 2'000, true, 1'000, &evidence);
  ASSERT_TRUE(apart.ok());
  EXPECT_GE(apart->max_error_ns, 300 * kMillisecond + 2'000);
  EXPECT_NE(evidence.contradiction.find("300 ms"), std::string::npos) << evidence.contradiction;
}

}  // namespace clock_cloud_test
}  // namespace driftlock
