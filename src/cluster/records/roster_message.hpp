// What an owner tells a standby of its roster, and the answer: datagrams of kind 6 for
// PeerChannel::protect(). docs/protocol.md, "Rosters".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/cluster/records/slot_map.hpp"
#include "src/lock/failover/roster_news.hpp"

namespace driftlock::cluster {

// A session's place at its node: the lcore in the high half, the index in the low one.
using RosterPlace = std::uint64_t;

// A node's whole roster at one moment.
struct WholeRoster {
  std::vector<RosterEntry> sessions;
  ListedSlots slots;
  std::uint64_t map_version = 0;  // see RosterUpdate
};

// The entries that have changed in the versions (after, through], each as it is now.
struct RosterUpdate {
  NodeId from = 0;
  NodeId to = 0;
  std::uint64_t after = 0;
  std::uint64_t through = 0;
  // The owner's version now. The next four fields count in the last update.
  std::uint64_t newest = 0;
  // The owner waits for this standby until a later lease end than this is in its record.
  Nanoseconds record_end_ns = kLongAgo;
  ListedSlots slots;
  // The newest map that may have changed the roster; 0: not known. The roster still lists what
  // the owner has granted in the slots that a later map has taken from it.
  std::uint64_t map_version = 0;
  // The owner has waited for this standby to acknowledge each change from this version on. 0: not
  // known.
  std::uint64_t awaited_from = 0;
  std::vector<std::pair<RosterPlace, RosterEntry>> entries;

  [[nodiscard]] bool is_last() const { return through == newest; }
  // Whether one more still fits the datagram.
  [[nodiscard]] bool has_room_for(const RosterEntry& entry) const;
};

struct RosterReceipt {
  NodeId from = 0;
  NodeId to = 0;
  std::uint64_t received = 0;  // all updates up to this version
  std::uint64_t kept = 0;      // the version of the copy: that of a last update
  Nanoseconds record_end_ns = kLongAgo;
};

[[nodiscard]] std::vector<std::uint8_t> write(const RosterUpdate& update, const ClockReading& now);
[[nodiscard]] std::vector<std::uint8_t> write(const RosterReceipt& receipt,
                                              const ClockReading& now);
// A whole roster for a node's record: its updates, each with its length. Empty if it is too long.
inline constexpr std::size_t kRecordedRosterBytesMax = 30'000;
[[nodiscard]] std::string encode_roster(std::span<const RosterUpdate> updates);
// Nothing if it is damaged.
[[nodiscard]] std::vector<RosterUpdate> decode_roster(std::string_view bytes);
// These take any datagram between nodes, and return nothing if it is of another kind or for another
// node.
[[nodiscard]] std::optional<RosterUpdate> read_roster_update(std::span<const std::uint8_t> datagram,
                                                             NodeId self);
[[nodiscard]] std::optional<RosterReceipt> read_roster_receipt(
    std::span<const std::uint8_t> datagram, NodeId self);

}  // namespace driftlock::cluster
