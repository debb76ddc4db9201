// HoldBook: the holds that one incarnation of a node has recorded, or another node's copy of them.
// It reads no clock, and its owner guards it.
//
// It has three shelves of `holds_max` records: holds that last, ended ones that were long or were
// not released, and short ones. So a busy lock does not push out what an incident is about.
// If a shelf is full, the namespace with the most records there loses its oldest.
// Invariant: an ended hold that is missing lies in one of the gaps.
#pragma once

#include <array>
#include <map>

#include "src/base/block_cache.hpp"
#include "src/base/id_index.hpp"
#include "src/node/history/hold_record.hpp"
#include "src/node/lcore/claim_search.hpp"
#include "src/wire/access.hpp"

namespace driftlock {

struct HoldQuery {
  std::string key;  // as the table has it; empty: any
  std::optional<std::uint16_t> namespace_id;
  ClaimSearch search;
  Interval time{kLongAgo, kNever};
  std::size_t limit = 100;  // the newest
  bool of_waits = false;    // the waits that have failed, instead of the holds
  AccessRules visible{};    // the namespaces that the asker may watch
  Nanoseconds enough_since_ns =
      kLongAgo;  // `limit` holds are known that began at this time or later

  // Whether the hold lasted into `time`, and no other record changes it or needs it.
  [[nodiscard]] bool stands_alone(const HoldRecord& hold) const;
  [[nodiscard]] bool is_too_old(const HoldRecord& hold) const;
  // Ignores `time`.
  [[nodiscard]] bool matches(const HoldRecord& hold) const;
};

class HoldBook {
 public:
  // Holds of one session are summed up if they are shorter, and follow each other more closely.
  static constexpr Nanoseconds kRunHoldNs = 10 * kMillisecond;
  static constexpr Nanoseconds kRunPauseNs = 100 * kMillisecond;

  explicit HoldBook(std::size_t holds_max) : holds_max_(holds_max) {}
  HoldBook(const HoldBook&) = delete;
  HoldBook& operator=(const HoldBook&) = delete;

  // Records a beginning or an end, and completes `hold` with what is known of it.
  void note(HoldRecord& hold);
  // Call a few holds before note(), to overlap the cache misses.
  void prefetch(const HoldEvent& event) const;
  void note_gap(HistoryGap::Cause cause, const Interval& time);
  // Lets a hold that has come from another node keep its beginning.
  void inherit(const HoldRecord& earlier);
  void set_known_until(Nanoseconds until_ns) { known_until_ns_ = until_ns; }

  // The record with the lock and token of `hold`; null if there is none.
  [[nodiscard]] const HoldRecord* find(const HoldRecord& hold) const;
  [[nodiscard]] std::vector<HoldRecord> lasting() const;
  [[nodiscard]] HoldExcerpt select(const HoldQuery& query) const;

  // For a copy: up to `count_max` changed records, and as many short holds.
  [[nodiscard]] HoldExcerpt changes_after(std::uint64_t change, std::size_t count_max);
  [[nodiscard]] std::uint64_t last_change() const { return changes_; }
  void copy(const HoldExcerpt& changes);

 private:
  enum Shelf : std::uint8_t { kLasting, kNotable, kShort };
  struct Shelved {
    HoldRecord hold;
    std::uint64_t lock_hash = 0;
    Shelf shelf = kLasting;
    std::uint64_t change = 0;
    mutable bool is_copied = false;
  };
  using Holds = CachedList<Shelved>;
  using Place = Holds::iterator;
  struct Rows {
    std::map<std::uint16_t, Holds> by_namespace;  // each in the order of its changes
    std::size_t size = 0;
    Holds* longest = nullptr;  // at the last search
    std::size_t drops = 0;
  };

  [[nodiscard]] static Shelf shelf_for(const HoldRecord& hold);
  [[nodiscard]] bool extends_run(const HoldRecord& hold, std::uint64_t lock_hash);
  void put(HoldRecord hold, std::uint64_t lock_hash, Shelf shelf);
  void erase(Place place);
  [[nodiscard]] Holds& row_of(const HoldRecord& hold, Shelf shelf) {
    return shelves_[shelf].by_namespace.try_emplace(hold.namespace_id, memory_).first->second;
  }
  [[nodiscard]] std::vector<const Holds*> rows() const;
  [[nodiscard]] Holds& longest_row(Shelf shelf);

  const std::size_t holds_max_;
  BlockCache memory_;
  std::array<Rows, 3> shelves_;
  IdIndex<Place> by_hold_;  // by the sum of lock_hash and token
  IdIndex<Place> runs_;     // by lock_hash
  std::vector<HistoryGap> gaps_;
  std::uint64_t changes_ = 0;
  Nanoseconds known_until_ns_ = kLongAgo;
};

}  // namespace driftlock
