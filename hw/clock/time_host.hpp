// TimeHost: all that the sources of time ask their machine: its clocks, and its time daemons. The
// sources make no such call themselves, so a test can run them in a simulated machine.
#pragma once

#include <ctime>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "hw/clock/ntp/chrony_message.hpp"
#include "hw/clock/ptp/pmc_message.hpp"
#include "src/base/result.hpp"

namespace driftlock {

struct ChronyAddress;
struct KernelClockState;
struct NtpdOptions;
struct PmcOptions;

class Ptp4lLink {
 public:
  virtual ~Ptp4lLink() = default;
  [[nodiscard]] virtual Result<Ptp4lState> ask(Nanoseconds timeout_ns) = 0;
  // Adds what ptp4l tells of its clock to the `state` of a successful ask(). An Error if ptp4l is
  // silent; a refusal is none.
  [[nodiscard]] virtual Status ask_which_clock(Ptp4lState& state, Nanoseconds timeout_ns) = 0;
};

class ChronyLink {
 public:
  virtual ~ChronyLink() = default;
  [[nodiscard]] virtual Result<ChronyTracking> tracking(Nanoseconds timeout_ns) = 0;
  [[nodiscard]] virtual Result<std::vector<ChronyUpstream>> upstreams(Nanoseconds timeout_ns) = 0;
  // Statistics of those upstreams, as many as chronyd answers in time.
  [[nodiscard]] virtual std::vector<ClockUpstream> statistics(
      std::span<const ChronyUpstream> upstreams, Nanoseconds timeout_ns) = 0;
  [[nodiscard]] virtual std::string name() const = 0;
};

class TimeHost {
 public:
  virtual ~TimeHost() = default;
  [[nodiscard]] virtual Nanoseconds read(clockid_t clock) = 0;
  [[nodiscard]] virtual std::uint64_t ticks() = 0;
  [[nodiscard]] virtual double ns_per_tick() = 0;  // nominal
  [[nodiscard]] virtual Result<KernelClockState> kernel_state() = 0;
  [[nodiscard]] virtual std::unique_ptr<Ptp4lLink> ptp4l(const PmcOptions& options) = 0;
  [[nodiscard]] virtual std::unique_ptr<ChronyLink> chronyd(const ChronyAddress& address) = 0;
  // An Error unless ntpd answers.
  [[nodiscard]] virtual Status reach_ntpd(const NtpdOptions& options) = 0;

  [[nodiscard]] Nanoseconds monotonic_ns() { return read(CLOCK_MONOTONIC); }
  // When the machine started, by the system clock. Slewing leaves it alone; only a step moves it.
  [[nodiscard]] Interval boot_time() {
    const Nanoseconds before_ns = read(CLOCK_BOOTTIME);
    const Nanoseconds now_ns = read(CLOCK_REALTIME);
    return {now_ns - read(CLOCK_BOOTTIME) - kMicrosecond, now_ns - before_ns + kMicrosecond};
  }
};

// The machine that this process runs on.
[[nodiscard]] TimeHost& this_host();

}  // namespace driftlock
