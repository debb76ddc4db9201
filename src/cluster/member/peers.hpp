// What a member knows of the other nodes: their records, and the promises given and received.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "src/base/time.hpp"
#include "src/cluster/records/node_record.hpp"
#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

struct PeerState {
  NodeRecord record;
  std::int64_t mod_revision = 0;
  Nanoseconds read_at_ns = kNever;  // when that revision first arrived
  bool lapsed = true;               // as of this node's last renewal; its promise is not required
  Nanoseconds promised_end_ns = kLongAgo;  // promised by this node to the peer
  Nanoseconds promised_horizon_ns = kLongAgo;
  Nanoseconds got_end_ns = kLongAgo;  // promised by the peer to this node
  Nanoseconds got_horizon_ns = kLongAgo;
  Nanoseconds got_lead_ns = 0;  // the part of that promise beyond the usual term; see watchers.hpp
  Nanoseconds asks_by_ns = kLongAgo;     // `latest` by which the peer's next question should arrive
  Nanoseconds vouched_at_ns = kLongAgo;  // by the peer for this node: `earliest` at the question
  Nanoseconds vouched_horizon_ns = kLongAgo;
  bool heard = false;  // since this node's start, or its first renewal after a lapse
  Nanoseconds heard_at_ns = kLongAgo;    // the clock's `latest` when the peer was last heard
  Nanoseconds renewed_at_ns = kLongAgo;  // as its last question said
  bool seen_to_renew = false;
  std::uint64_t retired_start = 0;

  // Whether the incarnation on record has promised for good.
  [[nodiscard]] bool has_retired() const {
    return retired_start != 0 && retired_start == record.start;
  }
};
using Peers = std::map<NodeId, PeerState>;

// Whether its lease, as far as is known here, has not passed.
[[nodiscard]] bool seems_alive(const PeerState& peer, const ClockReading& now);
// The earliest promise of all other nodes; kNever if there are none.
[[nodiscard]] Nanoseconds promised_by_all(const Peers& peers, Nanoseconds PeerState::*what);
[[nodiscard]] Nanoseconds longest_grace(const Peers& peers, Nanoseconds own_ns);
// Whether a node on record has neither renewed its lease nor been heard.
[[nodiscard]] bool misses_a_peer(const Peers& peers, const ClockReading& now);
// Whether two nodes can serve in one cluster.
[[nodiscard]] bool suits(const NodeRecord& peer, const NodeRecord& self);
// A node that may be alive and does not suit this one, or null.
[[nodiscard]] const NodeRecord* find_unsuited(const Peers& peers, const NodeRecord& self,
                                              const ClockReading& now);
// The lcores that can take slots, ordered by id. This node's are included if it `serves`.
[[nodiscard]] std::vector<OwnerEndpoint> living(const Peers& peers, const NodeRecord& self,
                                                bool serves, const ClockReading& now);

}  // namespace driftlock::cluster
