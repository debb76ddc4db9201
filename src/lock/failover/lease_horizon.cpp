#include "src/lock/failover/lease_horizon.hpp"

#include <algorithm>

namespace driftlock {

Nanoseconds LeaseHorizon::of(std::uint16_t slot) const {
  const auto found = std::ranges::find(longer(), slot, &SlotEnd::slot);
  return found == longer().end() ? all_ns_ : found->end_ns;
}

Nanoseconds LeaseHorizon::last() const {
  Nanoseconds last_ns = all_ns_;
  for (const SlotEnd& each : longer()) last_ns = std::max(last_ns, each.end_ns);
  return last_ns;
}

void LeaseHorizon::raise_all(Nanoseconds end_ns) {
  if (end_ns <= all_ns_) return;
  all_ns_ = end_ns;
  const auto kept = std::remove_if(slots_.begin(), slots_.begin() + count_,
                                   [end_ns](const SlotEnd& each) { return each.end_ns <= end_ns; });
  count_ = static_cast<std::size_t>(kept - slots_.begin());
}

void LeaseHorizon::raise(std::uint16_t slot, Nanoseconds end_ns) {
  if (end_ns <= all_ns_) return;
  const auto end = slots_.begin() + count_;
  const auto found =
      std::find_if(slots_.begin(), end, [slot](const SlotEnd& each) { return each.slot == slot; });
  if (found != end) {
    found->end_ns = std::max(found->end_ns, end_ns);
  } else if (count_ < kSlotsMax) {
    slots_[count_++] = {end_ns, slot};
  } else {
    raise_all(std::max(end_ns, last()));
  }
}

void LeaseHorizon::raise(const LeaseHorizon& other) {
  raise_all(other.all_ns_);
  for (const SlotEnd& each : other.longer()) raise(each.slot, each.end_ns);
}

LeaseHorizon LeaseHorizon::later_by(Nanoseconds duration) const {
  LeaseHorizon later = *this;
  later.all_ns_ = saturating_add(all_ns_, duration);
  for (std::size_t i = 0; i < count_; ++i) {
    later.slots_[i].end_ns = saturating_add(slots_[i].end_ns, duration);
  }
  return later;
}

bool LeaseHorizon::covers(const LeaseHorizon& other) const {
  return all_ns_ >= other.all_ns_ &&
         std::ranges::all_of(other.longer(),
                             [this](const SlotEnd& each) { return of(each.slot) >= each.end_ns; });
}

}  // namespace driftlock
