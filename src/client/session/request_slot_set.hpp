// RequestSlotSet: a set of a session's request slots. std::bitset has no portable way to iterate.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "src/wire/wire.hpp"

namespace driftlock::client {

class RequestSlotSet {
 public:
  static constexpr std::size_t kWordBits = 64;

  [[nodiscard]] bool contains(std::size_t slot) const {
    return (words_[slot / kWordBits] & bit_of(slot)) != 0;
  }
  [[nodiscard]] bool empty() const { return first_word() == 0 && !exceeds_first_word(); }
  void insert(std::size_t slot) { words_[slot / kWordBits] |= bit_of(slot); }
  void erase(std::size_t slot) { words_[slot / kWordBits] &= ~bit_of(slot); }
  [[nodiscard]] std::uint64_t first_word() const { return words_[0]; }
  [[nodiscard]] bool exceeds_first_word() const { return (words_[1] | words_[2] | words_[3]) != 0; }

  // The lowest absent slot from `slot` on; wire::kSlotsMax if there is none.
  [[nodiscard]] std::size_t first_gap_from(std::size_t slot) const {
    std::size_t word = slot / kWordBits;
    std::uint64_t taken = words_[word] | (bit_of(slot) - 1);
    while (~taken == 0) taken = words_[++word];
    return word * kWordBits + std::countr_one(taken);
  }

  // Calls match(slot) in ascending order until it returns true. It may erase any slot.
  template <typename Match>
  bool any(Match&& match) const {
    const std::size_t words = exceeds_first_word() ? words_.size() : 1;
    for (std::size_t word = 0; word < words; ++word) {
      for (std::uint64_t left = words_[word]; left != 0; left &= (left - 1) & words_[word]) {
        if (match(word * kWordBits + std::countr_zero(left))) return true;
      }
    }
    return false;
  }

 private:
  static std::uint64_t bit_of(std::size_t slot) { return std::uint64_t{1} << slot % kWordBits; }

  static_assert(wire::kSlotsMax == 4 * kWordBits - 1, "the last bit is never set");
  std::array<std::uint64_t, 4> words_{};
};

}  // namespace driftlock::client
