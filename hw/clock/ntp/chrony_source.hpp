// ChronySource: the system clock as chronyd keeps it, with the error that chronyd's tracking report
// states, what it has still to slew away included. Owned by the clock thread. Invariant: a sample
// counts as synchronized only while chronyd answers, follows a reference and hears from it; chronyd
// may stop or restart, and nothing here fails but the sample.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "hw/clock/foreign_steps.hpp"
#include "hw/clock/ntp/chrony_client.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

struct ChronyOptions {
  std::uint16_t port = 323;  // chronyd's `cmdport`, on 127.0.0.1
  Nanoseconds timeout_ns = 20 * kMillisecond;
  std::string socket_path = "/var/run/chrony/chronyd.sock";  // if that port is closed
  // The error assumed for a reference clock (GPS, PPS, a PHC) that states none.
  Nanoseconds reference_error_ns = kMillisecond;
  // The oscillator's worst drift while the sources are overdue.
  double worst_case_drift_ppb = 50'000.0;
};

class ChronySource final : public ClockSource {
 public:
  // `clock` reads the system clock; its own max_error_ns is replaced by chronyd's.
  ChronySource(std::unique_ptr<ClockSource> clock, const ChronyOptions& options,
               TimeHost& host = this_host());

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override { return client_->name(); }
  [[nodiscard]] ClockEvidence evidence() const override;
  [[nodiscard]] const ChronyTracking& tracking() const { return tracking_; }
  // Whether chronyd has answered the latest question, whatever it said.
  [[nodiscard]] bool answered() const { return answered_; }

 private:
  [[nodiscard]] Status listen();
  void judge_reference();

  std::unique_ptr<ClockSource> clock_;
  ChronyOptions options_;
  TimeHost& host_;
  std::unique_ptr<ChronyLink> client_;
  ChronyTracking tracking_;
  std::vector<ClockUpstream> upstreams_;
  std::vector<ChronyUpstream> measurements_;
  ChronySilence silence_;
  ForeignSteps steps_{8};           // chronyd's regression drops old measurements one by one
  Nanoseconds listened_at_ns_ = 0;  // by CLOCK_MONOTONIC; 0 = never
  bool answered_ = false;
  Nanoseconds reference_ns_ = 0;  // error of the reference clock itself
  bool reference_assumed_ = false;
};

}  // namespace driftlock
