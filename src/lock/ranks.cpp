#include "src/lock/ranks.hpp"

namespace driftlock {

void Ranks::enter(std::uint32_t waiter, std::uint8_t rank, bool is_candidate) {
  standing_of(waiter) = {++arrivals_, rank, is_candidate};
  if (rank != 0 && rank != kNotPassed) raise(waiter, rank);
}

void Ranks::raise(std::uint32_t waiter, std::uint8_t rank) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(waiter);
  standing_of(waiter).rank = rank;
  std::uint32_t lower = locks.first_waiter(lock);
  while (lower != waiter && of(lower) >= rank) lower = locks.next_waiter(lower);
  if (lower == waiter) return;
  locks.move_before(waiter, lower);
  // It may fit where the former first did not.
  if (locks.first_waiter(lock) == waiter) ledger_.vacancies.add(lock);
}

void Ranks::choose(std::uint32_t waiter) {
  const LockTable& locks = ledger_.locks;
  std::uint32_t first = locks.first_waiter(locks.lock_of(waiter));
  while (first != waiter && of(first) > kChosen) first = locks.next_waiter(first);
  if (first != waiter && of(first) == kChosen) {
    move_to_end(first);
    raise(first, ledger_.priority_of(first));
  }
  raise(waiter, kChosen);
}

void Ranks::count_pass(std::uint32_t granted) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(granted);
  if (of(granted) >= kOverdue || of(granted) <= of(locks.last_waiter(lock)) ||
      ledger_.namespaces.options(locks.namespace_of(lock)).has_strict_priorities ||
      ++locks.passes(lock) < kPassesMax) {
    return;
  }
  locks.passes(lock) = 0;
  const std::uint32_t oldest = oldest_beside(granted);
  if (oldest != kNil) raise(oldest, kOverdue);
}

// Only the first of each rank counts. So groups keep one order in all queues, and cannot deadlock.
std::uint32_t Ranks::oldest_beside(std::uint32_t granted) const {
  const LockTable& locks = ledger_.locks;
  std::uint32_t oldest = kNil;
  std::uint8_t seen = kOverdue;
  for (std::uint32_t i = locks.first_waiter(locks.lock_of(granted)); i != kNil && seen != 0;
       i = locks.next_waiter(i)) {
    if (i == granted || of(i) >= seen || is_candidate(i)) continue;
    seen = of(i);
    if (oldest == kNil || static_cast<std::int32_t>(arrival(i) - arrival(oldest)) < 0) oldest = i;
  }
  return oldest;
}

}  // namespace driftlock
