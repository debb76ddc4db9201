// RosterCopy: the standby of a single node. It is an lcore's roster (roster.hpp) in memory that
// outlives the process, but not the machine. The lcore writes it directly, so no grant waits for
// it. Owned by that lcore.
//
// Invariant: a copy that read() accepts is whole. If the memory runs out, or the process dies
// within a change, the copy is refused, and the next incarnation waits for the lease horizon.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "src/lock/failover/roster_news.hpp"

namespace driftlock {

// The lcore of an incarnation that a copy belongs to.
struct RosterOwner {
  std::uint32_t epoch = 0;  // of the incarnation's first lcore
  std::uint32_t lcores = 0;
};

// What the previous incarnation has left. Each `term_ns` is the longest time that the session's
// locks stay taken after that incarnation's end.
struct FormerRoster {
  RosterOwner owner;
  std::bitset<kSlotCount> slots;
  std::vector<RosterEntry> sessions;
  // Slots that it had not listed yet, because it still awaited clients of its own predecessor.
  // Those clients may hold locks there, and so may `sessions`.
  std::bitset<kSlotCount> carried_slots{};
  std::vector<RosterEntry> carried{};
};

class RosterCopy {
 public:
  // Returns at least `bytes` of memory, or none if there is no more. Earlier content stays, and new
  // bytes are 0.
  using Grow = std::function<std::span<std::byte>(std::size_t bytes)>;

  RosterCopy(const RosterOwner& owner, Grow grow);

  // Before any put(). It takes a cell for each of the former roster's entries.
  void carry(const FormerRoster& former);
  // `now_ns`: the steady time, at the earliest.
  void put(SessionNews news, Nanoseconds now_ns);
  void put(const ListedSlots& listed);

  [[nodiscard]] static std::size_t bytes_for(std::uint32_t sessions);
  [[nodiscard]] static std::optional<FormerRoster> read(std::span<const std::byte> bytes);

 private:
  void write_cell(std::uint32_t cell, const SessionNews& news);
  void write(std::size_t offset, const void* value, std::size_t bytes);
  void set_tag(std::uint32_t tag);

  const Grow grow_;
  std::span<std::byte> memory_;  // empty: the copy is given up
  std::uint32_t carried_ = 0;
};

}  // namespace driftlock
