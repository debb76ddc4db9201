// One seed of `driftlock run`: the product's JobControl against a model of its job, its lease, its
// front and a rival for the lock. The seed draws all options together.
#pragma once

#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {

[[nodiscard]] Verdict run_job_seed(const SimOptions& options);

}  // namespace driftlock::sim
