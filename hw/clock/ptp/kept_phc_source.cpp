#include "hw/clock/ptp/kept_phc_source.hpp"

#include <cmath>

#include "hw/clock/reference_bound.hpp"

namespace driftlock {
// Names that the kernel's drivers register: ptp_kvm, hv_util, virtio_rtc, ptp_vmclock, ena.
PhcNature phc_nature(const std::string& clock_name) {
  const auto begins = [&](const char* with) { return clock_name.rfind(with, 0) == 0; };
  const bool host_utc = begins("KVM virtual PTP") || clock_name == "hyperv";
  // Virtio's type 1 is TAI and type 2 monotonic; the others are UTC, smeared or not.
  const bool virtio_utc =
      begins("Virtio PTP") && !begins("Virtio PTP type 1") && !begins("Virtio PTP type 2");
  return {clock_name, host_utc || begins("Virtio PTP") || begins("vmclock"),
          host_utc || begins("ena-ptp") || virtio_utc};
}

KeptPhcSource::KeptPhcSource(std::unique_ptr<ClockSource> phc, std::unique_ptr<ClockSource> kernel,
                             const KeptPhcOptions& options, TimeHost& host)
    : host_(host),
      phc_(phc.get()),
      ptp4l_(std::make_unique<Ptp4lSource>(std::move(phc), options.ptp4l, host)),
      kernel_(std::move(kernel)),
      options_(options),
      nature_(phc_nature(phc_clock_name(options.device, options.sys))),
      timescale_(options.tai_offset_ns, host.ns_per_tick()) {
  ptp4l_->judge({JudgedClock::kPhc, phc_index(options.device, options.sys), options.added_ns});
}

void KeptPhcSource::ask_witness() {
  const Nanoseconds now_ns = host_.monotonic_ns();
  if (asked_at_ns_ != 0 && now_ns - asked_at_ns_ < kSecond) return;
  asked_at_ns_ = now_ns;
  witness_.reset();
  const Result<ClockSample> kernel = kernel_->sample();
  if (kernel.ok() && kernel->synchronized) witness_ = kernel.value();
}

// If the PHC's keeper has failed, a kernel clock that copies the PHC drifts with it.
bool KeptPhcSource::witness_bounds() const {
  return witness_ && !(options_.has_keeper && kernel_->evidence().may_copy_phc);
}

Result<ClockSample> KeptPhcSource::read() {
  judged_ = false;
  const bool states_its_error = phc_error_bound(options_.device, options_.sys).has_value();
  if (states_its_error) options_.has_keeper = true;
  if (!options_.needs_ptp4l && (nature_.of_host || states_its_error)) return phc_->sample();
  Result<ClockSample> sample = ptp4l_->sample();
  judged_ = sample.ok();
  if (ptp4l_->keeps_this_clock()) options_.has_keeper = true;
  // If the operator has named ptp4l, its rejection of the clock is final. Otherwise the kernel's
  // clock can still bound a PHC that its keeper has rejected.
  if (judged_ || options_.needs_ptp4l || (options_.has_keeper && !witness_bounds())) return sample;
  return phc_->sample();
}

AnnouncedScale KeptPhcSource::announced_scale() const {
  if (!judged_) return AnnouncedScale::kNothing;
  const Ptp4lState& state = ptp4l_->state();
  if (!state.ptp_timescale) return AnnouncedScale::kArbitrary;
  return state.utc_offset_valid ? AnnouncedScale::kKnownTai : AnnouncedScale::kTai;
}

// Decides between TAI and UTC by the option, else by the driver, else by the TimescaleFinder.
Status KeptPhcSource::place(ClockSample& sample) {
  if (options_.timescale == PhcTimescale::kTai) return done();
  const bool is_utc = options_.timescale == PhcTimescale::kUtc || nature_.utc;
  const Result<Nanoseconds> to_tai_ns =
      is_utc ? options_.tai_offset_ns
             : timescale_.find(sample, witness_, announced_scale(),
                               ptp4l_->state().utc_offset_s * kSecond);
  if (!to_tai_ns.ok()) return Error{options_.device + " " + to_tai_ns.error().message};
  sample.tai_ns = saturating_add(sample.tai_ns, to_tai_ns.value());
  return done();
}

Status KeptPhcSource::bound(ClockSample& sample) {
  evidence_ = {};
  const auto device_ns = phc_error_bound(options_.device, options_.sys);
  if (judged_) {
    evidence_ = ptp4l_->evidence();
    sample.max_error_ns =
        saturating_add(sample.max_error_ns, options_.stated_error_ns.value_or(kMicrosecond));
  } else if (device_ns) {
    evidence_ = {"the device", "its error bound, by the device's driver", "", 0, ""};
    sample.max_error_ns = *device_ns + options_.stated_error_ns.value_or(0);
  } else if (options_.stated_error_ns && !options_.has_keeper) {
    evidence_.assumed = "error of the PTP clock (clock.phc_max_error_ns)";
    evidence_.assumed_ns = sample.max_error_ns = *options_.stated_error_ns;
    evidence_.basis = ErrorBasis::kAssumed;
  } else if (nature_.of_host) {
    evidence_ = {"the hypervisor", "", "error of the hypervisor's clock (clock.unstated_error_ns)",
                 options_.unstated_error_ns, ""};
    evidence_.basis = ErrorBasis::kAssumed;
    sample.max_error_ns = options_.unstated_error_ns;
  } else if (witness_bounds()) {
    const auto verdict = compare_with_witness(sample, *witness_, host_.ns_per_tick());
    evidence_ = kernel_->evidence();
    evidence_.stated = "distance from the kernel's clock, and that clock's error";
    sample.max_error_ns = saturating_add(std::abs(verdict.difference_ns), witness_->max_error_ns);
  } else {
    return Error{"nobody says how far " + options_.device +
                 " is from TAI: no ptp4l answers, and the kernel's clock is not synchronized; set "
                 "clock.ptp4l_socket, or both clock.phc_max_error_ns and clock.phc_timescale"};
  }
  return done();
}

Result<ClockSample> KeptPhcSource::sample() {
  ask_witness();
  Result<ClockSample> sample = read();
  if (!sample.ok()) return sample;
  const Status placed = place(*sample);
  if (!placed.ok()) return placed.error();
  const Status bounded = bound(*sample);
  if (!bounded.ok()) return bounded.error();
  sample->synchronized = true;
  return sample;
}

std::string KeptPhcSource::name() const {
  return judged_ || options_.needs_ptp4l ? ptp4l_->name() : phc_->name();
}

}  // namespace driftlock
