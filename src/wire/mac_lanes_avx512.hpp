// Eight MACs side by side for processors with AVX-512, two in each register. Only mac.cpp calls
// this, after it has looked at the processor.
#pragma once

#include <cstddef>

#include "src/wire/mac_batch.hpp"

namespace driftlock {

// Hashes kMacLanes messages, whose length leaves kMacRestBytes past whole packets.
void compute_macs_avx512(const MacJob* jobs, std::size_t length, Mac* macs);

}  // namespace driftlock
