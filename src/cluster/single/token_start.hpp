// TokenStart: how a single node's tokens go on at a start. A plain value.
//
// Such a node stores no map, and serves even if its disk fails after the start. So the record of
// the start must already cover what the node may do. The node has no bound yet, so the system's
// clock decides that; a clock that is wrong only makes the service run ahead.
#pragma once

#include <algorithm>
#include <cstdint>

#include "src/lock/failover/tokens.hpp"

namespace driftlock::cluster {

struct TokenStart {
  std::uint64_t given = 0;      // above the tokens of earlier incarnations
  std::uint64_t to_record = 0;  // the next start's `stored_end`
  bool needs_lanes = false;     // the record does not cover the ranges of the new epochs

  // The node's epochs are those above `former_epoch`, up to `last_epoch`. The previous
  // incarnation's tokens may have begun at its `latest`, up to `widest_bound` ahead of the clock.
  [[nodiscard]] static constexpr TokenStart of(std::uint64_t stored_end, std::uint32_t former_epoch,
                                               std::uint32_t last_epoch, std::uint64_t clock,
                                               Duration widest_bound = {}) {
    clock += static_cast<std::uint64_t>(widest_bound.count());
    // If the clock is behind the record, only the epoch bounds the tokens given since.
    const std::uint64_t bound = clock <= stored_end ? tokens_end_of(last_epoch) : clock;
    return {std::max(stored_end, std::min(bound, tokens_end_of(former_epoch))),
            std::min(bound, tokens_end_of(last_epoch)), bound < tokens_end_of(last_epoch)};
  }
};

}  // namespace driftlock::cluster
