// Who waits for whom at a node, as it tells the others once a second: so any node can name the
// busiest locks of the cluster, and deadlocks that no node sees alone. For people only; no lock
// rests on it. docs/protocol.md, "Between nodes".
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

struct ListedWait {
  NodeId node = 0;
  std::uint16_t namespace_id = 0;
  std::string key;
  std::uint32_t waiters = 0;  // for that lock, in all
  std::uint32_t waited_ms = 0;
  std::uint64_t waiter = 0;  // running clients, by a number that is the same at all nodes
  std::uint64_t blocker = 0;
};
using WaitList = std::vector<ListedWait>;

inline constexpr std::size_t kListedWaitsMax = 220;  // of one node

// Datagrams for PeerChannel::protect().
[[nodiscard]] std::vector<std::vector<std::uint8_t>> write(const WaitList& waits, NodeId from,
                                                           NodeId to, const ClockReading& now);

// The latest lists of other nodes.
class PeerWaits {
 public:
  // Takes any datagram between nodes, and ignores other kinds.
  void take(std::span<const std::uint8_t> datagram, Nanoseconds now_ns);
  [[nodiscard]] WaitList all(Nanoseconds now_ns) const;

 private:
  struct Part {
    Nanoseconds heard_ns = 0;
    WaitList waits;
  };
  std::map<std::pair<NodeId, std::uint8_t>, Part> parts_;
};

// The longest wait for each lock, the locks with the most waiters first.
[[nodiscard]] WaitList busiest(WaitList waits);
// Wait cycles that have lasted longer than the age of the lists.
[[nodiscard]] std::vector<WaitList> lasting_deadlocks(const WaitList& waits);

}  // namespace driftlock::cluster
