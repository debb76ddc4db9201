// ClockLead: by how much this node's steady time may be ahead of the slowest time that a running
// peer has recently shown. Owned by the SteadyTime. docs/ownership.md, "Clocks that are set".
//
// A node counts the steps of its clock, but it cannot see a step during a reboot, and a new machine
// has no past at all. So nodes measure. A stamp's age is this node's `latest` on arrival, less the
// writer's `earliest`. The least age of an incarnation's stamps limits the lead over it.
//
// An age that the widths of both bounds explain counts as agreement. So clocks that agree have a
// lead of at most twice a datagram's transit. Only the least widths count: a bound that covers two
// clocks for a while hides nothing.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "src/base/time.hpp"
#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

// A reading of a peer's clock, in its record or in a datagram.
struct PeerStamp {
  NodeId node = 0;
  std::uint64_t start = 0;  // of its incarnation
  Nanoseconds earliest_ns = 0;
  Nanoseconds width_ns = kNever;  // a record does not state it
  bool is_after_step = false;
};

class ClockLead {
 public:
  void note_own_width(Nanoseconds width_ns) { own_width_ns_ = std::min(own_width_ns_, width_ns); }
  // The peer's stamps are later than its slowest time by this much.
  void note_spread(NodeId node, Nanoseconds spread_ns) { over_[node].spread_ns = spread_ns; }
  void measure(const PeerStamp& stamp, Nanoseconds arrival_ns) {
    Over& over = over_[stamp.node];
    if (stamp.is_after_step && over.spread_ns == 0) return;  // its record will tell the step's size
    if (over.start != stamp.start) over = {.start = stamp.start, .spread_ns = over.spread_ns};
    const Nanoseconds age_ns = saturating_add(arrival_ns, -stamp.earliest_ns);
    over.age_ns = std::min(over.age_ns, saturating_add(age_ns, over.spread_ns));
    over.width_ns = std::min(over.width_ns, stamp.width_ns);
  }
  void forget(NodeId node) { over_.erase(node); }

  [[nodiscard]] bool is_known() const {
    return std::ranges::any_of(over_,
                               [](const auto& each) { return each.second.age_ns != kNever; });
  }
  // The largest lead. `expected_ns` is the lead that the node's own steps explain, and the least
  // result.
  [[nodiscard]] Nanoseconds most(Nanoseconds expected_ns) const {
    Nanoseconds most_ns = expected_ns;
    for (const auto& [node, over] : over_) {
      if (over.age_ns == kNever) continue;
      const Nanoseconds widths_ns = own_width_ns_ + (over.width_ns == kNever ? 0 : over.width_ns);
      if (over.age_ns > expected_ns + widths_ns) most_ns = std::max(most_ns, over.age_ns);
    }
    return most_ns;
  }

 private:
  struct Over {
    std::uint64_t start = 0;
    Nanoseconds age_ns = kNever;
    Nanoseconds width_ns = kNever;
    Nanoseconds spread_ns = 0;
  };

  std::map<NodeId, Over> over_;
  Nanoseconds own_width_ns_ = kNever;
};

}  // namespace driftlock::cluster
