// SimPredictor: the fast path's observer in the simulator, and the renewal policy that looks at
// what it notes. In `act` it also gives wanton orders to any session, at any time: whatever a
// predictor thinks, no promise may break. One thread.
#pragma once

#include <memory>
#include <optional>

#include "src/base/random.hpp"
#include "src/predict/renewal_policy.hpp"

namespace driftlock::sim {

class SimPredictor {
 public:
  SimPredictor(std::size_t sessions_max, PredictionMode mode, Random random)
      : sessions_max_(sessions_max), mode_(mode), random_(random) {}

  void observe(const Activity& activity) {
    if (recorder_) recorder_->observe(activity);
  }
  void observe_path(const PathReport& report) {
    if (recorder_) recorder_->observe_path(report);
  }

  // The node begins another life: profiles and watches are empty.
  void restart();
  void calm_down() { wanton_ = false; }
  void take_outcome(const OrderOutcome& outcome, Nanoseconds now_ns) {
    policy_->take_outcome(outcome, now_ns);
  }
  template <typename Send>
  void turn(Nanoseconds now_ns, const Send& send) {
    if (mode_ == PredictionMode::kOff || now_ns < next_ns_) return;
    next_ns_ = now_ns + kLookNs;
    policy_->turn(*profiles_, now_ns, send);
    if (!wanton_ || mode_ != PredictionMode::kAct || !random_.chance(0.1)) return;
    if (const auto order = wanton_order()) static_cast<void>(send(*order));
  }

 private:
  static constexpr Nanoseconds kLookNs = 25 * kMillisecond;
  [[nodiscard]] std::optional<SessionOrder> wanton_order();

  const std::size_t sessions_max_;
  const PredictionMode mode_;
  Random random_;
  bool wanton_ = true;
  Nanoseconds next_ns_ = kLongAgo;
  std::unique_ptr<ProfileTable> profiles_;
  std::optional<ProfileRecorder> recorder_;
  std::unique_ptr<RenewalPolicy> policy_;
};

}  // namespace driftlock::sim
