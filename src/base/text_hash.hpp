// TextHash: a 64-bit hash of texts and numbers that is the same on every node (FNV-1a). Not for
// secrets, and not for the tables of the fast path.
#pragma once

#include <cstdint>
#include <string_view>

namespace driftlock {

class TextHash {
 public:
  constexpr TextHash& add(std::string_view text) {
    for (const char each : text) add_byte(static_cast<std::uint8_t>(each));
    return add(text.size());
  }
  constexpr TextHash& add(std::uint64_t number) {
    for (unsigned shift = 0; shift < 64; shift += 8)
      add_byte(static_cast<std::uint8_t>(number >> shift));
    return *this;
  }
  [[nodiscard]] constexpr std::uint64_t value() const { return value_; }

 private:
  constexpr void add_byte(std::uint8_t byte) { value_ = (value_ ^ byte) * 0x100000001B3U; }

  std::uint64_t value_ = 0xCBF29CE484222325U;
};

}  // namespace driftlock
