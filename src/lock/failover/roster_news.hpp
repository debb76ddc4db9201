// An lcore's roster changes (roster.hpp), in order: plain values that cross a ring to another
// thread, and go on to the other nodes or to the disk.
#pragma once

#include <algorithm>
#include <array>
#include <bitset>
#include <cstdint>
#include <span>
#include <variant>
#include <vector>

#include "src/base/time.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

// As many as fit a datagram. A session with more is listed with its namespaces.
inline constexpr std::size_t kListedLocksMax = 224;
// The names that a session may ask for before it is listed with its namespaces. With more
// namespaces than this, it is listed with all.
inline constexpr std::size_t kAskedMax = 16;

// In place of a client's life: the session keeps holds from a hand-over, which names no lives.
inline constexpr std::uint64_t kStandInLife = ~std::uint64_t{0};

// A session's client, and how long its locks stay taken.
struct ListedLease {
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;    // 0: not known
  Nanoseconds until_ns = kLongAgo;  // steady, as it was when listed
  Nanoseconds term_ns = 0;          // longest term of any later renewal; 0: no more renewals
  bool any_lock = false;            // in its namespaces; if false, only the named locks
};

// A listed session, in a form for threads that may allocate.
struct RosterEntry {
  ListedLease lease;
  std::vector<LockPrint> locks;
  std::vector<std::uint16_t>
      namespaces{};  // of its locks; none: all. Peers get them with `any_lock`

  [[nodiscard]] bool empty() const { return !lease.any_lock && locks.empty(); }
};

struct SessionNews {
  std::uint32_t session = 0;  // index in the session table; replaces any earlier entry there
  ListedLease lease;
  std::uint16_t lock_count = 0;
  std::uint16_t namespace_count = 0;
  std::array<std::uint16_t, kAskedMax> namespaces{};
  std::array<LockPrint, kListedLocksMax> locks{};

  [[nodiscard]] bool empty() const { return !lease.any_lock && lock_count == 0; }
  // False if there is no room for it.
  [[nodiscard]] bool add_namespace(std::uint16_t id) {
    const auto listed = std::span(namespaces).first(namespace_count);
    if (std::ranges::find(listed, id) != listed.end()) return true;
    if (namespace_count == kAskedMax) return false;
    namespaces[namespace_count++] = id;
    return true;
  }
  [[nodiscard]] RosterEntry entry() const {
    return {lease,
            {locks.begin(), locks.begin() + lock_count},
            {namespaces.begin(), namespaces.begin() + namespace_count}};
  }
};

// The slots in which every lease that may run is that of a listed session.
struct ListedSlots {
  std::bitset<kSlotCount> slots;
  std::uint32_t highest_epoch = 0;  // the list does not apply to a slot with a higher epoch
  friend bool operator==(const ListedSlots&, const ListedSlots&) = default;
};

using RosterNews = std::variant<SessionNews, ListedSlots>;

}  // namespace driftlock
