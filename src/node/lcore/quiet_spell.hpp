// QuietSpell: whether nothing has come to a port for `port.idle_after_us`, so that its lcore may
// sleep. Owned by that lcore.
#pragma once

#include <cstdint>
#include <utility>

#include "hw/os/tick_counter.hpp"
#include "src/base/time.hpp"

namespace driftlock {

class QuietSpell {
 public:
  explicit QuietSpell(std::int64_t length_us)
      : length_ticks_(static_cast<std::uint64_t>(static_cast<double>(length_us * kMicrosecond) /
                                                 nominal_ns_per_tick())) {}

  // Call after an empty poll. `received`: the port's count of datagrams.
  [[nodiscard]] bool has_lasted(std::uint64_t received) {
    const std::uint64_t now = read_ticks();
    if (std::exchange(received_, received) != received) since_ticks_ = now;
    return now - since_ticks_ >= length_ticks_;
  }

 private:
  const std::uint64_t length_ticks_;
  std::uint64_t received_ = 0;
  std::uint64_t since_ticks_ = 0;
};

}  // namespace driftlock
