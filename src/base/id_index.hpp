// IdIndex: small values by 64-bit numbers. One array with linear probing: a lookup follows no
// pointer and divides nothing. Numbers that are chosen to collide make it take linear time.
// It grows as needed, and never shrinks.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "src/base/prefetch.hpp"

namespace driftlock {

template <typename Value>
class IdIndex {
 public:
  [[nodiscard]] std::size_t size() const { return size_ + (of_zero_ ? 1 : 0); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  // After this, up to `count` values need no allocation.
  void reserve(std::size_t count) {
    while (4 * count >= places_.size()) grow();
  }

  // Null if it is not there. Valid until the next change.
  [[nodiscard]] const Value* find(std::uint64_t id) const {
    if (id == 0) return of_zero_ ? &*of_zero_ : nullptr;
    const Place& place = places_[place_of(id)];
    return place.is_used() ? &place.value : nullptr;
  }
  void prefetch(std::uint64_t id) const {
    driftlock::prefetch(&places_[home_of(id)], 2 * sizeof(Place));  // erase() reads the next too
  }
  void set(std::uint64_t id, Value value) {
    if (id == 0) {
      of_zero_ = std::move(value);
      return;
    }
    if (4 * size_ >= places_.size()) grow();
    Place& place = places_[place_of(id)];
    if (!place.is_used()) ++size_;
    place.id = id;
    place.value = std::move(value);
  }
  void erase(std::uint64_t id) {
    if (id == 0) return of_zero_.reset();
    std::size_t gap = place_of(id);
    if (!places_[gap].is_used()) return;
    --size_;
    // Shift displaced entries back into the gap, so that no search ends too early.
    for (std::size_t at = wrap(gap + 1); places_[at].is_used(); at = wrap(at + 1)) {
      if (wrap(at - home_of(places_[at].id)) < wrap(at - gap)) continue;
      places_[gap] = std::move(places_[at]);
      gap = at;
    }
    places_[gap].id = 0;
  }

 private:
  struct Place {
    std::uint64_t id = 0;
    Value value{};

    [[nodiscard]] bool is_used() const { return id != 0; }
  };

  [[nodiscard]] std::size_t wrap(std::size_t at) const { return at & mask_; }
  // Fibonacci hashing: numbers that follow each other lie far apart.
  [[nodiscard]] std::size_t home_of(std::uint64_t id) const {
    return static_cast<std::size_t>(id * 0x9E3779B97F4A7C15U >> std::countl_zero(mask_));
  }
  // The index that has `id`, or the free one where it would be inserted.
  [[nodiscard]] std::size_t place_of(std::uint64_t id) const {
    std::size_t at = home_of(id);
    while (places_[at].is_used() && places_[at].id != id) at = wrap(at + 1);
    return at;
  }
  void grow() {
    std::vector<Place> before = std::exchange(places_, std::vector<Place>(2 * places_.size()));
    mask_ = places_.size() - 1;
    for (Place& each : before) {
      if (each.is_used()) places_[place_of(each.id)] = std::move(each);
    }
  }

  std::vector<Place> places_ =
      std::vector<Place>(16);  // size: a power of two; at most a quarter full
  std::uint64_t mask_ = places_.size() - 1;
  std::size_t size_ = 0;          // used places
  std::optional<Value> of_zero_;  // id 0 marks a free place
};

}  // namespace driftlock
