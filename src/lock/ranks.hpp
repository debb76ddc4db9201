// Ranks: the order of each queue. Owned by one lcore.
//
// Invariant: a queue is sorted by rank, and waiters of one rank are in the order of their arrival.
// A waiter's rank is its priority, unless it is overdue, chosen, or may not be passed. After
// kPassesMax grants that have left a lower priority waiting, the oldest waiter becomes overdue. So
// none starves. Candidates in an election are meant to wait, and never become overdue.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/tables/ledger.hpp"

namespace driftlock {

class Ranks {
 public:
  static constexpr std::uint32_t kPassesMax = 8;
  static constexpr std::uint8_t kOverdue = 253;
  static constexpr std::uint8_t kChosen = 254;
  static constexpr std::uint8_t kNotPassed = 255;  // an upgrade or a try-lock; it is first already

  Ranks(Ledger& ledger, std::pmr::memory_resource* memory)
      : ledger_(ledger), standings_(ledger.locks.claims_max(), memory) {}

  // For a waiter that has just joined its queue.
  void enter(std::uint32_t waiter, std::uint8_t rank, bool is_candidate);
  // Call it before a waiter leaves its queue with the lock, or for an item.
  void note_turn(std::uint32_t waiter) {
    if (ledger_.has_priorities()) count_pass(waiter);
  }
  // An operator names the next holder.
  void choose(std::uint32_t waiter);
  void move_to_end(std::uint32_t waiter) {
    standing_of(waiter).rank = 0;
    ledger_.locks.move_to_end(waiter);
  }

  [[nodiscard]] std::uint8_t of(std::uint32_t waiter) const { return standing_of(waiter).rank; }
  [[nodiscard]] bool is_candidate(std::uint32_t waiter) const {
    return standing_of(waiter).is_candidate;
  }
  // Tells the waits apart that use one claim after each other.
  [[nodiscard]] std::uint32_t arrival(std::uint32_t waiter) const {
    return standing_of(waiter).arrival;
  }

 private:
  struct Standing {
    std::uint32_t arrival = 0;
    std::uint8_t rank = 0;
    bool is_candidate = false;
  };

  [[nodiscard]] Standing& standing_of(std::uint32_t waiter) {
    return standings_[waiter - ledger_.locks.locks_max()];
  }
  [[nodiscard]] const Standing& standing_of(std::uint32_t waiter) const {
    return standings_[waiter - ledger_.locks.locks_max()];
  }
  void raise(std::uint32_t waiter, std::uint8_t rank);
  void count_pass(std::uint32_t granted);
  [[nodiscard]] std::uint32_t oldest_beside(std::uint32_t granted) const;

  Ledger& ledger_;
  std::pmr::vector<Standing> standings_;  // by pooled claim
  std::uint32_t arrivals_ = 0;
};

}  // namespace driftlock
