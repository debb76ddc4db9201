// ClockLead: by how much this node's steady time may be ahead of the clock of a running peer. Owned
// by the SteadyTime. docs/ownership.md, "Clocks that are set".
//
// A node counts the steps of its clock, but it cannot see a step during a reboot, and a new machine
// has no past at all. So nodes measure. If a stamp is `age` old on arrival, this clock is ahead of
// the writer's by at most `age`. The least age of an incarnation's stamps is the lead over it.
//
// If the clocks agree, the lead is at most a datagram's transit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "src/base/time.hpp"
#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

class ClockLead {
 public:
  // `start` names the incarnation that has written the stamp.
  void measure(NodeId node, std::uint64_t start, Nanoseconds age_ns) {
    Over& over = over_[node];
    over = {start, over.start == start ? std::min(over.lead_ns, age_ns) : age_ns};
  }
  void forget(NodeId node) { over_.erase(node); }

  [[nodiscard]] bool is_known() const { return !over_.empty(); }
  // kLongAgo if no peer was heard.
  [[nodiscard]] Nanoseconds most() const {
    Nanoseconds most_ns = kLongAgo;
    for (const auto& [node, over] : over_) most_ns = std::max(most_ns, over.lead_ns);
    return most_ns;
  }

 private:
  struct Over {
    std::uint64_t start = 0;
    Nanoseconds lead_ns = kNever;
  };

  std::map<NodeId, Over> over_;
};

}  // namespace driftlock::cluster
