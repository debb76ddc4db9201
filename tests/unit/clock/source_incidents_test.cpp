// Generated incidents, from the readings of a PHC and of the kernel's clock to the hard bound:
// through TimescaleFinder, SourceList and ClockModel. INCIDENT_FIRST and INCIDENT_SEEDS choose the
// seeds.
//
// The assumptions: only one of the two sources is ever wrong; its offset changes only while both
// answer at their best; and that offset counts once it exceeds what their errors can hide.
#include <gtest/gtest.h>

#include <cstdlib>

#include "hw/clock/ptp/timescale_finder.hpp"
#include "src/base/random.hpp"
#include "src/clock/clock_model.hpp"
#include "src/clock/source_list.hpp"

namespace driftlock {
namespace source_incidents_test {

constexpr Nanoseconds kLeapNs = 37 * kSecond;
constexpr Nanoseconds kIntervalNs = 100 * kMillisecond;

struct Origin {
  Nanoseconds error_ns = 0;
  Nanoseconds excess_ns = 0;  // added to the stated error: it has lost its reference, and says so
  Nanoseconds off_ns = 0;
  bool answers = true;
};

struct Rack {
  explicit Rack(std::uint64_t seed) : random(seed) {}

  [[nodiscard]] std::uint64_t ticks() const {
    return static_cast<std::uint64_t>(static_cast<double>(now_ns) * rate);
  }
  [[nodiscard]] Nanoseconds true_tai() const { return 1'800'000'000 * kSecond + now_ns; }
  std::optional<ClockSample> read(const Origin& origin) {
    if (!origin.answers) return std::nullopt;
    const Nanoseconds noise_ns = random.between(-origin.error_ns / 2, origin.error_ns / 2);
    return ClockSample{.ticks_before = ticks(),
                       .ticks_after = ticks() + 1,
                       .tai_ns = true_tai() + origin.off_ns + noise_ns,
                       .max_error_ns = origin.error_ns + origin.excess_ns,
                       .synchronized = true};
  }

  Random random;
  double rate = 1.0 + 1e-4 * random.both_ways();
  Origin ptp{random.spread(kMicrosecond, 100 * kMicrosecond)};
  Origin ntp{random.spread(100 * kMicrosecond, 10 * kMillisecond)};
  Nanoseconds now_ns = kSecond;
  Nanoseconds phc_less_tai_ns = 0;
  AnnouncedScale announced = AnnouncedScale::kTai;
};

class KernelClock final : public ClockSource {
 public:
  explicit KernelClock(Rack& rack) : rack_(rack) {}
  [[nodiscard]] Result<ClockSample> sample() override {
    if (const auto sample = rack_.read(rack_.ntp)) return *sample;
    return Error{"ntp is silent"};
  }
  [[nodiscard]] std::string name() const override { return "ntp"; }

 private:
  Rack& rack_;
};

class NicClock final : public ClockSource {
 public:
  explicit NicClock(Rack& rack) : rack_(rack) {}
  [[nodiscard]] Result<ClockSample> sample() override {
    std::optional<ClockSample> sample = rack_.read(rack_.ptp);
    if (!sample) return Error{"ptp is silent"};
    sample->tai_ns += rack_.phc_less_tai_ns;
    const Result<Nanoseconds> to_tai_ns =
        finder_.find(*sample, rack_.read(rack_.ntp), rack_.announced, kLeapNs);
    if (!to_tai_ns.ok()) return to_tai_ns.error();
    sample->tai_ns += to_tai_ns.value();
    return *sample;
  }
  [[nodiscard]] std::string name() const override { return "ptp"; }

 private:
  Rack& rack_;
  TimescaleFinder finder_{kLeapNs, 1.0};
};

class Incidents {
 public:
  explicit Incidents(std::uint64_t seed) : rack_(seed) {
    list_.add(std::make_unique<NicClock>(rack_));
    list_.add(std::make_unique<KernelClock>(rack_));
  }

  void run() {
    begin();
    for (int incident = 0; incident < 12 && !testing::Test::HasFailure(); ++incident) happen();
    // Once all is well again, the node is as good as before.
    wrong_.off_ns = wrong_.excess_ns = right_.excess_ns = 0;
    wrong_.answers = right_.answers = true;
    turns(80);
    EXPECT_NE(model_.state(), ClockState::kLost) << story_;
    EXPECT_EQ(list_.evidence().contradiction, "") << story_;
    EXPECT_LE(model_.status().hard.half_width(), 4 * rack_.ptp.error_ns + kMicrosecond) << story_;
  }

 private:
  [[nodiscard]] Nanoseconds hidden_ns() const {
    return 4 * (rack_.ptp.error_ns + rack_.ntp.error_ns);
  }
  // A PHC that jumps by nearly TAI - UTC has changed its timescale, and is off by the rest.
  [[nodiscard]] bool is_hidden() const {
    const auto is_small = [this](Nanoseconds off_ns) {
      return off_ns != 0 && std::abs(off_ns) <= hidden_ns();
    };
    return is_small(wrong_.off_ns) ||
           (&wrong_ == &rack_.ptp && is_small(std::abs(wrong_.off_ns) - kLeapNs));
  }
  Nanoseconds some_offset(Nanoseconds most_ns) {
    return (random_.chance(0.5) ? 1 : -1) * random_.spread(2 * hidden_ns(), most_ns);
  }

  void begin() {
    if (random_.chance(0.3)) rack_.announced = AnnouncedScale::kKnownTai;
    if (random_.chance(0.3)) {  // the wrong source is first, and nothing can tell yet
      wrong_.off_ns = some_offset(10 * kSecond);
      right_.answers = false;
      tell("starts alone, off by", wrong_.off_ns);
      for (int i = 0; i < 20; ++i) turn();
      right_.answers = true;
    } else if (rack_.announced == AnnouncedScale::kTai && &wrong_ == &rack_.ptp &&
               random_.chance(0.3)) {
      rack_.phc_less_tai_ns = -kLeapNs;
      tell("the PHC shows UTC", 0);
    }
    turns(20);
  }

  void happen() {
    Origin& any = random_.chance(0.5) ? wrong_ : right_;
    const char* const which = &any == &wrong_ ? "the wrong one" : "the right one";
    const bool is_watched =
        wrong_.answers && right_.answers && wrong_.excess_ns == 0 && right_.excess_ns == 0;
    switch (random_.below(is_watched ? 7 : 3)) {
      case 0:
        any.answers = !any.answers;
        tell(std::string(which) + (any.answers ? " answers" : " falls silent"), 0);
        break;
      case 1:
        any.excess_ns = any.excess_ns == 0 ? random_.spread(kMillisecond, 200 * kMillisecond) : 0;
        tell(std::string(which) + " adds to its error", any.excess_ns);
        break;
      case 2:
        pause();
        break;
      case 3:
        return smear();
      default:
        jump();
    }
    turns(1 + static_cast<int>(random_.below(25)));
  }

  void pause() {
    const Nanoseconds span_ns = random_.spread(kSecond, 300 * kSecond);
    rack_.now_ns += span_ns;
    tell("the node pauses for", span_ns);
  }

  void jump() {
    const Nanoseconds leap_ns = random_.chance(0.5) ? kLeapNs : -kLeapNs;
    const bool returns = wrong_.off_ns != 0 && random_.chance(0.6);
    wrong_.off_ns = returns ? 0 : random_.chance(0.3) ? leap_ns : some_offset(86'400 * kSecond);
    tell("jumps to", wrong_.off_ns);
  }

  void smear() {
    const Nanoseconds step_ns = some_offset(kSecond) / 20;
    tell("slews by", 20 * step_ns);
    for (int i = 0; i < 20 || std::abs(wrong_.off_ns) <= 2 * hidden_ns(); ++i) {
      wrong_.off_ns += step_ns;
      turns(1);
    }
  }

  void turn() {
    rack_.now_ns += kIntervalNs;
    const Result<ClockSample> sample = list_.sample();
    if (sample.ok()) return model_.update(sample.value());
    EXPECT_NE(sample.error().message, "");
    model_.missed(rack_.ticks());
  }

  void turns(int count) {
    for (; count > 0 && !testing::Test::HasFailure(); --count) {
      turn();
      const ClockReading now = read_clock(model_.hard_snapshot(), rack_.ticks());
      if (is_hidden() || now.state == ClockState::kLost) continue;
      EXPECT_TRUE(now.tai.contains(rack_.true_tai()))
          << "the bound is " << now.tai.earliest - rack_.true_tai() << " to "
          << now.tai.latest - rack_.true_tai() << " ns" << story_;
    }
  }

  void tell(const std::string& what, Nanoseconds size_ns) {
    story_ += "\n  " + what + (size_ns == 0 ? "" : " " + std::to_string(size_ns) + " ns");
  }

  Rack rack_;
  Random& random_ = rack_.random;
  Origin& wrong_ = random_.chance(0.5) ? rack_.ptp : rack_.ntp;
  Origin& right_ = &wrong_ == &rack_.ptp ? rack_.ntp : rack_.ptp;
  std::string story_ = &wrong_ == &rack_.ptp ? "\nPTP goes wrong:" : "\nNTP goes wrong:";
  SourceList list_{{.first_is_phc = true}};
  ClockModel model_{{}};
};

TEST(SourceIncidents, AStepThatOneSourceMakesFirstIsCounted) {
  constexpr Nanoseconds kStepNs = 100 * kMillisecond;
  Rack rack(1);
  SourceList list({.first_is_phc = true});
  list.add(std::make_unique<NicClock>(rack));
  list.add(std::make_unique<KernelClock>(rack));
  ClockModel model({});
  for (int i = 0; i < 150; ++i, rack.now_ns += kIntervalNs) {
    if (i == 50) rack.ptp.off_ns = kStepNs;
    if (i == 100) rack.ntp.off_ns = kStepNs;
    model.update(list.sample().value());
  }
  EXPECT_EQ(model.counts().steps, 1U);
  EXPECT_NEAR(static_cast<double>(model.snapshot().jumped_ahead_ns), 1e8, 5e6);
}

TEST(SourceIncidents, TheOscillatorHidesTheRestOfAnOffsetAfterBothWereSilent) {
  Rack rack(1);
  rack.rate = 1.0 + 1e-4;  // 20 ms in 200 s
  rack.ntp.error_ns = kMillisecond;
  SourceList list({.first_is_phc = true});
  list.add(std::make_unique<NicClock>(rack));
  list.add(std::make_unique<KernelClock>(rack));
  for (int i = 0; i < 100; ++i, rack.now_ns += kIntervalNs) {
    if (i == 50) rack.ptp.off_ns = 300 * kMillisecond;
    ASSERT_TRUE(list.sample().ok());
  }
  rack.now_ns += 200 * kSecond;
  rack.ntp.answers = false;
  rack.ptp.off_ns = 20 * kMillisecond;
  for (int i = 0; i < 50; ++i, rack.now_ns += kIntervalNs) {
    const Result<ClockSample> sample = list.sample();
    ASSERT_TRUE(!sample.ok() || sample->max_error_ns >= rack.ptp.off_ns) << i;
  }
}

TEST(SourceIncidents, AGrandmasterThatVouchesForTooLowAnOffsetIsChecked) {
  constexpr Nanoseconds kTaiNs = 1'000 * kSecond;
  const auto to_tai = [](Nanoseconds phc_ns, Nanoseconds offset_ns, bool has_kernel) {
    std::optional<ClockSample> kernel;
    if (has_kernel) kernel = ClockSample{.tai_ns = kTaiNs};
    return TimescaleFinder(kLeapNs, 1.0)
        .find({.tai_ns = phc_ns}, kernel, AnnouncedScale::kKnownTai, offset_ns);
  };
  EXPECT_EQ(to_tai(kTaiNs - kLeapNs, 0, true).value(), kLeapNs);
  EXPECT_EQ(to_tai(kTaiNs - 2 * kSecond, 35 * kSecond, true).value(), 2 * kSecond);
  EXPECT_EQ(to_tai(kTaiNs, 35 * kSecond, true).value(), 0);
  EXPECT_EQ(to_tai(kTaiNs, 38 * kSecond, false).value(), 0);
  EXPECT_NE(to_tai(kTaiNs, 0, false).error().message.find("announces 0 s"), std::string::npos);
}

std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

TEST(SourceIncidents, APhcThatShowsUtcComesBackInSmallSteps) {
  Incidents(2'007'291).run();
}

TEST(SourceIncidents, TheOscillatorDriftsToAWrongSourceWhileTheOtherIsSilent) {
  Incidents(7436).run();
}

TEST(SourceIncidents, TheBoundContainsTheTrueTime) {
  const std::uint64_t first = number_in("INCIDENT_FIRST", 1);
  const std::uint64_t end = first + number_in("INCIDENT_SEEDS", 500);
  for (std::uint64_t seed = first; seed < end && !HasFailure(); ++seed) {
    SCOPED_TRACE("INCIDENT_FIRST=" + std::to_string(seed));
    Incidents(seed).run();
  }
}

}  // namespace source_incidents_test
}  // namespace driftlock
