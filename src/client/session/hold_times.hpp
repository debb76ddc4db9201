// HoldTimes: how long this client will hold a lock, guessed from how long it held it before: a high
// quantile of the last few holds per lock, so that it is rarely exceeded. Bounded; the lock unused
// longest is forgotten first. Owned by one thread.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <string_view>

#include "src/base/id_index.hpp"
#include "src/base/time.hpp"

namespace driftlock::client {

class HoldTimes {
 public:
  HoldTimes() = default;
  HoldTimes(const HoldTimes&) = delete;
  HoldTimes& operator=(const HoldTimes&) = delete;

  static constexpr std::size_t kHoldsKept = 16;
  static constexpr std::size_t kLocksMax = 1024;

  void record(std::string_view name, Nanoseconds held_ns, std::uint16_t namespace_id = 0);
  // The predicted hold time; 0 = not known.
  [[nodiscard]] Nanoseconds predict(std::string_view name, std::uint16_t namespace_id = 0) const;
  void prefetch(std::string_view name, std::uint16_t namespace_id);
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    void add(Nanoseconds latest_ns);

    // Hash of the lock's name. A collision only makes a prediction less accurate.
    std::uint64_t hash = 0;
    Nanoseconds longest_ns = 0;  // of held_ns
    Nanoseconds second_ns = 0;
    std::uint32_t count = 0;  // ever recorded
    std::array<Nanoseconds, kHoldsKept> held_ns{};
  };

  std::list<Entry> entries_;  // most recently used first
  IdIndex<std::list<Entry>::iterator> by_hash_;
  std::uint64_t prefetched_hash_ = 0;
};

}  // namespace driftlock::client
