#include "src/predict/lock_mix.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace driftlock {
namespace {

constexpr float kRecentMixSteps = 8.0F;
constexpr float kUsualMixSteps = 256.0F;
constexpr float kKnownMixSteps = 30.0F;

}  // namespace

void LockMix::Window::add(const ClientSample& sample, float length) {
  const float kept = 1.0F - 1.0F / length;
  for (std::size_t i = 0; i < kMixBits; ++i)
    bits[i] =
        kept * bits[i] + static_cast<float>(sample.mix[i]) / static_cast<float>(sample.acquires);
  steps = kept * steps + 1.0F;
}

void LockMix::add(const ClientSample& sample) {
  if (sample.acquires == 0) {
    ++idle_steps_;
    return;
  }
  idle_steps_max_ = std::max(idle_steps_max_, std::exchange(idle_steps_, 0));
  if (sample.acquires > UINT16_MAX) return;  // the counts have wrapped
  recent_.add(sample, kRecentMixSteps);
  usual_.add(sample, kUsualMixSteps);
  usual_distance_ += (distance() - usual_distance_) / usual_.steps;
}

float LockMix::distance() const {
  float squares = 0.0F;
  for (std::size_t i = 0; i < kMixBits; ++i)
    squares += std::pow(recent_.bits[i] / recent_.steps - usual_.bits[i] / usual_.steps, 2.0F);
  return std::sqrt(squares / kMixBits);
}

bool LockMix::has_changed() const {
  return usual_.steps >= kKnownMixSteps && idle_steps_ <= idle_steps_max_ &&
         distance() > 0.1F + 2.5F * usual_distance_;
}

bool LockMix::has_stopped() const {
  constexpr std::uint64_t kReportedSteps = 300;
  const std::uint64_t due = 10 * (std::uint64_t{idle_steps_max_} + 1);
  return usual_.steps >= kKnownMixSteps && idle_steps_ > due && idle_steps_ <= due + kReportedSteps;
}

}  // namespace driftlock
