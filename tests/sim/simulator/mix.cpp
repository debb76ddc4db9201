// A few kinds of fault that come often find more bugs than all kinds together, which hide each
// other.
#include <array>

#include "src/base/random.hpp"
#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {
namespace {

template <typename Value, std::size_t kCount>
Value one_of(Random& random, const std::array<Value, kCount>& values) {
  return values.at(random.below(kCount));
}

void draw_faults(Random& random, SimOptions& mix) {
  mix.faults.fill(false);
  for (std::uint64_t left = 3 + random.below(2); left > 0;) {
    const std::uint64_t kind = random.below(kFaultKinds);
    if (mix.faults.at(kind) || !can_happen(static_cast<FaultKind>(kind), mix)) continue;
    mix.faults.at(kind) = true;
    --left;
  }
  // Most other faults matter only together with a change of owner.
  if (random.chance(0.5)) mix.faults[static_cast<std::size_t>(FaultKind::kNodeCrash)] = true;
}

}  // namespace

SimOptions draw_mix(const SimOptions& options) {
  Random random(options.seed, 17);
  SimOptions mix = options;
  mix.is_mix = false;
  mix.nodes = one_of(random, std::array{1U, 1U, 1U, 1U, 2U, 3U, 3U, 5U});
  mix.often = one_of(random, std::array{2U, 4U, 6U, 10U});
  mix.duration_ns = one_of(random, std::array{4 * kSecond, 8 * kSecond});
  mix.advances = random.chance(0.3);
  mix.keeps_locks = random.chance(0.25);
  mix.resumes = random.chance(0.2);
  mix.maps_at_open = random.chance(0.2);
  mix.early_stamps = random.chance(0.1);
  mix.loses_state = random.chance(0.1);
  mix.reboots = random.chance(0.1);
  mix.predict = random.chance(0.25) ? PredictionMode::kAct : PredictionMode::kOff;
  if (random.chance(0.01)) {
    mix.clients = 100;
    mix.keys = one_of(random, std::array{30U, 300U});
    mix.duration_ns = 2 * kSecond;
  }
  draw_faults(random, mix);
  if (!random.chance(0.01)) return mix;
  SimOptions teams = options;
  teams.is_mix = teams.ranks = false;
  teams.nodes = mix.nodes;
  teams.survive = teams.confines = true;
  return teams;
}

}  // namespace driftlock::sim
