#include "src/cluster/move_pace.hpp"

#include <algorithm>

#include "src/wire/slots.hpp"

namespace driftlock::cluster {

// Names spread evenly over the slots. At first one session may have all holds.
std::uint64_t MovePace::slots_max(const Size& all, SteadyInstant now) const {
  const bool knows = is_recent(now);
  const std::uint64_t holds = knows ? last_.of_one_session : all.holds;
  if (holds == 0) return kSlotCount;
  return std::max<std::uint64_t>(
      1, (knows ? holds_max_ * last_.slots : kFirstHolds * all.slots) / holds);
}

void MovePace::begin(const Size& size, SteadyInstant now) {
  if (!is_recent(now)) holds_max_ = kFirstHolds;
  last_ = size;
  reclaims_before_.reset();
  reclaimed_ = 0;
  began_at_ = progress_at_ = now;
}

void MovePace::hear(std::uint64_t reclaims, SteadyInstant now) {
  if (!reclaims_before_) reclaims_before_ = reclaims;
  if (!waits(now) || reclaims <= *reclaims_before_ + reclaimed_) return;
  reclaimed_ = reclaims - *reclaims_before_;
  progress_at_ = now;
  if (waits(now)) return;
  // A client that renews on time has two thirds of its term left.
  const auto took_ns = static_cast<double>(std::max(now - began_at_, Duration(1)).count());
  const double growth = std::min(4.0, 0.4 * static_cast<double>(term_.count()) / took_ns);
  holds_max_ = std::max(
      kFirstHolds, static_cast<std::uint64_t>(static_cast<double>(last_.of_one_session) * growth));
}

// A client needs some round trips to learn of the move. One that stays silent may be dead.
bool MovePace::waits(SteadyInstant now) const {
  return last_.of_one_session > kAtOnce && reclaimed_ + kAtOnce / 2 < last_.holds &&
         now < progress_at_ + (reclaimed_ == 0 ? term_ / 2 : term_ / 5);
}

}  // namespace driftlock::cluster
