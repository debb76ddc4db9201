// IdList: values by 64-bit numbers, in the order of their insertion. References stay valid until
// their value is erased. Unlike with std::unordered_map, a lookup reads no other entry, and its
// memory can be prefetched.
#pragma once

#include <cstdint>
#include <utility>

#include "src/base/assert.hpp"
#include "src/base/block_cache.hpp"
#include "src/base/id_index.hpp"

namespace driftlock {

template <typename Value>
class IdList {
 public:
  using Entry = std::pair<const std::uint64_t, Value>;
  using iterator = typename CachedList<Entry>::iterator;
  using const_iterator = typename CachedList<Entry>::const_iterator;

  explicit IdList(BlockCache& memory) : entries_(memory) {}
  IdList(const IdList&) = delete;
  IdList& operator=(const IdList&) = delete;

  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] iterator begin() { return entries_.begin(); }
  [[nodiscard]] iterator end() { return entries_.end(); }
  [[nodiscard]] const_iterator begin() const { return entries_.begin(); }
  [[nodiscard]] const_iterator end() const { return entries_.end(); }

  [[nodiscard]] bool contains(std::uint64_t id) const { return index_.find(id) != nullptr; }
  [[nodiscard]] iterator find(std::uint64_t id) {
    const iterator* found = index_.find(id);
    return found == nullptr ? end() : *found;
  }
  [[nodiscard]] const_iterator find(std::uint64_t id) const {
    const iterator* found = index_.find(id);
    return found == nullptr ? end() : const_iterator(*found);
  }
  [[nodiscard]] Value& at(std::uint64_t id) {
    DRIFTLOCK_ASSERT(contains(id));
    return find(id)->second;
  }

  // Returns the existing value if there is one.
  Value& insert(std::uint64_t id, const Value& value) {
    if (const iterator* found = index_.find(id)) return (*found)->second;
    index_.set(id, entries_.emplace(end(), id, value));
    return entries_.back().second;
  }
  iterator erase(iterator entry) {
    index_.erase(entry->first);
    return entries_.erase(entry);
  }
  void clear() {
    entries_.clear();
    index_ = {};
  }

  void prefetch_index(std::uint64_t id) const { index_.prefetch(id); }
  // For lookups in the order of insertion: prefetches for the two that follow `entry`.
  void prefetch_after(const_iterator entry) const {
    if (++entry == end()) return;
    index_.prefetch(entry->first);
    if (++entry != end()) prefetch_node(*entry);
  }

 private:
  CachedList<Entry> entries_;
  IdIndex<iterator> index_;
};

}  // namespace driftlock
