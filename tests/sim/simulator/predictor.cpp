#include "tests/sim/simulator/predictor.hpp"

#include <vector>

namespace driftlock::sim {

void SimPredictor::restart() {
  if (mode_ == PredictionMode::kOff) return;
  RenewalOptions options;
  options.mode = mode_;
  options.silence_rate = 1e-2;  // more is suspected than a daemon would
  options.interval_ns = kLookNs;
  profiles_ = std::make_unique<ProfileTable>(sessions_max_);
  recorder_.emplace(*profiles_);
  policy_ = std::make_unique<RenewalPolicy>(sessions_max_, options);
  next_ns_ = kLongAgo;
}

std::optional<SessionOrder> SimPredictor::wanton_order() {
  std::vector<SessionOrder> known;
  ProfileGlance glance;
  for (std::size_t i = 0; i < profiles_->size(); ++i) {
    if (!profiles_->glance(i, glance)) continue;
    known.push_back({.session_id = glance.session_id, .session = static_cast<std::uint32_t>(i)});
  }
  if (known.empty()) return std::nullopt;
  SessionOrder order = known[random_.below(known.size())];
  order.kind = static_cast<OrderKind>(random_.below(kOrderKinds));
  order.strangeness = 20.0F;
  return order;
}

}  // namespace driftlock::sim
