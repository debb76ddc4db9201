// NtpdSource: the system clock as ntpd keeps it (ntp 4.2.8, ntpsec), with the errors that it tells
// in a control message (RFC 9327, "read variables"; UDP on this machine, no privilege). Owned by
// the clock thread. Invariant: it only reads, and a sample counts as synchronized only while ntpd
// answers and follows a reference.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "hw/clock/foreign_steps.hpp"
#include "hw/clock/time_host.hpp"
#include "src/clock/offset_trend.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

// ntpd's system variables.
struct NtpdState {
  static constexpr int kLongestPoll = 17;

  int leap = 3;  // 3 = not synchronized
  int stratum = 16;
  std::string reference;  // "127.127.1.0", "LOCL": its own clock
  double root_delay_s = 0.0;
  double root_dispersion_s = 0.0;  // as of the latest update
  double offset_s = 0.0;
  std::uint32_t updated_at = 0;      // seconds since 1900, modulo 2^32, by the system clock
  int poll_exponent = kLongestPoll;  // it asks its server every 2^this seconds
};

inline constexpr std::size_t kNtpdRequestBytes = 68;
[[nodiscard]] std::array<std::uint8_t, kNtpdRequestBytes> ntpd_request(std::uint16_t sequence);

// None if it is no answer to `sequence`, an error, or malformed.
[[nodiscard]] std::optional<NtpdState> parse_ntpd_answer(std::span<const std::uint8_t> message,
                                                         std::uint16_t sequence);

// Root delay / 2, root dispersion, the latest offset, and the oscillator's drift since that update.
// An Error if ntpd follows nobody, or has had no update for 16 polls (64 to 4,096 s).
[[nodiscard]] Result<Nanoseconds> judge_ntpd(const NtpdState& state, std::uint32_t now,
                                             double drift_ppb);

struct NtpdOptions {
  std::uint16_t port = 123;
  Nanoseconds timeout_ns = 20 * kMillisecond;
  double worst_case_drift_ppb = 50'000.0;
};

class NtpdSource final : public ClockSource {
 public:
  // `clock` reads the system clock; its own max_error_ns is replaced by ntpd's.
  NtpdSource(std::unique_ptr<ClockSource> clock, const NtpdOptions& options);
  ~NtpdSource() override;
  NtpdSource(const NtpdSource&) = delete;
  NtpdSource& operator=(const NtpdSource&) = delete;

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] ClockEvidence evidence() const override;
  // Whether ntpd has answered the latest question, whatever it said.
  [[nodiscard]] bool answered() const { return answered_; }
  [[nodiscard]] Result<NtpdState> ask();

 private:
  std::unique_ptr<ClockSource> clock_;
  NtpdOptions options_;
  NtpdState state_;  // at the latest good sample
  OffsetTrend trend_;
  ForeignSteps steps_{2};
  std::uint16_t sequence_ = 0;
  int socket_ = -1;
  bool answered_ = false;
};

}  // namespace driftlock
