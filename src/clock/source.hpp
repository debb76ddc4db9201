// ClockSource: something outside that says what time it is (a PHC, the kernel's disciplined clock,
// chrony, a simulation). Implemented in hw and in the simulator; sampled by the clock thread alone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"

namespace driftlock {

// One reading. The true instant of `tai_ns` lies between the two tick counts (the read sandwich).
struct ClockSample {
  std::uint64_t ticks_before = 0;
  std::uint64_t ticks_after = 0;
  Nanoseconds tai_ns = 0;
  Nanoseconds max_error_ns = 0;  // hard bound stated by the source, path asymmetry included
  Nanoseconds estimated_error_ns =
      0;                      // statistical, one standard deviation; 0 = the source does not say
  double noise_ns = 0.0;      // scatter of one reading, standard deviation; 0 = not known
  double steering_ppb = 0.0;  // frequency adjustment that the source's servo applies now
  bool synchronized = false;  // the source says that it follows a reference
  // Two sources contradict each other. This sample covers both, and earlier ones may be false.
  bool is_disputed = false;
};

// The grandmaster or server that a clock's keeper follows. Offsets and frequency errors, here and
// below, are positive if the clock is ahead or fast.
struct ClockReference {
  std::string name;
  bool by_ptp = false;
  int steps_removed = 0;  // NTP: the stratum
  double offset_ns = 0.0;
  double path_delay_ns = 0.0;    // one way
  std::int64_t measurement = 0;  // changes with each measurement, even if the offset does not
};

// Something that the clock is compared with.
struct ClockUpstream {
  std::string name;
  const char* role = "";  // "followed", "combined", "witness" ...
  std::optional<double> offset_ns{};
  std::optional<double> deviation_ns{};
  std::optional<double> frequency_ppb{};
};

enum class ErrorBasis : std::uint8_t {
  kStated,      // by a daemon or device that follows a reference
  kAssumed,     // by an option
  kFreeMaster,  // measured against a PTP grandmaster that is not traceable to any reference
};

// What the error of a source's samples rests on, for people, the log and metrics.
struct ClockEvidence {
  std::string keeper;          // who keeps the clock, "systemd-timesyncd"; empty: nobody is known
  std::string stated;          // what is stated of its error, and by whom; empty: nothing
  std::string assumed;         // what nobody states, so that it is assumed; empty: nothing
  Nanoseconds assumed_ns = 0;  // the part of the latest error that is assumption
  std::string contradiction;   // with another clock of the machine; empty: none
  std::optional<ClockReference> reference{};
  std::vector<ClockUpstream> upstreams{};
  std::string unasked{};  // why no time daemon could be asked; empty if one was
  ErrorBasis basis = ErrorBasis::kStated;
  bool may_copy_phc = false;  // the kernel's clock may be steered after a PHC of this machine
};

// One source of a SourceList, for people.
struct SourceState {
  std::string name;
  std::string trouble;       // why it does not count; empty if it does
  Nanoseconds error_ns = 0;  // if it counts
  bool serves = false;
};

class ClockSource {
 public:
  virtual ~ClockSource() = default;
  // A source that cannot be read just now is an Error; the clock thread carries on in holdover.
  [[nodiscard]] virtual Result<ClockSample> sample() = 0;
  // For people and metrics: "phc:/dev/ptp0", "system", "simulated".
  [[nodiscard]] virtual std::string name() const = 0;
  // As of the latest sample.
  [[nodiscard]] virtual ClockEvidence evidence() const { return {}; }
  // The sources among which it chooses, the configured one first.
  [[nodiscard]] virtual std::vector<SourceState> states() const { return {}; }
};

}  // namespace driftlock
