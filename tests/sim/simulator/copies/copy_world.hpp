// One seed of a client that is copied, as by a snapshot of its machine. Two cores get the same
// input until the snapshot, so they have the same memory. Then only their kernels' random numbers
// differ: both run the same program, perhaps at one address, beside a third client at a real node.
#pragma once

#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {

[[nodiscard]] Verdict run_copy_seed(const SimOptions& options);

}  // namespace driftlock::sim
