// The AVX2 half of compute_macs(): its own translation unit, the only one built with -mavx2, so
// that no other code comes to need AVX2. Called only if the processor has it.
#pragma once

#include <cstddef>

#include "src/wire/mac_batch.hpp"

namespace driftlock {

#if defined(__x86_64__)
// Hashes kMacLanesHalf messages, whose length leaves kMacRestBytes past whole packets.
void compute_macs_avx2(const MacJob* jobs, std::size_t length, Mac* macs);
void compute_mac_avx2(const SecretKey& key, const std::uint8_t* message, std::size_t length,
                      Mac& mac);
#endif

}  // namespace driftlock
