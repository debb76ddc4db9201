// KnownPast: what a node must not repeat, even if the coordinator forgets it: epochs, versions of
// the map, and leases that any node may have given. A plain value, owned by the Member.
#pragma once

#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock::cluster {

struct KnownPast {
  std::uint32_t highest_epoch = 0;  // under which any node is known to have given tokens
  std::uint64_t map_version = 0;    // the newest that a peer, or the disk, has told of
  std::uint64_t least_version = 0;  // of the next map that this node writes
  Nanoseconds unrecorded_horizon_ns = kLongAgo;  // told by nodes without a record

  // Set when the coordinator is found restored.
  Nanoseconds restored_by_ns = kNever;  // `latest`, once the clock tells
  std::uint32_t epoch_at_restore = 0;
  Nanoseconds leases_until_ns = kLongAgo;  // the latest end of any client's lease, in any slot
  // The ownership leases from before the restore have ended, and no map has passed `map_version`
  // since.
  bool restore_is_waited_out = false;
  bool skips_epochs = false;  // the node must skip epochs before it joins

  // True if a coordinator with this map may have been restored unseen.
  [[nodiscard]] bool is_ahead_of(std::uint64_t version) const {
    return map_version > version && !restore_is_waited_out;
  }
};

}  // namespace driftlock::cluster
