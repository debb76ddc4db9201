#include "hw/clock/ntp/chrony_source.hpp"

#include <algorithm>
#include <cmath>

#include "hw/clock/reference_bound.hpp"

namespace driftlock {

ChronySource::ChronySource(std::unique_ptr<ClockSource> clock, const ChronyOptions& options,
                           TimeHost& host)
    : clock_(std::move(clock)),
      options_(options),
      host_(host),
      client_(host.chronyd({options.port, options.socket_path})) {}

// The sources say once a second when they were last heard.
Status ChronySource::listen() {
  const Nanoseconds now_ns = host_.monotonic_ns();
  if (listened_at_ns_ == 0 || now_ns - listened_at_ns_ >= kSecond) {
    const auto upstreams = client_->upstreams(options_.timeout_ns);
    if (!upstreams.ok()) return upstreams.error();
    measurements_ = upstreams.value();
    silence_ = judge_chrony_silence(upstreams.value());
    upstreams_ = client_->statistics(upstreams.value(), options_.timeout_ns);
    listened_at_ns_ = now_ns;
  }
  if (!silence_.silent) return done();
  return Error{"chronyd's sources have fallen silent: `chronyc sources` tells more"};
}

void ChronySource::judge_reference() {
  reference_ns_ = 0;
  reference_assumed_ = false;
  if (!tracking_.reference_clock) return;
  const auto stated = largest_phc_error_bound();
  reference_ns_ = stated.value_or(options_.reference_error_ns);
  reference_assumed_ = !stated;
}

Result<ClockSample> ChronySource::sample() {
  const Nanoseconds asked_at_ns = host_.monotonic_ns();
  const Result<ChronyTracking> told = client_->tracking(options_.timeout_ns);
  answered_ = told.ok();
  if (!told.ok()) return told.error();
  if (told->last_offset_s != tracking_.last_offset_s) listened_at_ns_ = 0;  // a new measurement
  tracking_ = told.value();
  const Result<Nanoseconds> error = judge_chrony(tracking_);
  if (!error.ok()) {
    steps_.forget();
    return error.error();
  }
  const Status heard = listen();
  if (!heard.ok()) return heard.error();
  judge_reference();
  Result<ClockSample> sample = clock_->sample();
  if (!sample.ok()) return sample;
  // On a busy machine the report is old by now. chronyd accepts a skew of up to 1,000 ppm.
  const double aged_ns = 1e-3 * static_cast<double>(host_.monotonic_ns() - asked_at_ns);
  const double drifted_ns = aged_ns + silence_.overdue_s * options_.worst_case_drift_ppb;
  sample->max_error_ns = std::max(error.value(), measured_chrony_error(tracking_, measurements_)) +
                         reference_ns_ +
                         steps_.update(host_.boot_time(), sample->tai_ns, tracking_.last_offset_s,
                                       tracking_.correction_s) +
                         static_cast<Nanoseconds>(std::ceil(drifted_ns));
  sample->estimated_error_ns = static_cast<Nanoseconds>(tracking_.rms_offset_s * 1e9);
  sample->synchronized = true;
  return sample;
}

ClockEvidence ChronySource::evidence() const {
  ClockEvidence evidence;
  evidence.keeper = "chronyd";
  evidence.stated = "root delay, root dispersion and what is still being slewed, by chronyd";
  evidence.reference = {tracking_.reference, false, tracking_.stratum,
                        tracking_.last_offset_s * 1e9, tracking_.root_delay_s * 1e9 / 2};
  evidence.upstreams = upstreams_;
  // A device may have any stratum, and may be combined with servers.
  evidence.may_copy_phc =
      tracking_.reference_clock || std::ranges::any_of(measurements_, [](const auto& each) {
        return each.selected && each.is_device;
      });
  if (reference_assumed_) {
    evidence.assumed = "error of chronyd's reference clock, which states none";
    evidence.assumed_ns = reference_ns_;
  }
  return evidence;
}

}  // namespace driftlock
