// AgreedTime: the last bound on which enough clocks agreed to outvote a false one, carried forward
// by this node's oscillator. It is the third opinion if the two clocks that are left contradict
// each other. Owned by the ClockEnsemble.
#pragma once

#include <cmath>
#include <optional>

#include "src/gossip/fusion.hpp"
#include "src/gossip/statement_table.hpp"

namespace driftlock {

class AgreedTime {
 public:
  // `fused` must be of the clocks alone. If they agree on another time, their source has stepped.
  void learn(const Fused& fused, const LocalRate& rate, Nanoseconds local_ns) {
    if (!fused.valid) return;
    if (fused.faulty_allowed != 0 && fused.voters > 2 * fused.faulty_allowed) {
      last_ = {fused.hard, rate, local_ns};
    } else if (const auto before = at(local_ns); before && !before->hard.overlaps(fused.hard)) {
      last_.reset();
    }
  }

  [[nodiscard]] std::optional<FusionSource> at(Nanoseconds local_ns) const {
    if (!last_) return std::nullopt;
    const Nanoseconds age_ns = local_ns - last_->local_ns;
    const auto passed = [age_ns](double rate) {
      return std::llround(static_cast<double>(age_ns) * rate);
    };
    const Interval hard{saturating_add(last_->tai.earliest, passed(last_->rate.least) - 1),
                        saturating_add(last_->tai.latest, passed(last_->rate.most) + 1)};
    return FusionSource{.hard = hard,
                        .estimate_ns = hard.middle(),
                        .sigma_ns = static_cast<double>(hard.half_width()),
                        .age_ns = age_ns};
  }

 private:
  struct Agreement {
    Interval tai;
    LocalRate rate;
    Nanoseconds local_ns = 0;
  };
  std::optional<Agreement> last_;
};

}  // namespace driftlock
