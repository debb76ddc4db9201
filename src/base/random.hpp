// Random: a small generator whose sequence a seed fixes on every machine and library, for
// detectors, gossip and the simulator. xoshiro256** by D. Blackman and S. Vigna, seeded by
// splitmix64. Not for secrets.
#pragma once

#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <numbers>

#include "src/base/time.hpp"

namespace driftlock {

class Random {
 public:
  // The streams of one seed are independent.
  explicit Random(std::uint64_t seed, std::uint64_t stream = 0) {
    seed ^= stream * 0xD1B54A32D192ED03U;
    for (auto& word : state_) {
      seed += 0x9E3779B97F4A7C15U;
      std::uint64_t z = seed;
      z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9U;
      z = (z ^ (z >> 27)) * 0x94D049BB133111EBU;
      word = z ^ (z >> 31);
    }
  }

  std::uint64_t next() {
    const std::uint64_t result = std::rotl(state_[1] * 5, 7) * 9;
    const std::uint64_t t = state_[1] << 17;
    state_[2] ^= state_[0];
    state_[3] ^= state_[1];
    state_[1] ^= state_[2];
    state_[0] ^= state_[3];
    state_[2] ^= t;
    state_[3] = std::rotl(state_[3], 45);
    return result;
  }
  // In [0, 1).
  double uniform() { return static_cast<double>(next() >> 11) * 0x1.0p-53; }
  // In [0, bound), bound below 2^32. The bias is negligible.
  std::uint64_t below(std::uint64_t bound) { return ((next() >> 32) * bound) >> 32; }
  double normal() {
    const double radius = std::sqrt(-2.0 * std::log(1.0 - uniform()));
    return radius * std::cos(2.0 * std::numbers::pi * uniform());
  }
  double exponential() { return -std::log(1.0 - uniform()); }
  // In [-1, 1).
  double both_ways() { return 2.0 * uniform() - 1.0; }
  bool chance(double probability) { return uniform() < probability; }
  Nanoseconds between(Nanoseconds low, Nanoseconds high) {
    return low + static_cast<Nanoseconds>(uniform() * static_cast<double>(high - low));
  }
  // Log-uniform between `low` and `high`.
  Nanoseconds spread(Nanoseconds low, Nanoseconds high) {
    const double ratio = static_cast<double>(high) / static_cast<double>(low);
    return static_cast<Nanoseconds>(static_cast<double>(low) * std::pow(ratio, uniform()));
  }
  Nanoseconds exponential(Nanoseconds mean) {
    return static_cast<Nanoseconds>(exponential() * static_cast<double>(mean));
  }

 private:
  std::array<std::uint64_t, 4> state_{};
};

}  // namespace driftlock
