// TokenIndex: finds a lock's holder by its token, however many holders the lock has. A hash table
// whose chains run through an array, so an insert cannot fail. Owned by one lcore; nothing is
// allocated after construction.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/tables/key_index.hpp"

namespace driftlock {

class TokenIndex {
 public:
  // The entries are the numbers below `entries_max`.
  TokenIndex(std::uint32_t entries_max, std::pmr::memory_resource* memory)
      : heads_(entries_max, kNil, memory), next_(entries_max, kNil, memory) {}

  void insert(std::uint64_t token, std::uint32_t entry) {
    next_[entry] = heads_[home(token)];
    heads_[home(token)] = entry;
  }
  // The entry must be there, under this token.
  void erase(std::uint64_t token, std::uint32_t entry) {
    std::uint32_t* link = &heads_[home(token)];
    while (*link != entry) link = &next_[*link];
    *link = next_[entry];
  }
  // The first entry that matches, among those that may have the token; kNil if there is none.
  template <typename Matches>
  [[nodiscard]] std::uint32_t find(std::uint64_t token, const Matches& matches) const {
    std::uint32_t entry = heads_[home(token)];
    while (entry != kNil && !matches(entry)) entry = next_[entry];
    return entry;
  }

 private:
  // Fibonacci hashing spreads tokens that rise by any step. No client can choose its token.
  [[nodiscard]] std::size_t home(std::uint64_t token) const {
    return ((token * 0x9E3779B97F4A7C15ULL) >> 32U) * heads_.size() >> 32U;
  }

  std::pmr::vector<std::uint32_t> heads_;
  std::pmr::vector<std::uint32_t> next_;
};

}  // namespace driftlock
