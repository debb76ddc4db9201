// Vouching: how nodes go on without the coordinator, and how others learn that they have stopped.
// Owned by the Tenure. docs/ownership.md maps its rules to the model.
//
// An ownership lease lapses `grace` after it was last confirmed. While the coordinator is silent,
// the peers confirm it instead: each vouches for the owner with its promise. That counts only if
// all peers with standing do so, and if they and the owner are a majority of the nodes.
//
// A node that such an owner does not ask cannot tell from the coordinator that the lease has
// lapsed. So every message states when its sender last vouched for anybody. An owner is part of the
// majority that carries its lease, so it has vouched for itself whenever its peers have. A sender
// that has not vouched for `grace` is clear. If the nodes that are not clear are too few for a
// majority, the lease has lapsed, and only the coordinator restores it.
//
// Invariant: the horizon on this node's disk is past every time at which the node has vouched for
// others, and past every horizon that it has vouched for. So a restart forgets neither.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/records/peer_message.hpp"

namespace driftlock::cluster {

// Whether nodes still serve because their peers vouch for them.
struct Doubt {
  // A node that has not joined may be a copy of one that vouches, so one such statement is ignored.
  enum class Asker : std::uint8_t {
    kMember,       // ignores one of another node
    kReplacement,  // ignores its own
    kRestored,     // ignores none: after a restore, no node has joined
  };
  Asker asker = Asker::kMember;
  Nanoseconds since_ns = kLongAgo;  // the coordinator has confirmed nothing to them since
  Nanoseconds grace_ns = 0;
  std::uint16_t majority = 0;  // as their record states it; 0: it is not known
};

struct DoubtVerdict {
  bool have_lapsed = false;
  Nanoseconds horizon_ns = kLongAgo;  // if so: no lease that they have given ends later
  std::vector<NodeId> unclear{};
};

// For people: which nodes keep `self` waiting, and what to do.
[[nodiscard]] std::string describe_awaited(const std::vector<NodeId>& unclear, NodeId self);

class Vouching {
 public:
  Vouching(const MemberOptions& options, const Incarnation& self);

  // Call it before anything else at `now`.
  void turn(bool misses_coordinator, const ClockReading& now);
  void know_disk_horizon(Nanoseconds horizon_ns) { disk_horizon_ns_ = horizon_ns; }
  // False if this node cannot vouch now. `horizon_ns`: the one that the owner asks for.
  [[nodiscard]] bool vouch(Nanoseconds horizon_ns, const ClockReading& now);
  // The horizon that owners have asked for. It belongs on the disk.
  [[nodiscard]] Nanoseconds horizon_wanted() const { return horizon_wanted_ns_; }
  // The latest horizon that this node has vouched for. Its disk has it, so owners may rely on it.
  [[nodiscard]] Nanoseconds horizon_for_others() const { return vouched_horizon_ns_; }
  // The peers' vouch of that time carries this node's own lease, which has that horizon.
  void count_own_lease(Nanoseconds vouched_at_ns, Nanoseconds horizon_ns);
  // A predecessor on another machine may have vouched until now, up to that horizon.
  void inherit(Nanoseconds horizon_ns, const ClockReading& now);
  [[nodiscard]] VouchStatement statement(const ClockReading& now) const;

  void heard(const PeerMessage& message, const ClockReading& now);
  [[nodiscard]] DoubtVerdict judge(const Doubt& doubt, const Voters& voters,
                                   const ClockReading& now) const;

 private:
  struct Heard {
    VouchStatement statement{kLongAgo, kLongAgo, kLongAgo};
    bool is_of_member = false;
  };

  const MemberOptions& options_;
  const NodeId self_;
  Nanoseconds missed_at_ns_ = kLongAgo;  // when this node last missed the coordinator
  Nanoseconds vouched_at_ns_;
  Nanoseconds vouched_horizon_ns_;
  Nanoseconds own_horizon_ns_ = kLongAgo;  // of this node's lease, while vouching carried it
  Nanoseconds horizon_wanted_ns_ = kLongAgo;
  Nanoseconds disk_horizon_ns_ = kLongAgo;
  std::map<NodeId, Heard> heard_;  // the newest from each node
};

}  // namespace driftlock::cluster
