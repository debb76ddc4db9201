// EpochQuorum: the nodes that must agree before this one skips epochs. Owned by the Tenure.
//
// A node skips epochs if the coordinator has lost a state, or may have. Two nodes that do not hear
// each other would skip to the same epochs. So the node first hears a majority, then proposes an
// epoch above all that it has heard of, and uses it only when a majority knows of it.
//
// Invariant: every gap begins above the end of every gap that was used before.
#pragma once

#include <map>
#include <set>
#include <string>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/peers.hpp"

namespace driftlock::cluster {

class EpochQuorum {
 public:
  // A node without a record may only be stopped, or the coordinator may have lost its record.
  static constexpr Nanoseconds kVoteLastsNs = kSecond * 24 * 3600;

  EpochQuorum(NodeId self, Voters remembered) : self_(self), voters_(std::move(remembered)) {
    voters_.erase(self);  // the node may have had another id
  }

  // Every node on record has a vote. Votes expire only while this node `serves`.
  void follow(const Peers& peers, bool serves, const ClockReading& now);
  // The operator says that the node is gone for good. It has no vote until it is heard again.
  void remove(NodeId node);
  [[nodiscard]] const Voters& voters() const { return voters_; }
  // Whether a voter's last record was too old. Such a node may ignore vouching.
  [[nodiscard]] bool has_too_old_voter() const;

  // Forgets answers and the proposal: the coordinator may have been restored since.
  void begin_round();
  void heard(NodeId node, std::uint32_t highest_epoch);
  [[nodiscard]] bool may_propose() const { return !has_proposed_ && is_known_to_majority(0); }
  void proposed() {
    DRIFTLOCK_ASSERT(may_propose());
    has_proposed_ = true;
  }
  [[nodiscard]] bool accepts(std::uint32_t epoch) const {
    return has_proposed_ && is_known_to_majority(epoch);
  }
  // Whether a voter is silent and has no record.
  [[nodiscard]] bool misses_unrecorded(const Peers& peers) const;
  // True while a silent voter has time left to answer: `span_ns` from the first call in this round.
  [[nodiscard]] bool listens(Nanoseconds span_ns, const ClockReading& now);
  // The ids of the voters that were not heard in this round, for people.
  [[nodiscard]] std::string silent() const;

 private:
  [[nodiscard]] bool is_known_to_majority(std::uint32_t epoch) const;

  const NodeId self_;
  Voters voters_;
  std::set<NodeId> removed_;
  std::map<NodeId, bool> is_too_old_;
  std::map<NodeId, Nanoseconds> unrecorded_since_ns_;
  std::map<NodeId, std::uint32_t> epochs_;  // the highest that each has told in this round
  Nanoseconds listens_until_ns_ = kNever;
  bool has_proposed_ = false;
};

}  // namespace driftlock::cluster
