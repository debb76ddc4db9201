// LockMix: whether a client has begun to ask for other locks, or has stopped asking. Pure.
//
// The lcore counts, for eight bits of a lock's hash, how many acquires had that bit set. The eight
// shares are a fingerprint of the mix. Two mixes of very many locks have the same fingerprint.
#pragma once

#include <array>
#include <cstdint>

#include "src/predict/sample.hpp"

namespace driftlock {

class LockMix {
 public:
  void add(const ClientSample& sample);
  [[nodiscard]] bool has_changed() const;
  [[nodiscard]] bool has_stopped() const;

 private:
  // Sums over the steps with acquires, in which older steps fade.
  struct Window {
    std::array<float, kMixBits> bits{};
    float steps = 0.0F;
    void add(const ClientSample& sample, float length);
  };
  [[nodiscard]] float distance() const;

  Window recent_;
  Window usual_;
  float usual_distance_ = 0.0F;
  std::uint32_t idle_steps_ = 0;
  std::uint32_t idle_steps_max_ = 0;
};

}  // namespace driftlock
