#include "src/gossip/adjustment.hpp"

#include <algorithm>

namespace driftlock {

using gossip::Reason;
using gossip::Stage;

namespace {

Nanoseconds magnitude(Nanoseconds value) {
  return value < 0 ? -value : value;
}

// Twice what is known of: a clock that runs away is further off at the next look.
Nanoseconds guard_for(Nanoseconds offset_ns) {
  return saturating_add(magnitude(offset_ns), magnitude(offset_ns));
}

// A request arrives after it was sent, so the path's delay makes this clock seem ahead, and never
// behind. Only what no path explains is an offset.
Nanoseconds offset_by_clients(const SkewEvidence& evidence, const AdjustmentOptions& options) {
  if (evidence.clients < options.clients_min) return 0;
  const Nanoseconds seen_ns = evidence.client_offset_ns;
  return seen_ns < 0 ? -seen_ns : std::max<Nanoseconds>(seen_ns - options.client_path_max_ns, 0);
}

}  // namespace

// Alerts count only where more peers agree than may be wrong: one liar accuses nobody.
Reason Adjustment::suspicion(const SkewEvidence& evidence) const {
  if (evidence.outside) return Reason::kIntervals;
  if (evidence.enough && evidence.improbable) return Reason::kEstimate;
  if (evidence.accusers > std::max<std::size_t>(evidence.faulty_max, 1)) return Reason::kAlerts;
  if (!evidence.enough && offset_by_clients(evidence, options_) > evidence.client_error_ns)
    return Reason::kClients;
  return Reason::kNone;
}

void Adjustment::go(Stage to, const SkewEvidence& evidence, Nanoseconds local_ns) {
  changes_.push_back({stage_, to, reason_, evidence.offset_ns, local_ns - since_ns_});
  stage_ = to;
  stage_ns_ = local_ns;
  ++entered_[static_cast<std::size_t>(to)];
}

bool Adjustment::take_change(AdjustmentChange& change) {
  if (changes_.empty()) return false;
  change = changes_.front();
  changes_.erase(changes_.begin());
  return true;
}

void Adjustment::look(const SkewEvidence& evidence, bool owns, Nanoseconds local_ns) {
  const Reason found = suspicion(evidence);
  if (found == Reason::kNone) unfound_ns_ = local_ns;
  if (found == Reason::kNone && evidence.alone && local_ns - found_ns_ < options_.silence_ns) {
    latest_ns_ = local_ns;
  }
  if (found != Reason::kNone) {
    found_ns_ = latest_ns_ = local_ns;
    reason_ = found;
    const Nanoseconds by_clients =
        std::min(guard_for(offset_by_clients(evidence, options_)), options_.clients_guard_max_ns);
    guard_ns_ = std::max({guard_ns_, guard_for(evidence.offset_ns), by_clients});
    if (stage_ == Stage::kNormal) since_ns_ = local_ns;
    if (stage_ == Stage::kNormal || stage_ == Stage::kReturning) {
      go(Stage::kSuspect, evidence, local_ns);
      return;
    }
  }
  const bool proven = found == Reason::kAlerts ||
                      (found != Reason::kNone && evidence.enough && found != Reason::kClients);
  // Estimates are noisy, so an improbable estimate must last until later statements confirm it.
  const Nanoseconds confirmed_ns =
      found == Reason::kEstimate ? local_ns - evidence.age_ns - std::max(stage_ns_, unfound_ns_)
                                 : local_ns - stage_ns_;
  const bool calm = found == Reason::kNone && local_ns - latest_ns_ >= options_.calm_ns;
  switch (stage_) {
    case Stage::kNormal:
      return;
    case Stage::kSuspect:
      if (calm || evidence.is_cleared) {
        guard_ns_ = 0;
        go(Stage::kNormal, evidence, local_ns);
        reason_ = Reason::kNone;
      } else if (proven && confirmed_ns >= options_.confirm_ns) {
        go(Stage::kWithdrawn, evidence, local_ns);
      }
      return;
    case Stage::kWithdrawn:
      if (!calm) go(Stage::kHandingOver, evidence, local_ns);
      break;
    case Stage::kHandingOver:
      if (!owns) go(Stage::kOutside, evidence, local_ns);
      break;
    case Stage::kOutside:
      break;
    case Stage::kReturning:
      if (local_ns - stage_ns_ < options_.return_ns) return;
      guard_ns_ = 0;
      go(Stage::kNormal, evidence, local_ns);
      reason_ = Reason::kNone;
      return;
  }
  if (calm) go(Stage::kReturning, evidence, local_ns);
}

}  // namespace driftlock
