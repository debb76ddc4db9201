// ClientScore: what one scoring has found of a session.
#pragma once

#include <cstdint>
#include <optional>
#include <tuple>

#include "src/predict/delays.hpp"
#include "src/predict/features.hpp"
#include "src/predict/peer_models.hpp"
#include "src/predict/run_watch.hpp"

namespace driftlock {

// kAuto is BestEvidence, which decides by the opinions of the other three.
enum class Detector : std::uint8_t { kTrend, kForest, kSvm, kAuto };
inline constexpr std::array kDetectorNames{"trend", "forest", "svm"};
template <typename T>
using ByDetector = std::array<T, kDetectorNames.size()>;

struct WorkloadChange {
  Feature cause = Feature::kMix;
  Trend trend{};
  bool has_stopped = false;  // the client no longer asks for locks
};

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
  bool is_no_successor = false;  // it waits behind a failing holder, and would fail as well
  HostSigns host{};
  std::optional<Warning> warning{};
  std::optional<Difference> difference{};  // if a model finds it unlike its peers
  Nanoseconds differs_ns = 0;              // since when
  std::optional<WorkloadChange> workload{};
  Delays delays{};

  // Whether an operator is told something of it.
  [[nodiscard]] bool is_noted() const {
    return suspect || difference || workload || (warning && warning->backs_off);
  }
};

// Hysteresis: an alarm lasts until the score falls below half the threshold.
[[nodiscard]] inline bool is_alarming(float strangeness, float threshold, bool was) {
  return strangeness >= (was ? 0.5F : 1.0F) * threshold;
}

[[nodiscard]] inline bool is_worse(const ClientScore& a, const ClientScore& b) {
  return std::tuple(a.suspect, a.is_noted(), a.delays.slow_place() != nullptr, a.score) >
         std::tuple(b.suspect, b.is_noted(), b.delays.slow_place() != nullptr, b.score);
}

}  // namespace driftlock
