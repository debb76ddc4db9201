// An lcore's roster changes (roster.hpp), in order: plain values that cross a ring to the cluster
// thread, and go on to the other nodes.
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

// A session's client, and how long its locks stay taken.
struct ListedLease {
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;    // 0: the session has no client
  Nanoseconds until_ns = kLongAgo;  // TAI, as it was when listed
  Nanoseconds term_ns = 0;          // longest term of any later renewal; 0: no more renewals
  bool any_lock = false;            // if false, only the named locks
};

struct SessionNews {
  std::uint32_t session = 0;  // index in the session table; replaces any earlier entry there
  ListedLease lease;
  std::uint32_t lock_count = 0;
  std::array<LockPrint, kListedLocksMax> locks{};
};

// The slots in which every lease that may run is that of a listed session.
struct ListedSlots {
  std::bitset<kSlotCount> slots;
  std::uint32_t highest_epoch = 0;  // the list does not apply to a slot with a higher epoch
  friend bool operator==(const ListedSlots&, const ListedSlots&) = default;
};

using RosterNews = std::variant<SessionNews, ListedSlots>;

// A listed session, in a form for threads that may allocate.
struct RosterEntry {
  ListedLease lease;
  std::vector<LockPrint> locks;

  [[nodiscard]] bool empty() const { return !lease.any_lock && locks.empty(); }
};

}  // namespace driftlock
