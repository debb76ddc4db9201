// Reads a field of a time daemon's message, which is in network byte order.
#pragma once

#include <cstdint>
#include <span>

namespace driftlock {

[[nodiscard]] inline std::uint64_t big_endian(std::span<const std::uint8_t> bytes, std::size_t at,
                                              std::size_t size) {
  std::uint64_t value = 0;
  for (const std::uint8_t byte : bytes.subspan(at, size)) value = value << 8 | byte;
  return value;
}

}  // namespace driftlock
