// HardwareStamps: decides at start whether a NIC's receive stamps are used and how they become the
// node's ticks, and keeps the mapping up to date. What reads the NIC's clock and the PHC is given
// as functions, so that this is the same for every driver, and for none in tests. open() and
// calibrate(): one control thread; map(): the lcore.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "hw/clock/device_clock.hpp"
#include "hw/clock/stamp_clock.hpp"
#include "src/base/result.hpp"

namespace driftlock {

enum class StampPolicy {
  kAuto,     // used if they fit, else a remark
  kPhc,      // they are the PHC's nanoseconds: an Error if they are not
  kCounter,  // they are an even counter of any unit: an Error if they are not
  kOff,      // not used
};

// A clock's `value`, read midway between two tick counts.
struct PairedReading {
  std::uint64_t value = 0;
  std::uint64_t ticks = 0;
  std::uint64_t width_ticks = 0;
};

// How a DPDK driver's receive stamps are related to time (docs/nics.md).
struct StampRules {
  // rte_eth_timesync_read_time reads the stamps' clock; rte_eth_read_clock may be the system's.
  bool by_timesync = false;
  bool may_be_phc = false;  // `auto` tries the PHC if the driver's clock cannot be read
  const char* advice = "";  // if neither can be read
  bool has_stamps = true;   // false: the driver offers stamps, but its buffers have none of a NIC
  // A reading is a message to another driver, and too rough to map stamps by. It only shows whether
  // they are the PHC's nanoseconds.
  bool reads_slowly = false;
};
[[nodiscard]] StampRules stamp_rules(std::string_view driver);

struct HardwareStampsOptions {
  StampPolicy policy = StampPolicy::kAuto;
  unsigned bits = 64;           // of the stamps, if they are the PHC's nanoseconds
  std::string phc = "the PHC";  // its name, for messages
  double ns_per_tick = 1.0;
  StampRules rules{};
};

class HardwareStamps {
 public:
  // Nothing if it cannot be read now (or ever).
  using Read = std::function<std::optional<PairedReading>()>;

  // `device` reads the clock that stamps packets, `phc` the PTP hardware clock; either may be null.
  HardwareStamps(HardwareStampsOptions options, Read device, Read phc);

  // Reads both clocks kReadings times, `pause` in between, and judges. Returns an Error with the
  // mismatch if the readings contradict a strict policy.
  [[nodiscard]] Status open(const std::function<void()>& pause);
  // One more reading, if stamps are used. Some devices answer through their firmware, slowly: at
  // most a thousandth of the time is spent on them.
  void calibrate(const std::function<std::uint64_t()>& ticks);

  [[nodiscard]] bool used() const { return used_; }
  [[nodiscard]] DeviceClockMap map() const { return clock_.map(); }
  [[nodiscard]] const std::string& remark() const { return remark_; }  // for the operator, or empty

 private:
  [[nodiscard]] Status judge(std::span<const StampReading> against_phc,
                             std::span<const StampReading> against_ticks, std::size_t phc_readings);
  [[nodiscard]] Status judge_phc(std::span<const StampReading> against_phc,
                                 std::size_t phc_readings);
  [[nodiscard]] bool prefers_phc() const {
    return options_.rules.reads_slowly && options_.policy != StampPolicy::kCounter;
  }
  [[nodiscard]] Nanoseconds in_ns(std::uint64_t ticks) const;

  HardwareStampsOptions options_;
  Read device_;
  Read phc_;
  DeviceClock clock_;
  bool used_ = false;
  bool by_phc_ = false;  // the mapping uses the PHC, and not the stamp clock
  std::string remark_;
  std::uint64_t next_calibration_ = 0;  // ticks
};

}  // namespace driftlock
