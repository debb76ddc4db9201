// FixedText: a text of limited length that needs no allocation.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "src/base/assert.hpp"

namespace driftlock {

template <std::size_t kBytesMax>
class FixedText {
 public:
  static_assert(kBytesMax <= UINT16_MAX);

  // False if the text is too long. Nothing is changed then.
  bool assign(std::string_view text) {
    if (text.size() > kBytesMax) return false;
    length_ = 0;
    append(text);
    return true;
  }
  void append(std::string_view text) {
    DRIFTLOCK_ASSERT(text.size() <= kBytesMax - length_);
    std::ranges::copy(text, bytes_.begin() + length_);
    length_ = static_cast<std::uint16_t>(length_ + text.size());
  }

  [[nodiscard]] bool empty() const { return length_ == 0; }
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), length_}; }
  [[nodiscard]] std::span<const std::uint8_t> bytes() const {
    return {reinterpret_cast<const std::uint8_t*>(bytes_.data()), length_};
  }

 private:
  std::uint16_t length_ = 0;
  std::array<char, kBytesMax> bytes_{};
};

[[nodiscard]] inline std::string_view as_text(std::span<const std::uint8_t> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace driftlock
