// What a node must allow for when it comes back to the coordinator and misses a peer.
//
// The coordinator may have been restored to the state that this node knew. In the lost state, that
// peer may have owned this node's slots under higher epochs. The node cannot distinguish this from
// a dead peer, so it assumes the worse case.
#pragma once

#include <algorithm>
#include <optional>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/peers.hpp"

namespace driftlock::cluster {

// The epochs that are skipped after a restore of the coordinator. Unheard::epoch skips fewer,
// because the state that used them may be lost too.
inline constexpr std::uint32_t kEpochsLeftOut = 1024;

struct Absence {
  Nanoseconds since_ns = kLongAgo;  // the coordinator's last answer to this node
  std::uint32_t epoch = 0;          // the highest that the node knew then
  bool misses_unrecorded = false;   // a silent node without a record may have joined meanwhile
  // Every record that the node has sent since that answer says kLastOfTwo.
  bool is_last_of_two = false;
};

// The epochs and leases that unreachable nodes may have issued.
struct Unheard {
  std::uint32_t epoch = 0;
  Nanoseconds leases_until_ns = kLongAgo;

  void raise(const Unheard& other) {
    epoch = std::max(epoch, other.epoch);
    leases_until_ns = std::max(leases_until_ns, other.leases_until_ns);
  }
};

// Returns nothing if the absence was shorter than `grace`, the least downtime of a restore, or if
// other nodes own all slots of this node and of the missing ones. `term_ns`: this node's lease
// term.
[[nodiscard]] std::optional<Unheard> unheard_during(const Absence& absence, const NodeRecord& self,
                                                    Nanoseconds term_ns, const Peers& peers,
                                                    const SlotMap& map, const ClockReading& now);

// The next map, in which the slots of `node` have epochs above both the Unheard epoch and
// `highest_epoch`. Nothing if they already exceed the Unheard epoch.
[[nodiscard]] std::optional<SlotMap> renumbered(const SlotMap& map, NodeId node,
                                                const Unheard& unheard,
                                                std::uint32_t highest_epoch);

// The way back into service after a lapse: a renewal, a time of listening to the peers, and new
// epochs if a peer stays silent. Owned by the Tenure.
class Resumption {
 public:
  explicit Resumption(const Absence& absence) : absence_(absence) {}

  void begin_absence(const Absence& absence);
  void absent_since(Nanoseconds since_ns) { absence_.since_ns = since_ns; }
  // The node sends a record under which another node may take over from it.
  void expect_rival() { absence_.is_last_of_two = false; }
  // The coordinator has confirmed a renewal. `confirmed_at_ns`: of the renewal before.
  void renewed(Nanoseconds confirmed_at_ns, const MemberOptions& options, Peers& peers,
               const ClockReading& now);
  // True before that renewal, and while a silent peer has time left to be heard.
  [[nodiscard]] bool listens(const Peers& peers, const ClockReading& now) const;
  [[nodiscard]] const Absence& absence() const { return absence_; }
  void allow_for(const Unheard& found) { unheard_.raise(found); }
  [[nodiscard]] const Unheard& unheard() const { return unheard_; }
  void renumber() { renumbers_ = true; }
  [[nodiscard]] bool must_renumber() const { return renumbers_; }

 private:
  Absence absence_;
  Unheard unheard_;
  Nanoseconds listens_until_ns_ = kNever;
  bool renumbers_ = false;
};

}  // namespace driftlock::cluster
