// ModelMachine: a TimeHost whose clocks and daemons are models, and a node's sources on it.
#pragma once

#include <array>
#include <memory>

#include "hw/clock/kept_clock_source.hpp"
#include "hw/clock/ptp/kept_phc_source.hpp"
#include "src/clock/source_list.hpp"
#include "tests/unit/clock/daemon_models.hpp"
#include "tests/unit/clock/silent_keeper_model.hpp"

namespace driftlock::test {

enum class Arrangement {
  kPhcBesideChronyd,
  kMeasuredBesideChronyd,
  kPhcWithPhc2sys,
  kPhcAsChronydsReference,
  kKernelByChronyd,
  kKernelByPhc2sys,
  kKernelByPtp4l,
  // From here on, the kernel's clock has a keeper that tells the node too little.
  kKernelByNtpdRs,
  kKernelByUnknown,
  kPhcBesideNtpdRs,
  kMeasuredBesideNtpdRs,
  kPhcCopiedByUnknown,
  kPhcAmongChronydsSources,
};
inline constexpr std::array kArrangementNames{"a PHC beside chronyd",
                                              "ptp4l measures, beside chronyd",
                                              "a PHC, which phc2sys copies",
                                              "a PHC, which chronyd follows",
                                              "the kernel's clock by chronyd",
                                              "the kernel's clock by phc2sys",
                                              "the kernel's clock by ptp4l",
                                              "the kernel's clock by ntpd-rs",
                                              "the kernel's clock by an unknown daemon",
                                              "a PHC beside ntpd-rs",
                                              "ptp4l measures, beside ntpd-rs",
                                              "a PHC, which an unknown daemon copies",
                                              "a PHC, which chronyd combines with a server"};

class ModelMachine final : public TimeHost {
 public:
  ModelMachine(Arrangement its_arrangement, Random& random) : arrangement(its_arrangement) {
    using enum Arrangement;
    const bool has_software_stamps = ptp4l_measures() || arrangement == kKernelByPtp4l;
    master.delay_ns = static_cast<double>(has_software_stamps ? random.spread(20'000, 200'000)
                                                              : random.spread(500, 20'000));
    server.delay_ns = static_cast<double>(random.spread(100 * kMicrosecond, 10 * kMillisecond));
    for (ModelClock* clock : {&kernel, &phc}) {
      clock->off_ns = 1e8 * random.both_ways();
      clock->drift_ppb = 50e3 * random.both_ways();
    }
    if (!is_one_of({kKernelByChronyd, kKernelByNtpdRs, kKernelByUnknown})) {
      ptp4l_model.emplace(
          Ptp4lModel::Settings{static_cast<std::int8_t>(random.between(-1, 1)), random.chance(0.3),
                               ptp4l_measures(), has_software_stamps, random.chance(0.5)},
          has_software_stamps ? kernel : phc, master, random);
    }
    if (is_one_of({kPhcWithPhc2sys, kKernelByPhc2sys})) {
      phc2sys_model.emplace(kernel, phc);
    } else if (is_one_of({kKernelByNtpdRs, kPhcBesideNtpdRs, kMeasuredBesideNtpdRs})) {
      silent_model.emplace(SilentKeeperModel::ntpd_rs(random), kernel, server, random);
    } else if (is_one_of({kKernelByUnknown, kPhcCopiedByUnknown})) {
      silent_model.emplace(SilentKeeperModel::unknown(random), kernel,
                           arrangement == kKernelByUnknown ? server : phc_as_origin_, random);
    } else if (arrangement != kKernelByPtp4l) {
      const bool follows_phc = is_one_of({kPhcAsChronydsReference, kPhcAmongChronydsSources});
      chronyd_model.emplace(
          ChronydModel::Settings{static_cast<int>(follows_phc ? 1 : random.between(2, 4)),
                                 random.chance(0.5), random.chance(0.7), follows_phc,
                                 arrangement == kPhcAmongChronydsSources},
          kernel, follows_phc ? phc_as_origin_ : server, random);
    }
  }

  [[nodiscard]] bool is_one_of(std::initializer_list<Arrangement> these) const {
    return std::ranges::count(these, arrangement) != 0;
  }
  [[nodiscard]] bool ptp4l_measures() const {
    return is_one_of({Arrangement::kMeasuredBesideChronyd, Arrangement::kMeasuredBesideNtpdRs});
  }
  [[nodiscard]] Nanoseconds true_tai() const { return 1'800'000'000 * kSecond + now_ns_; }

  void run(Nanoseconds span_ns) {
    const double seconds = static_cast<double>(span_ns) * 1e-9;
    now_ns_ += span_ns;
    raw_off_ns_ += kernel.drift_ppb * seconds;
    kernel.run(seconds);
    phc.run(seconds);
    phc_as_origin_.off_ns = phc.off_ns;
    if (ptp4l_model) ptp4l_model->run(seconds, true_tai());
    if (phc2sys_model) phc2sys_model->run(seconds);
    if (chronyd_model) chronyd_model->run(seconds);
    if (silent_model) silent_model->run(seconds);
  }

  // As src/node/threads/clock_sources.cpp opens them. `with_second`: also the kernel's clock.
  [[nodiscard]] std::unique_ptr<SourceList> open_sources(bool with_second) {
    using enum Arrangement;
    const bool has_phc =
        is_one_of({kPhcBesideChronyd, kPhcWithPhc2sys, kPhcAsChronydsReference, kPhcBesideNtpdRs,
                   kPhcCopiedByUnknown, kPhcAmongChronydsSources});
    auto list = std::make_unique<SourceList>(SourceListOptions{.first_is_phc = has_phc});
    KeptClockOptions kept;
    kept.proc = kNowhere;  // the packaged service sees no other process
    kept.needs_ptp4l = is_one_of({kKernelByPhc2sys, kKernelByPtp4l});
    kept.ptp4l.free_running = kept.ignores_ptp4l = ptp4l_measures();
    const auto kernel_source = [&] { return std::make_unique<KeptClockSource>(kept, *this); };
    if (has_phc) {
      KeptPhcOptions options;
      options.device = options.sys = kNowhere;
      options.needs_ptp4l = true;
      list->add(std::make_unique<KeptPhcSource>(std::make_unique<Phc>(*this), kernel_source(),
                                                options, *this));
    } else if (kept.ptp4l.free_running) {
      list->add(std::make_unique<Ptp4lSource>(
          std::make_unique<SystemClockSource>(measured_by_daemon(), *this), kept.ptp4l, *this));
    }
    if (with_second || !(has_phc || kept.ptp4l.free_running)) list->add(kernel_source());
    return list;
  }

  [[nodiscard]] Nanoseconds read(clockid_t clock) override {
    if (clock == CLOCK_MONOTONIC_RAW) return now_ns_ + std::llround(raw_off_ns_);
    const Nanoseconds tai_ns = true_tai() + std::llround(kernel.off_ns);
    if (clock == CLOCK_TAI) return tai_ns;
    if (clock == CLOCK_REALTIME) return tai_ns - kTaiLessUtcNs;
    return now_ns_ + std::llround(kernel.off_ns - kernel.stepped_ns);
  }
  [[nodiscard]] std::uint64_t ticks() override {
    return static_cast<std::uint64_t>(read(CLOCK_MONOTONIC_RAW));
  }
  [[nodiscard]] double ns_per_tick() override { return 1.0; }
  [[nodiscard]] Result<KernelClockState> kernel_state() override {
    return KernelClockState{kernel.is_synchronized, std::llround(kernel.max_error_ns),
                            std::llround(kernel.estimated_error_ns), kernel.steering_ppb, 37};
  }
  [[nodiscard]] std::unique_ptr<Ptp4lLink> ptp4l(const PmcOptions& /*options*/) override {
    return std::make_unique<ToPtp4l>(*this);
  }
  [[nodiscard]] std::unique_ptr<ChronyLink> chronyd(const ChronyAddress& /*address*/) override {
    return std::make_unique<ToChronyd>(*this);
  }
  [[nodiscard]] driftlock::Status reach_ntpd(const NtpdOptions& /*options*/) override {
    return Error{"no ntpd"};
  }

  const Arrangement arrangement;
  TimeOrigin master;
  TimeOrigin server;
  ModelClock kernel;
  ModelClock phc;
  std::optional<Ptp4lModel> ptp4l_model;
  std::optional<Phc2sysModel> phc2sys_model;
  std::optional<ChronydModel> chronyd_model;
  std::optional<SilentKeeperModel> silent_model;

 private:
  static constexpr const char* kNowhere = "/nonexistent";

  struct Phc final : ClockSource {
    explicit Phc(ModelMachine& its_machine) : machine(its_machine) {}
    [[nodiscard]] Result<ClockSample> sample() override {
      return ClockSample{.ticks_before = machine.ticks() - 1,
                         .ticks_after = machine.ticks() + 1,
                         .tai_ns = machine.true_tai() + std::llround(machine.phc.off_ns)};
    }
    [[nodiscard]] std::string name() const override { return "phc"; }
    ModelMachine& machine;
  };
  struct ToPtp4l final : Ptp4lLink {
    explicit ToPtp4l(ModelMachine& machine) : model(machine.ptp4l_model) {}
    [[nodiscard]] Result<Ptp4lState> ask(Nanoseconds /*timeout_ns*/) override {
      return model ? model->answer() : Error{"no ptp4l"};
    }
    [[nodiscard]] driftlock::Status ask_which_clock(Ptp4lState& /*state*/,
                                                    Nanoseconds /*timeout_ns*/) override {
      return done();
    }
    std::optional<Ptp4lModel>& model;
  };
  struct ToChronyd final : ChronyLink {
    explicit ToChronyd(ModelMachine& machine) : model(machine.chronyd_model) {}
    [[nodiscard]] Result<ChronyTracking> tracking(Nanoseconds /*timeout_ns*/) override {
      return model ? model->tracking() : Error{"no chronyd"};
    }
    [[nodiscard]] Result<std::vector<ChronyUpstream>> upstreams(
        Nanoseconds /*timeout_ns*/) override {
      return std::vector{model.value().upstream()};
    }
    [[nodiscard]] std::vector<ClockUpstream> statistics(
        std::span<const ChronyUpstream> /*upstreams*/, Nanoseconds /*timeout_ns*/) override {
      return {};
    }
    [[nodiscard]] std::string name() const override { return "chronyd"; }
    std::optional<ChronydModel>& model;
  };

  TimeOrigin phc_as_origin_{.delay_ns = 100.0};
  Nanoseconds now_ns_ = 100 * kSecond;
  double raw_off_ns_ = 0.0;
};

}  // namespace driftlock::test
