// The one judgement of a node's health. `doctor`, /readyz, `status`, `cluster`, the page and the
// metrics for alerts all show this list. Any control thread; no lcore and no other node is asked.
#pragma once

#include <optional>
#include <string>
#include <vector>
#include "src/node/node_view.hpp"

namespace driftlock {

struct Problem {
  enum class Weight : std::uint8_t {
    kWarning,
    kStopsLocks,  // some locks are not served, now or within seconds
    kNotReady,    // this node grants nothing new
  };
  const char* cause = "";  // one word; docs/runbook.md lists them
  Weight weight = Weight::kWarning;
  std::string text;
  std::string remedy;                  // has no changing figures, since it is a metric's label
  cluster::NodeId peer = 0;            // the other node that it is about; 0: this one
  std::vector<std::string> details{};  // these may name locks and clients

  [[nodiscard]] const char* level() const {
    return weight == Weight::kWarning ? "warning" : "error";
  }
};
using Problems = std::vector<Problem>;

// Nothing if the other nodes have room for the locks of any one node.
[[nodiscard]] std::optional<Problem> lack_of_room(const PeerView& view);
// The worst first.
[[nodiscard]] Problems judge_health(const NodeView& view);
// Null if the node is ready to grant locks. Held locks are unaffected either way.
[[nodiscard]] inline const Problem* why_not_ready(const Problems& problems) {
  return !problems.empty() && problems.front().weight == Problem::Weight::kNotReady
             ? &problems.front()
             : nullptr;
}
// How long leases of the previous incarnation may keep everybody else waiting; in a cluster each
// slot has an end of its own.
[[nodiscard]] Nanoseconds ready_in(const NodeView& view);

}  // namespace driftlock
