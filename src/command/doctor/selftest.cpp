// `driftlock doctor --selftest`: what no file of the kernel's tells, only use: the PTP clock is
// read for some seconds, and ptp4l asked. Both are left as they are.
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <ctime>

#include "hw/clock/ptp/phc_source.hpp"
#include "hw/clock/ptp/ptp4l_source.hpp"
#include "hw/clock/reference_bound.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/base/formatted.hpp"
#include "src/command/doctor/finding.hpp"
#include "src/command/doctor/machine.hpp"
#include "src/node/config/phc_device.hpp"

namespace driftlock::doctor {
namespace {

constexpr int kReads = 200;
constexpr timespec kBetween{0, 20 * kMillisecond};
constexpr double kSlowReadNs = 5'000.0;  // no NIC of docs/nics.md takes longer over PCIe
constexpr double kJumpNs = 100'000.0;    // beyond what a servo does between two reads

// A PHC as it was seen over all reads.
struct PhcRun {
  double width_ns = 0.0;  // of a read, median
  double widest_ns = 0.0;
  double rate_ppm = 0.0;  // against the processor's counter
  double jump_ns = 0.0;   // the largest, against that rate
};

double middle(const ClockSample& sample) {
  return (static_cast<double>(sample.ticks_before) + static_cast<double>(sample.ticks_after)) / 2;
}

PhcRun summarize(const std::vector<ClockSample>& samples, double ns_per_tick) {
  std::vector<double> widths;
  for (const ClockSample& sample : samples) {
    widths.push_back(static_cast<double>(sample.ticks_after - sample.ticks_before) * ns_per_tick);
  }
  // The median of the steps' rates: a jump is not part of it.
  std::vector<double> rates;
  const auto step = [&](std::size_t i) {
    return std::pair{(middle(samples[i]) - middle(samples[i - 1])) * ns_per_tick,
                     static_cast<double>(samples[i].tai_ns - samples[i - 1].tai_ns)};
  };
  for (std::size_t i = 1; i < samples.size(); ++i) {
    const auto [local_ns, phc_ns] = step(i);
    rates.push_back(phc_ns / local_ns);
  }
  std::sort(widths.begin(), widths.end());
  std::sort(rates.begin(), rates.end());
  const double rate = rates[rates.size() / 2];
  PhcRun run{widths[widths.size() / 2], widths.back(), (rate - 1.0) * 1e6, 0.0};
  for (std::size_t i = 1; i < samples.size(); ++i) {
    const auto [local_ns, phc_ns] = step(i);
    run.jump_ns = std::max(run.jump_ns, std::fabs(phc_ns - local_ns * rate));
  }
  return run;
}

Findings judge(const Site& site, const std::string& name, const PhcRun& run) {
  constexpr const char* kName = "phc_selftest";
  Findings findings;
  if (std::fabs(run.rate_ppm) * 1000.0 > static_cast<double>(site.options.clock.tolerance_ppb)) {
    findings.push_back(
        {kName, Level::kError,
         name + " runs " + formatted("{:+.0f}", run.rate_ppm) + " ppm off the processor's counter",
         "more than clock.tolerance_ppb allows: bounds would not hold true time"});
  }
  if (run.jump_ns > kJumpNs) {
    findings.push_back(
        {kName, Level::kWarning,
         name + " jumped by " + formatted("{:.3f}", run.jump_ns / 1e6) + " ms between two reads",
         "something steps it, or the device does when it is steered: the node is "
         "SUSPECT after each"});
  }
  if (run.width_ns > kSlowReadNs) {
    findings.push_back(
        {kName, Level::kWarning,
         "a read of " + name + " takes " + formatted("{:.1f}", run.width_ns / 1e3) + " us",
         "no bound is narrower than half of that"});
  }
  findings.push_back({kName, findings.empty() ? Level::kGood : Level::kNote,
                      std::to_string(kReads) + " reads of " + name + ": " +
                          formatted("{:.2f}", run.width_ns / 1e3) + " us each, " +
                          formatted("{:.2f}", run.widest_ns / 1e3) + " us at most; " +
                          formatted("{:+.2f}", run.rate_ppm) +
                          " ppm against the processor's counter",
                      ""});
  return findings;
}

Findings try_phc(const Site& site) {
  constexpr const char* kName = "phc_selftest";
  PhcOptions options;
  const Result<std::string> named = phc_device_of(site.options.clock);
  if (named.ok()) options.device = named.value();
  if (site.options.clock.source != "phc") {
    const auto abilities = timestamping_of(site.interface);
    if (!abilities || abilities->phc < 0) {
      return {{kName, Level::kNote, "no PTP clock to try", "neither configured nor the NIC's"}};
    }
    options.device = "/dev/ptp" + std::to_string(abilities->phc);
  } else if (!named.ok()) {
    return {{kName, Level::kError, named.error().message, "driftlockd does not start"}};
  }
  // Such a device is Amazon's, which answers some 100 reads a second and then refuses.
  if (phc_error_bound(options.device)) options.readings = 1;
  const auto phc = PhcSource::open(options);
  if (!phc.ok()) {
    return {{kName, Level::kError, phc.error().message, "the node cannot read it either"}};
  }
  std::vector<ClockSample> samples;
  for (int i = 0; i < kReads; ++i) {
    const Result<ClockSample> sample = phc.value()->sample();
    if (!sample.ok()) {
      return {
          {kName, Level::kError, sample.error().message, "after " + std::to_string(i) + " reads"}};
    }
    samples.push_back(sample.value());
    nanosleep(&kBetween, nullptr);
  }
  return judge(site, phc.value()->name(), summarize(samples, nominal_ns_per_tick()));
}

Findings try_ptp4l(const Site& site) {
  constexpr const char* kName = "ptp4l_selftest";
  if (site.options.clock.ptp4l_socket.empty()) return {};
  PmcClient client({.socket_path = site.options.clock.ptp4l_socket,
                    .domain = std::nullopt,
                    .transport_specific = std::nullopt});
  const Result<Ptp4lState> state = client.ask(kSecond);
  if (!state.ok()) {
    return {{kName,
             Level::kError,
             state.error().message,
             "the node's clock is LOST without it",
             {"systemctl status ptp4l"}}};
  }
  Ptp4lOptions options;
  options.free_running = site.options.clock.ptp4l_free_running;
  const Result<Nanoseconds> error =
      judge_ptp4l(state.value(), options.free_running ? 0.0 : state.value().offset_ns, options);
  if (!error.ok()) {
    return {{kName, Level::kError, error.error().message,
             "without a grandmaster the node is in HOLDOVER, then LOST"}};
  }
  return {{kName, Level::kGood,
           "ptp4l: port " + std::string(to_string(state.value().port_state)) + ", offset " +
               formatted("{:.0f}", state.value().offset_ns) + " ns, path delay " +
               formatted("{:.0f}", state.value().path_delay_ns) + " ns; error at most " +
               std::to_string(error.value()) + " ns",
           ""}};
}

}  // namespace

Findings selftest(const Site& site) {
  Findings findings = try_phc(site);
  for (Finding& finding : try_ptp4l(site)) findings.push_back(std::move(finding));
  return findings;
}

}  // namespace driftlock::doctor
