#include "src/node/threads/clock_sources.hpp"

#include <algorithm>
#include <fstream>

#include "hw/clock/clockbound_source.hpp"
#include "hw/clock/kept_clock_source.hpp"
#include "hw/clock/ntp/chrony_source.hpp"
#include "hw/clock/ptp/kept_phc_source.hpp"
#include "hw/clock/ptp/phc_source.hpp"
#include "hw/clock/ptp/ptp4l_source.hpp"
#include "hw/clock/reference_bound.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "hw/clock/vmclock_source.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/clock/source_list.hpp"
#include "src/node/config/phc_device.hpp"
#include "src/node/log/log.hpp"
#include "src/node/threads/rehearsal_source.hpp"

namespace driftlock {
namespace {

using Opened = Result<std::unique_ptr<ClockSource>>;

std::optional<std::uint8_t> number_or_found(std::int64_t option) {
  if (option < 0) return std::nullopt;
  return static_cast<std::uint8_t>(option);
}

SystemClockOptions system_options(const Options::Clock& options) {
  return {.trust_unsynchronized = options.trust_unsynchronized,
          .assumed_error_ns = options.assumed_error_ns,
          .default_tai_offset_s = static_cast<int>(options.tai_offset_s)};
}

// For a program that says itself how far off the clock is, whatever the kernel was told.
std::unique_ptr<ClockSource> bare_system_clock(const Options::Clock& options) {
  return std::make_unique<SystemClockSource>(measured_by_daemon(system_options(options)));
}

ChronyOptions chrony_options(const Options::Clock& options) {
  ChronyOptions chrony;
  chrony.port = static_cast<std::uint16_t>(options.chrony_port);
  chrony.reference_error_ns = options.reference_error_ns;
  chrony.worst_case_drift_ppb = static_cast<double>(options.worst_case_drift_ppb);
  return chrony;
}

Ptp4lOptions ptp4l_options(const Options::Clock& options) {
  Ptp4lOptions ptp4l;
  if (!options.ptp4l_socket.empty()) ptp4l.socket_path = options.ptp4l_socket;
  ptp4l.domain = number_or_found(options.ptp4l_domain);
  ptp4l.transport_specific = number_or_found(options.ptp4l_transport_specific);
  ptp4l.free_running = options.ptp4l_free_running;
  ptp4l.unknown_accuracy_ns = options.reference_error_ns;
  ptp4l.hop_error_ns = options.ptp4l_hop_error_ns;
  ptp4l.worst_case_drift_ppb = static_cast<double>(options.worst_case_drift_ppb);
  // On a busy machine ptp4l takes its time, and a sample that was waited for is better than none.
  ptp4l.timeout_ns = std::max(ptp4l.timeout_ns, options.interval_ms * kMillisecond / 2);
  return ptp4l;
}

KeptClockOptions kept_options(const Options::Clock& options) {
  KeptClockOptions kept;
  kept.system = system_options(options);
  kept.chrony = chrony_options(options);
  kept.ptp4l = ptp4l_options(options);
  kept.needs_ptp4l = !options.ptp4l_socket.empty();
  kept.unstated_error_ns = options.unstated_error_ns;
  kept.worst_case_drift_ppb = static_cast<double>(options.worst_case_drift_ppb);
  kept.ntpd.worst_case_drift_ppb = kept.worst_case_drift_ppb;
  kept.report_trouble = [](const std::string& trouble) {
    log_line(LogLevel::kWarning, "no time daemon states the error of the kernel's clock",
             {{"trouble", trouble}});
  };
  return kept;
}

// The kernel's clock as a second source. If nothing keeps it, it tells nothing, even if it would be
// trusted.
std::unique_ptr<ClockSource> second_source(const Options::Clock& options) {
  KeptClockOptions kernel = kept_options(options);
  kernel.system.trust_unsynchronized = false;
  kernel.needs_ptp4l = false;
  kernel.ignores_ptp4l = options.ptp4l_free_running;
  kernel.report_trouble = nullptr;
  return std::make_unique<KeptClockSource>(kernel);
}

KeptPhcOptions kept_phc_options(const Options::Clock& options, const std::string& device) {
  KeptPhcOptions kept;
  kept.device = device;
  kept.added_ns = options.phc_to_tai_ns;
  kept.tai_offset_ns = options.tai_offset_s * kSecond;
  if (options.phc_timescale == "utc") kept.timescale = PhcTimescale::kUtc;
  if (options.phc_timescale == "tai" || options.phc_to_tai_ns != 0) {
    kept.timescale = PhcTimescale::kTai;
  }
  if (options.phc_max_error_ns >= 0) kept.stated_error_ns = options.phc_max_error_ns;
  kept.ptp4l = ptp4l_options(options);
  kept.needs_ptp4l = !options.ptp4l_socket.empty();
  kept.unstated_error_ns = options.unstated_error_ns;
  return kept;
}

// The PHC that the options name at present. A bond that fails over has another one, and a driver
// that is reloaded leaves the open one dead.
class NamedPhc final : public ClockSource {
 public:
  explicit NamedPhc(Options::Clock options) : options_(std::move(options)) {}

  [[nodiscard]] Status follow() {
    const Result<std::string> device = phc_device_of(options_);
    if (!device.ok()) return device.error();
    if (device.value() == device_ && !phc_->has_failed()) return done();
    // A device that states its bound is Amazon's, which refuses readings that follow each other
    // closely.
    const bool limited = phc_error_bound(device.value()).has_value();
    Result<std::unique_ptr<PhcSource>> phc =
        PhcSource::open({.device = device.value(),
                         .max_error_ns = 0,
                         .to_tai_ns = options_.phc_to_tai_ns,
                         .readings = limited ? 1 : static_cast<int>(options_.phc_readings)});
    if (!phc.ok()) return Error{"clock.phc_device: " + phc.error().message};
    KeptPhcOptions kept = kept_phc_options(options_, device.value());
    kept.ptp4l.has_new_clock = kept_ != nullptr;
    kept.has_keeper = kept_ != nullptr && kept_->has_keeper();
    device_ = device.value();
    phc_ = phc->get();
    kept_ = std::make_unique<KeptPhcSource>(std::move(phc).value(), second_source(options_), kept);
    return done();
  }

  // These need one successful follow().
  [[nodiscard]] Result<ClockSample> sample() override {
    const Status followed = follow();
    return followed.ok() ? kept_->sample() : followed.error();
  }
  [[nodiscard]] std::string name() const override { return kept_->name(); }
  [[nodiscard]] ClockEvidence evidence() const override { return kept_->evidence(); }

 private:
  const Options::Clock options_;
  std::optional<std::string> device_;
  const PhcSource* phc_ = nullptr;  // owned by kept_
  std::unique_ptr<KeptPhcSource> kept_;
};

// The configured source, and the kernel's clock if that is not the same.
Opened open_list(const Options::Clock& options, const std::string& state_directory) {
  const std::string mark = state_directory + "/traceable";
  const double holdover_ns = 1e9 * static_cast<double>(options.lost_half_width_ns) /
                             std::max(1.0, static_cast<double>(options.worst_case_drift_ppb));
  const bool has_phc = options.source == "phc";
  auto list = std::make_unique<SourceList>(
      SourceListOptions{nominal_ns_per_tick(), std::llround(std::min(holdover_ns, 1e18)), has_phc,
                        std::ifstream(mark).is_open(), [mark] { std::ofstream(mark).flush(); },
                        options.lost_half_width_ns / 2});
  if (has_phc) {
    auto phc = std::make_unique<NamedPhc>(options);
    if (const Status opened = phc->follow(); !opened.ok()) return opened.error();
    list->add(std::move(phc));
    list->add(second_source(options));
  } else if (!options.ptp4l_socket.empty() && options.ptp4l_free_running) {
    list->add(std::make_unique<Ptp4lSource>(bare_system_clock(options), ptp4l_options(options)));
    list->add(second_source(options));
  } else {
    list->add(std::make_unique<KeptClockSource>(kept_options(options)));
  }
  return std::unique_ptr<ClockSource>(std::move(list));
}

}  // namespace

TimeSource time_source_of(const Options::Clock& options) {
  if (options.source == "simulated") return TimeSource::kSimulated;
  if (options.source == "chrony") return TimeSource::kChrony;
  if (options.source == "clockbound") return TimeSource::kSystem;
  if (options.source == "vmclock") return TimeSource::kPhc;
  if (!options.ptp4l_socket.empty()) return TimeSource::kPtp4l;
  return options.source == "phc" ? TimeSource::kPhc : TimeSource::kSystem;
}

Opened open_clock_source(const Options::Clock& options, const std::string& state_directory) {
  if (options.source == "clockbound") {
    return std::unique_ptr<ClockSource>(std::make_unique<ClockBoundSource>(
        bare_system_clock(options),
        ClockBoundOptions{options.clockbound_segment, options.tai_offset_s * kSecond}));
  }
  if (options.source == "vmclock") {
    if (options.vmclock_device.empty()) return Error{"clock.vmclock_device must be set"};
    return std::unique_ptr<ClockSource>(std::make_unique<VmclockSource>(VmclockOptions{
        options.vmclock_device, options.tai_offset_s * kSecond, options.unstated_error_ns}));
  }
  if (options.source == "simulated") {
    return std::unique_ptr<ClockSource>(std::make_unique<RehearsalSource>());
  }
  if (options.source == "chrony") {
    return std::unique_ptr<ClockSource>(
        std::make_unique<ChronySource>(bare_system_clock(options), chrony_options(options)));
  }
  return open_list(options, state_directory);
}

}  // namespace driftlock
