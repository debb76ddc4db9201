#include "hw/clock/time_host.hpp"

#include "hw/clock/ntp/chrony_client.hpp"
#include "hw/clock/ntp/ntpd_source.hpp"
#include "hw/clock/ptp/pmc_client.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "hw/os/monotonic_time.hpp"
#include "hw/os/tick_counter.hpp"

namespace driftlock {
namespace {

class ThisHost final : public TimeHost {
 public:
  [[nodiscard]] Nanoseconds read(clockid_t clock) override {
    timespec now{};
    clock_gettime(clock, &now);
    return to_ns(now);
  }
  [[nodiscard]] std::uint64_t ticks() override { return read_ticks(); }
  [[nodiscard]] double ns_per_tick() override { return nominal_ns_per_tick(); }
  [[nodiscard]] Result<KernelClockState> kernel_state() override {
    return read_kernel_clock_state();
  }
  [[nodiscard]] std::unique_ptr<Ptp4lLink> ptp4l(const PmcOptions& options) override {
    return std::make_unique<PmcClient>(options);
  }
  [[nodiscard]] std::unique_ptr<ChronyLink> chronyd(const ChronyAddress& address) override {
    return std::make_unique<ChronyClient>(address);
  }
  [[nodiscard]] Status reach_ntpd(const NtpdOptions& options) override {
    const Result<NtpdState> state = NtpdSource(nullptr, options).ask();
    return state.ok() ? done() : state.error();
  }
};

}  // namespace

TimeHost& this_host() {
  static ThisHost host;
  return host;
}

}  // namespace driftlock
