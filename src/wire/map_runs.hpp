// The slot map, run-length encoded by owner and epoch: usually one datagram instead of six. After a
// failure every client fetches it at once. docs/protocol.md, "Slots".
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace driftlock::wire {

// Returns how many bytes of `out` it has taken; 0 if they do not suffice.
[[nodiscard]] std::size_t pack_map(std::span<const std::uint8_t> map, std::span<std::uint8_t> out);
// Expands a map that is in runs, and leaves any other unchanged. False if it is malformed.
[[nodiscard]] bool unpack_map(std::vector<std::uint8_t>& map);

}  // namespace driftlock::wire
