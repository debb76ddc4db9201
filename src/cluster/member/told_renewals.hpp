// ToldRenewals: the renewals that peers say their coordinator has confirmed. Owned by the
// StoreView. docs/ownership.md, "Two coordinators".
//
// A node that is pointed at another etcd sees just what it sees after a restore: an empty or an old
// state. Only its peers can tell the difference, because their renewals go on.
//
// Invariant: a node does not join while a voter has a renewal that is newer than the restore, and
// that this node's coordinator does not show.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/peers.hpp"
#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {

class ToldRenewals {
 public:
  void heard(const PeerMessage& news);
  // A member's coordinator shows every renewal that is newer than its join. Older news may be
  // from a state that a restore has erased.
  void heard_as_member(const PeerMessage& news);
  void joined(Nanoseconds at_ns) {
    told_.clear();
    joined_at_ns_ = at_ns;
  }

  [[nodiscard]] bool has_told(NodeId node) const { return told_.contains(node); }
  // Whether the node has answered since that time.
  [[nodiscard]] bool has_told_since(NodeId node, Nanoseconds since_ns) const {
    return has_told(node) && told_.at(node).stated_at_ns > since_ns;
  }
  // The coordinator has that node's record in this revision or a later one; 0: nothing was told.
  [[nodiscard]] std::int64_t revision_of(NodeId node) const;
  // Whether the peer has told of a renewal as a member, and its record shows that renewal.
  [[nodiscard]] bool is_on_record(NodeId node, const PeerState& peer) const;
  // A voter that has renewed at another coordinator after `since_ns`. Its silence changes nothing:
  // it may be cut off, and serve on.
  [[nodiscard]] std::optional<NodeId> find_elsewhere(const Voters& voters, const Peers& peers,
                                                     Nanoseconds since_ns);
  // Whether a peer that seems dead has renewed since this node's join, and its record does not show
  // that.
  [[nodiscard]] bool has_unrecorded_renewal(const Peers& peers) const;
  // The end of the leases that such voters have given there. One that was removed may have served
  // until `now_ns`.
  [[nodiscard]] Nanoseconds horizon_elsewhere(Nanoseconds now_ns) const;

 private:
  struct Told {
    Nanoseconds stated_at_ns = kLongAgo;
    std::int64_t revision = 0;  // 0: the peer is no member
    Nanoseconds renewed_at_ns = kLongAgo;
    Nanoseconds horizon_ns = kLongAgo;
    Nanoseconds term_ns = 0;  // from the last news to the horizon in it
    bool was_elsewhere = false;
  };

  std::map<NodeId, Told> told_;
  Nanoseconds joined_at_ns_ = kNever;
};

}  // namespace driftlock::cluster
