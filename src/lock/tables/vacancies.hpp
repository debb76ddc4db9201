// Vacancies: the locks whose waiters may be served now, because permits were given back or a wait
// before theirs ended. Code that frees a lock only notes it here; Queues serves them all before the
// engine does anything else, so that serving one lock, which may end a group and free others, never
// recurses. Owned by one lcore.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/time.hpp"
#include "src/lock/tables/lock_table.hpp"

namespace driftlock {

struct Vacancy {
  std::uint32_t lock = 0;
  bool released = false;                  // by a holder that used it, or may have
  bool after_early = false;               // that holder had an early grant
  Nanoseconds called_back_ns = kLongAgo;  // for a returned early grant: when it was recalled
};

class Vacancies {
 public:
  Vacancies(const LockTable::Limits& limits, std::pmr::memory_resource* memory)
      : later_(limits.claims_max + 1, memory), is_later_(limits.locks_max, false, memory) {}

  void add(const Vacancy& vacancy) {
    if (count_ == list_.size()) {
      put_off();
    } else {
      list_[(first_ + count_++) % list_.size()] = vacancy;
    }
  }
  void add(std::uint32_t lock) { add({.lock = lock}); }

  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] Vacancy take() {
    const Vacancy next = list_[first_];
    first_ = (first_ + 1) % list_.size();
    --count_;
    return next;
  }

  // Postpones a lock whose grant is not allowed yet; it is checked again soon. The list has one
  // place per waiter. If it overflows, all locks are checked.
  void put_off(std::uint32_t lock) {
    if (is_later_[lock]) return;
    if (later_count_ == later_.size()) return put_off();
    is_later_[lock] = true;
    later_[(later_first_ + later_count_++) % later_.size()] = lock;
  }
  void put_off() { put_off_ = true; }
  // Calls visit(lock) for a limited number of the postponed locks, oldest first.
  template <typename Visit>
  void take_put_off(std::size_t budget, const Visit& visit) {
    for (std::size_t left = std::min(budget, later_count_); left > 0; --left) {
      const std::uint32_t lock = later_[later_first_];
      later_first_ = (later_first_ + 1) % later_.size();
      --later_count_;
      is_later_[lock] = false;
      visit(lock);
    }
  }
  [[nodiscard]] bool is_put_off() const { return put_off_; }
  [[nodiscard]] bool any_put_off() const { return put_off_ || later_count_ != 0; }
  void resume() { put_off_ = false; }

 private:
  std::pmr::vector<std::uint32_t> later_;  // a ring
  std::pmr::vector<bool> is_later_;        // by lock
  std::size_t later_first_ = 0;
  std::size_t later_count_ = 0;
  std::array<Vacancy, 1024> list_;
  std::size_t first_ = 0;
  std::size_t count_ = 0;
  bool put_off_ = false;
};

}  // namespace driftlock
