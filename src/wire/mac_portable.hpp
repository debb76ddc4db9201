// HighwayHash-128 as docs/protocol.md writes it down, for systems without libhighwayhash.
#pragma once

#include "src/wire/mac.hpp"

namespace driftlock {

[[nodiscard]] Mac compute_mac_portable(const SecretKey& key, std::span<const std::uint8_t> message);

}  // namespace driftlock
