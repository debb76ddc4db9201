// ClientScore: what one scoring has found of a session.
#pragma once

#include <cstdint>

#include <optional>
#include "src/predict/features.hpp"

namespace driftlock {

enum class Detector : std::uint8_t { kTrend, kForest, kSvm };
inline constexpr std::array kDetectorNames{"trend", "forest", "svm"};
template <typename T>
using ByDetector = std::array<T, kDetectorNames.size()>;

struct ClientScore {
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  std::uint32_t index = 0;            // of the session, at its lcore
  float score = 0.0F;                 // 0: as usual; 0.9: at the threshold; below 1
  Feature cause = Feature::kSilence;  // with the most evidence
  float strangeness = 0.0F;           // -ln P(an ordinary client scores as high)
  bool suspect = false;
  bool warming = true;  // too few samples to say more than that it is silent
  Trend trend{};        // of the cause; of silence only since_ns
  Conduct conduct{};
  ByDetector<std::optional<float>> opinions{};  // each one's `score`; none while it learns
  bool is_failing = false;                      // by its host's signs
  HostSigns host{};
  float memory_left_s = 0.0F;
};

// Hysteresis: an alarm lasts until the score falls below half the threshold.
[[nodiscard]] inline bool is_alarming(float strangeness, float threshold, bool was) {
  return strangeness >= (was ? 0.5F : 1.0F) * threshold;
}

[[nodiscard]] inline bool is_worse(const ClientScore& a, const ClientScore& b) {
  return a.suspect != b.suspect ? a.suspect : a.score > b.score;
}

}  // namespace driftlock
