// IdIndex: small values by 64-bit numbers. One array with linear probing: a lookup follows no
// pointer and divides nothing. Numbers that are chosen to collide make it take linear time.
// It grows as needed, and never shrinks.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "src/base/prefetch.hpp"

namespace driftlock {

template <typename Value>
class IdIndex {
 public:
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // After this, up to `count` values need no allocation.
  void reserve(std::size_t count) {
    while (4 * count >= places_.size()) grow();
  }

  // Null if it is not there. Valid until the next change.
  [[nodiscard]] const Value* find(std::uint64_t id) const {
    const Place& place = places_[place_of(id)];
    return place.used ? &place.value : nullptr;
  }
  void prefetch(std::uint64_t id) const { driftlock::prefetch(&places_[home_of(id)]); }
  void set(std::uint64_t id, Value value) {
    if (4 * size_ >= places_.size()) grow();
    Place& place = places_[place_of(id)];
    if (!place.used) ++size_;
    place.id = id;
    place.value = std::move(value);
    place.used = true;
  }
  void erase(std::uint64_t id) {
    std::size_t gap = place_of(id);
    if (!places_[gap].used) return;
    --size_;
    // Shift displaced entries back into the gap, so that no search ends too early.
    for (std::size_t at = wrap(gap + 1); places_[at].used; at = wrap(at + 1)) {
      if (wrap(at - home_of(places_[at].id)) < wrap(at - gap)) continue;
      places_[gap] = std::move(places_[at]);
      gap = at;
    }
    places_[gap].used = false;
  }

 private:
  struct Place {
    std::uint64_t id = 0;
    Value value{};
    bool used = false;
  };

  [[nodiscard]] std::size_t wrap(std::size_t at) const { return at & mask_; }
  // Fibonacci hashing: numbers that follow each other lie far apart.
  [[nodiscard]] std::size_t home_of(std::uint64_t id) const {
    return static_cast<std::size_t>(id * 0x9E3779B97F4A7C15U >> std::countl_zero(mask_));
  }
  // The index that has `id`, or the free one where it would be inserted.
  [[nodiscard]] std::size_t place_of(std::uint64_t id) const {
    std::size_t at = home_of(id);
    while (places_[at].used && places_[at].id != id) at = wrap(at + 1);
    return at;
  }
  void grow() {
    std::vector<Place> before = std::exchange(places_, std::vector<Place>(2 * places_.size()));
    mask_ = places_.size() - 1;
    for (Place& each : before) {
      if (each.used) places_[place_of(each.id)] = std::move(each);
    }
  }

  std::vector<Place> places_ =
      std::vector<Place>(16);  // size: a power of two; at most a quarter full
  std::uint64_t mask_ = places_.size() - 1;
  std::size_t size_ = 0;
};

}  // namespace driftlock
