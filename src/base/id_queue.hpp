// IdQueue: values by 64-bit numbers that are added, and taken, in roughly rising order. One sorted
// array, so that the usual order reads memory sequentially. Taking in another order costs a binary
// search; adding in another order moves the values that have higher numbers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace driftlock {

template <typename Value>
class IdQueue {
 public:
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // At most four times the greatest number of values that it has had at once.
  [[nodiscard]] std::size_t capacity() const { return entries_.capacity(); }

  // Requires that `id` was never added before.
  void add(std::uint64_t id, Value&& value) {
    if (entries_.size() == entries_.capacity() && 2 * size_ <= entries_.size())
      std::erase_if(entries_, [](const Entry& each) { return !each.second; });
    const bool is_highest = entries_.empty() || entries_.back().first < id;
    entries_.emplace(is_highest ? entries_.end() : first_from(id), id, std::move(value));
    ++size_;
  }

  [[nodiscard]] std::optional<Value> take(std::uint64_t id) {
    if (!is_at(next_, id)) next_ = static_cast<std::size_t>(first_from(id) - entries_.begin());
    if (!is_at(next_, id)) return std::nullopt;
    std::optional<Value> value = std::exchange(entries_[next_++].second, std::nullopt);
    if (value && --size_ == 0) entries_.clear();
    return value;
  }

 private:
  using Entry = std::pair<std::uint64_t, std::optional<Value>>;  // no value: it was taken

  [[nodiscard]] bool is_at(std::size_t index, std::uint64_t id) const {
    return index < entries_.size() && entries_[index].first == id;
  }
  [[nodiscard]] auto first_from(std::uint64_t id) {
    return std::ranges::lower_bound(entries_, id, {}, &Entry::first);
  }

  std::vector<Entry> entries_;
  std::size_t size_ = 0;
  std::size_t next_ = 0;  // a guess at the index of the next take()
};

}  // namespace driftlock
