// Standby: this node's copies of the other nodes' rosters. If slots arrive without their holders,
// it builds the reclaim windows that tell the lcores which sessions to wait for. Without a provably
// complete copy there is no window, and all earlier leases must run out. Owned by the cluster
// thread, or by the simulator.
//
// An owner lists a slot only once it knows all holders there. If it fails before that, its roster
// has the sessions that it has granted locks to, and the rosters of the owners before it have the
// others. So every node keeps those rosters until their leases have ended, also a giver's roster
// from before its hand-over.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/roster_sender.hpp"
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

  // `own` has this node's roster.
  explicit Standby(Member& member, const RosterSender* own = nullptr)
      : member_(member), own_(own) {}

  [[nodiscard]] std::optional<RosterReceipt> received(RosterUpdate update);
  // Call after each input to the member, with `now` read after that input, and before
  // RosterSender::step() takes in what a new map has changed.
  [[nodiscard]] std::vector<Window> step(const ClockReading& now);

 private:
  struct Snapshot {
    Nanoseconds record_end_ns = kLongAgo;  // see NodeRecord::renewal()
    Nanoseconds renewed_at_ns = kLongAgo;  // when that end arrived
    ListedSlots slots;
    std::uint64_t map_version = 0;
    std::map<RosterPlace, RosterEntry> entries;
  };
  struct Copy {
    std::uint64_t start = 0;  // of its node's incarnation
    std::uint64_t version = 0;
    Snapshot latest;
    // The last one under an older map, if it was whole: a giver drops its holders when it sees the
    // new map, perhaps before this node does.
    std::optional<Snapshot> earlier;
    // Changes are buffered until the last update, because a partial set is not a consistent roster.
    std::uint64_t received = 0;
    std::uint64_t newest = 0;  // an update omits entries that changed again up to this version
    std::map<RosterPlace, RosterEntry> staged;
  };
  struct LostSlot {
    std::uint32_t former_epoch = 0;
    SlotEntry entry;
  };
  // The slots that one map has taken from one node.
  struct Loss {
    NodeId node = 0;
    bool is_hand_over = false;
    std::uint64_t map_version = 0;
    Nanoseconds leases_until_ns = kLongAgo;
    std::optional<Nanoseconds> awaits_copy_until_ns;
    std::map<std::uint16_t, LostSlot> slots;
    std::optional<WholeRoster> roster;

    // Whether the roster has every holder in the slot.
    [[nodiscard]] bool lists(std::uint16_t slot) const;
  };
  using Losses = std::set<const Loss*>;
  // What a slot needs from the rosters of its earlier owners.
  enum class Need : std::uint8_t {
    kNothing,
    kLivesOfStandIns,  // the sessions that the last owner's stand-ins represent
    kHolders,          // all sessions, because the last owner's roster lacks some holders
  };

  void follow_map(const ClockReading& now);
  void note_losses(const SlotMap& map, const ClockReading& now);
  [[nodiscard]] const Copy* copy_of(NodeId node) const;
  [[nodiscard]] bool is_recent(const Snapshot& snapshot, const NodeRecord& record,
                               const ClockReading& now) const;
  [[nodiscard]] std::optional<Snapshot> recorded_copy(NodeId node, const ClockReading& now) const;
  [[nodiscard]] const Snapshot* copy_before(const Loss& loss) const;
  [[nodiscard]] const Snapshot* whole_copy(NodeId node, const ClockReading& now) const;
  [[nodiscard]] std::optional<Losses> losses_before(const Loss& loss, std::uint16_t slot) const;
  [[nodiscard]] std::vector<RosterEntry> awaited(const Loss& loss, const Losses& earlier, Need need,
                                                 const ClockReading& now) const;
  void open(const Loss& loss, const ClockReading& now, std::vector<Window>& windows) const;

  Member& member_;
  const RosterSender* own_;
  std::map<NodeId, Copy> copies_;
  std::deque<Loss> losses_;  // by consecutive maps, the oldest first
  SlotMap map_;              // the last one, unless this node's lease has lapsed since
  std::uint64_t interruptions_ = 0;
  Nanoseconds written_ns_ = kLongAgo;  // this node's written lease end at the last step
  Nanoseconds outage_ns_ = kLongAgo;  // when this node last was in a long outage of the coordinator
};

}  // namespace driftlock::cluster
