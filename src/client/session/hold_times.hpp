// HoldTimes: how long this client will hold a lock, guessed from how long it held it before: a high
// quantile of the last few holds per lock, so that it is rarely exceeded. Bounded; the CLOCK
// algorithm forgets locks that were not used recently. Owned by one thread.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "src/base/id_index.hpp"
#include "src/base/time.hpp"

namespace driftlock::client {

class HoldTimes {
 public:
  static constexpr std::size_t kHoldsKept = 16;
  static constexpr std::size_t kLocksMax = 1024;

  void record(std::string_view name, Nanoseconds held_ns, std::uint16_t namespace_id = 0);
  // The predicted hold time; 0 = not known.
  [[nodiscard]] Nanoseconds predict(std::string_view name, std::uint16_t namespace_id = 0) const;
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    void add(Nanoseconds latest_ns);

    // Hash of the lock's name. A collision only makes a prediction less accurate.
    std::uint64_t hash = 0;
    Nanoseconds longest_ns = 0;  // of held_ns
    Nanoseconds second_ns = 0;
    std::uint32_t count = 0;  // ever recorded
    bool was_used = false;    // since the hand passed it
    std::array<Nanoseconds, kHoldsKept> held_ns{};
  };

  // The index in entries_, or kLocksMax.
  [[nodiscard]] std::size_t find(std::uint64_t hash) const;
  [[nodiscard]] std::size_t insert(std::uint64_t hash);

  std::vector<Entry> entries_;
  IdIndex<std::size_t> by_hash_;
  std::size_t hand_ = 0;              // the next candidate for eviction
  mutable std::size_t expected_ = 0;  // follows the entry that was found last
};

}  // namespace driftlock::client
