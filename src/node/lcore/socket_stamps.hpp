// SocketStamps: has the NIC under a kernel socket stamp what it receives, and reads the clock that
// it stamps by. keep_on() belongs to the main thread, read() to the clock thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "hw/clock/ptp/phc_source.hpp"

namespace driftlock {

class SocketStamps {
 public:
  // `interface` empty: the one with a link that can stamp, if there is just one. Null if there are
  // no such stamps; the log says why, if the NIC could give them.
  [[nodiscard]] static std::shared_ptr<SocketStamps> open(std::string interface);

  // Call periodically: a starting ptp4l restricts stamping to PTP packets.
  void keep_on();
  [[nodiscard]] bool are_on() const { return on_; }
  [[nodiscard]] const std::string& interface() const { return interface_; }
  [[nodiscard]] Result<ClockSample> read() { return phc_->sample(); }

 private:
  SocketStamps(std::string interface, std::unique_ptr<PhcSource> phc)
      : interface_(std::move(interface)), phc_(std::move(phc)) {}

  const std::string interface_;
  const std::unique_ptr<PhcSource> phc_;
  std::atomic<bool> on_{true};
};

}  // namespace driftlock
