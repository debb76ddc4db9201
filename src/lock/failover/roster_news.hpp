// What an lcore tells of its roster (roster.hpp), in the order in which it holds: plain values that
// cross a ring to the cluster thread, and go on to the other nodes.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <variant>
#include <vector>

#include "src/base/time.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

// As many as fit a datagram. A session with more is listed as one that may hold any lock.
inline constexpr std::size_t kListedLocksMax = 224;

// Whose a session is, and for how long its locks stay taken.
struct ListedLease {
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;    // 0: no client speaks in it
  Nanoseconds until_ns = kLongAgo;  // TAI, as it was when listed
  Nanoseconds term_ns = 0;          // after any later renewal at most; 0: it is renewed no more
  bool any_lock = false;            // else those that are named, and none where none is
};

struct SessionNews {
  std::uint32_t session = 0;  // its place in the table: what was listed there before is over
  ListedLease lease;
  std::uint32_t lock_count = 0;
  std::array<LockPrint, kListedLocksMax> locks{};
};

// The slots in which every lease that may run is that of a listed session.
struct ListedSlots {
  std::bitset<kSlotCount> slots;
  std::uint32_t highest_epoch = 0;  // it says nothing of a slot under a higher one
  friend bool operator==(const ListedSlots&, const ListedSlots&) = default;
};

using RosterNews = std::variant<SessionNews, ListedSlots>;

// The same session where memory may be allocated.
struct RosterEntry {
  ListedLease lease;
  std::vector<LockPrint> locks;

  [[nodiscard]] bool empty() const { return !lease.any_lock && locks.empty(); }
};

}  // namespace driftlock
