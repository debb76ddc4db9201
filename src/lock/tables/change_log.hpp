// ChangeLog: the recent changes of holder of the locks that clients watch, and who waits for the
// next one. Changes and watchers are in rings, so a slow client costs nothing: it gets a gap.
// Owned by one lcore; sized at construction.
#pragma once

#include <array>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <vector>

#include "src/base/time.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// A lock's holders after a change.
struct HolderChange {
  std::uint64_t number = 0;
  std::uint64_t previous = 0;  // the number of the lock's change before this one
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  wire::Mode mode = wire::Mode::kExclusive;
  wire::ClaimantRecord newest;
  std::array<char, wire::kDescriptionBytesMax> description{};
};

class ChangeLog {
 public:
  struct Watched {
    std::uint64_t key_hash = 0;
    Nanoseconds asked_ns = kLongAgo;
    std::uint64_t last_change = 0;
    std::uint64_t last_watcher = 0;
    std::uint32_t epoch = 0;   // of the lock's slot
    bool has_news = false;     // it is in news_
    bool ends_unread = false;  // the last change is the end of a hold, in this turn
  };

  // `size` limits locks, changes and watchers alike. Numbers begin at `random`, so that those of
  // another node or incarnation match nothing.
  ChangeLog(std::uint32_t size, std::uint64_t random, std::pmr::memory_resource* memory);

  [[nodiscard]] bool any() const { return asked_ns_ != kLongAgo; }
  // Null if nobody watches the lock.
  [[nodiscard]] Watched* find(std::uint64_t key_hash);
  // Begins or prolongs the recording of a lock. Null if the table is full.
  [[nodiscard]] Watched* watch(std::uint64_t key_hash, std::uint32_t epoch);
  // The entry for the caller to fill in. If a hold begins in the turn in which another ended, the
  // two are one change.
  [[nodiscard]] HolderChange& add(Watched& lock, bool begins);
  // Null if it is not known any more.
  [[nodiscard]] const HolderChange* change_after(const Watched& lock, std::uint64_t number) const;
  // Returns the place that turn() names at the lock's next change.
  [[nodiscard]] std::uint64_t park(Watched& lock, std::uint32_t session);

  // Calls wake(session, place) for the watchers of the locks that have changed.
  template <typename Wake>
  void turn(Nanoseconds now_ns, Wake&& wake) {
    now_ns_ = now_ns;
    if (!any()) return;
    for (Watched* lock : news_) {
      for (const Watcher* each = watcher(lock->last_watcher); each != nullptr;
           each = watcher(each->previous)) {
        wake(each->session, each->place);
      }
      lock->last_watcher = 0;
      lock->has_news = lock->ends_unread = false;
    }
    news_.clear();
    if (is_older(asked_ns_, kRecordedNs)) forget_all();
  }

 private:
  static constexpr Nanoseconds kRecordedNs = 60 * kSecond;  // after the last question
  struct Watcher {
    std::uint64_t place = 0;
    std::uint64_t previous = 0;
    Nanoseconds since_ns = kLongAgo;
    std::uint32_t session = 0;
  };

  [[nodiscard]] bool is_older(Nanoseconds at_ns, Nanoseconds age_ns) const {
    return saturating_add(at_ns, age_ns) < now_ns_;
  }
  [[nodiscard]] std::span<Watched> bucket_of(std::uint64_t key_hash);
  [[nodiscard]] const Watcher* watcher(std::uint64_t place) const;
  void forget_all();

  std::pmr::vector<Watched> locks_;
  std::pmr::vector<HolderChange> changes_;
  std::pmr::vector<Watcher> watchers_;
  std::pmr::vector<Watched*> news_;
  std::uint64_t last_change_;
  std::uint64_t last_place_ = std::uint64_t{1} << 63U;  // above the places of waits
  Nanoseconds now_ns_ = 0;
  Nanoseconds asked_ns_ = kLongAgo;
};

}  // namespace driftlock
