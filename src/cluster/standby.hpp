// Standby: this node's copies of the other nodes' rosters. If slots arrive without their holders,
// it builds the reclaim windows that tell the lcores which sessions to wait for. Without a provably
// complete copy there is no window, and all earlier leases must run out. Owned by the cluster
// thread, or by the simulator.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/lock/failover/reclaim_window.hpp"

namespace driftlock::cluster {

class Standby {
 public:
  struct Window {
    NodeId former_owner = 0;
    std::uint16_t lcore = 0;
    std::size_t sessions = 0;  // awaited sessions
    std::unique_ptr<ReclaimWindow> window;
  };

  explicit Standby(Member& member) : member_(member) {}

  [[nodiscard]] std::optional<RosterReceipt> received(RosterUpdate update);
  // Call after each input to the member, with `now` read after that input.
  [[nodiscard]] std::vector<Window> step(const ClockReading& now);

 private:
  struct Copy {
    std::uint64_t start = 0;  // of its node's incarnation
    std::uint64_t version = 0;
    Nanoseconds record_end_ns = kLongAgo;  // see NodeRecord::renewal()
    Nanoseconds renewed_at_ns = kLongAgo;  // when that end arrived
    ListedSlots slots;
    std::map<RosterPlace, RosterEntry> entries;
    // Changes are buffered until the last update, because a partial set is not a consistent roster.
    std::uint64_t received = 0;
    std::uint64_t newest = 0;  // an update omits entries that changed again up to this version
    std::map<RosterPlace, RosterEntry> staged;
  };
  struct GainedSlot {
    std::uint16_t slot = 0;
    std::uint32_t former_epoch = 0;
    SlotEntry entry;
  };
  struct Gain {
    std::uint32_t map_version = 0;
    Nanoseconds until_ns = kLongAgo;  // deadline for a valid copy to arrive
    std::vector<GainedSlot> slots;
  };

  void follow_map(const ClockReading& now);
  [[nodiscard]] const Copy* whole_copy(NodeId node, const ClockReading& now) const;
  void open(NodeId node, const Gain& gain, const Copy& copy, const ClockReading& now,
            std::vector<Window>& windows) const;

  Member& member_;
  std::map<NodeId, Copy> copies_;
  std::map<NodeId, Gain> gains_;  // by former owner
  SlotMap map_;                   // the last one, unless this node's lease has lapsed since
  std::uint64_t interruptions_ = 0;
};

}  // namespace driftlock::cluster
