// A Member's options and initial state. Plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "src/cluster/records/identity.hpp"
#include "src/cluster/records/node_record.hpp"
#include "src/cluster/steady_time.hpp"

namespace driftlock::cluster {

struct MemberOptions {
  std::string prefix = "/driftlock/main/";
  Nanoseconds ownership_ns = 200 * kMillisecond;  // term of the ownership lease
  Nanoseconds renew_ns = 66 * kMillisecond;       // between two renewals
  Nanoseconds grace_ns = 5 * kSecond;         // how long promises carry past the last confirmation
  Nanoseconds stagger_ns = 5 * kMillisecond;  // between two survivors' attempts to take over
  Nanoseconds term_default_ns = 5 * kSecond;  // of clients: the horizon stays this far ahead
  bool stores_map = true;     // false: each start makes the map anew, with its epoch as the version
  bool has_standbys = false;  // the other nodes keep this node's roster
  bool rebalance = true;
  Nanoseconds rebalance_after_ns = 2 * kSecond;  // since the members last changed
  std::uint32_t move_slots_max = 128;            // in one hand-over
  // Another node's `latest` may have been ahead by this much, and so may the leases that it gave.
  Nanoseconds widest_bound_ns = 0;

  // Between two renewals at the coordinator, while promises carry the lease.
  [[nodiscard]] Nanoseconds quiet_ns() const { return std::min(kSecond, grace_ns / 3); }
  // After a silence of this length, the coordinator may have been restored.
  [[nodiscard]] Nanoseconds absence_ns() const { return std::max(grace_ns, 2 * ownership_ns); }
};

// The other nodes of the cluster, with their addresses for peers: see EpochQuorum.
using Voters = std::map<NodeId, Endpoint>;

// How many nodes are more than half of `voters` and this node.
[[nodiscard]] inline std::uint16_t majority_of(const Voters& voters) {
  return static_cast<std::uint16_t>((voters.size() + 1) / 2 + 1);
}

// The node that starts, and what its state directory remembers.
struct Incarnation {
  NodeRecord record;  // horizon_tai_ns: no earlier incarnation promised a lease past it
  Identity identity;
  std::uint32_t epoch_seen = 0;   // no token that it knew of, or gave, has a higher one
  std::uint64_t map_version = 0;  // of the newest map that it has seen
  std::uint64_t tokens_end = 0;   // above all tokens that it knew of
  // If its state is lost and the coordinator has no map either: how long to wait for earlier
  // leases.
  Nanoseconds unknown_leases_ns = 0;
  Voters voters{};
  RecentSteps steps{};
  // After a reboot: when the horizon was written, which may be any time ago. Otherwise 0.
  Nanoseconds horizon_written_ns = 0;
  // Nothing shows that the state directory is the newest. It may be a snapshot, or that of a
  // machine which was rebuilt.
  bool may_be_outdated = false;
  bool needs_lanes = false;   // see TokenStart
  std::uint64_t service = 0;  // see ServiceIdentity
};

// The node writes these values to its state directory, for its next Incarnation.
struct Remembered {
  std::uint32_t epoch = 0;
  std::uint64_t map_version = 0;
  std::uint64_t tokens_end = 0;
  bool has_joined = false;  // `epoch` allows for a state directory that was outdated
};

}  // namespace driftlock::cluster
