#include "src/lock/failover/horizon_plan.hpp"

#include <algorithm>
#include <utility>

namespace driftlock {
namespace {

// After a crash, a node may have to wait for its whole horizon.
constexpr Duration kWriteTimeMax(5 * kSecond);
constexpr int kFadesBy = 8;  // a slow write counts an eighth less after each further write

}  // namespace

HorizonPlan::HorizonPlan(const Steps& steps, const EarlierLeases& before,
                         std::vector<Roster*> rosters)
    : usual_steps_(steps),
      before_(before),
      rosters_(std::move(rosters)),
      taken_(rosters_.size()),
      disk_{before.horizon, {before.horizon.of_all()}, SteadyInstant::long_ago()} {
  DRIFTLOCK_ASSERT(steps.least >= Duration(Roster::kLongFromNs) && steps.ahead > steps.least);
}

// A write begins early enough even if it takes twice as long as the slowest. Its horizon lasts for
// that write, and until the next one is due.
HorizonPlan::Steps HorizonPlan::steps() const {
  const Duration lack = std::max(Duration::zero(), write_time_ * 2 - usual_steps_.least);
  return {.ahead = usual_steps_.ahead + lack + lack / 2, .least = usual_steps_.least + lack};
}

bool HorizonPlan::take_news() {
  for (std::size_t lcore = 0; lcore < rosters_.size(); ++lcore) {
    for (RosterNews news; rosters_[lcore]->next_news(news); ++taken_[lcore]) {
      const SessionNews& session = std::get<SessionNews>(news);
      long_sessions_.erase({lcore, session.session});
      if (!session.empty()) long_sessions_[{lcore, session.session}] = session.entry();
      has_unconfirmed_ = true;
    }
  }
  return has_unconfirmed_;
}

void HorizonPlan::confirm_news() {
  for (std::size_t lcore = 0; lcore < rosters_.size(); ++lcore)
    rosters_[lcore]->confirm(taken_[lcore]);
  has_unconfirmed_ = false;
}

LeaseHorizon HorizonPlan::with_long_sessions(LeaseHorizon horizon, SteadyInstant renewals) const {
  for (const auto& [place, session] : long_sessions_) {
    const ListedLease& lease = session.lease;
    const Nanoseconds end_ns = std::max(lease.until_ns, (renewals + Duration(lease.term_ns)).ns);
    if (lease.any_lock) horizon.raise_all(end_ns);
    for (const LockPrint lock : session.locks) horizon.raise(slot_of(lock), end_ns);
  }
  return horizon;
}

LeaseHorizon HorizonPlan::with_earlier(LeaseHorizon horizon, const ClockNow& now) {
  before_.date(now);
  const Nanoseconds now_ns = now.earliest().ns;
  if (before_.horizon.of_all() >= now_ns) horizon.raise_all(before_.horizon.of_all());
  for (const LeaseHorizon::SlotEnd& each : before_.horizon.longer()) {
    if (each.end_ns >= now_ns) horizon.raise(each.slot, each.end_ns);
  }
  return horizon;
}

std::optional<LeaseHorizon> HorizonPlan::look(const ClockNow& now, SteadyInstant needed,
                                              bool is_outdated) {
  if (take_news() && !is_in_doubt_ && disk_.horizon.covers(with_long_sessions({}, disk_.renewals)))
    confirm_news();
  const auto [ahead, least] = steps();
  const bool is_behind =
      disk_.usual < needed + least || (!rosters_.empty() && disk_.renewals < now.latest() + least);
  const bool must_rise = is_behind || has_unconfirmed_ || before_.unrecorded != Duration::zero();
  if (!must_rise && !is_outdated) return std::nullopt;
  next_.usual = std::max(disk_.usual, needed + ahead);
  next_.renewals = std::max(disk_.renewals, now.latest() + ahead);
  next_.horizon =
      with_long_sessions(with_earlier(LeaseHorizon(next_.usual.ns), now), next_.renewals);
  is_in_doubt_ = true;
  return next_.horizon;
}

void HorizonPlan::written(Duration took, const std::function<void(SteadyInstant)>& tell) {
  DRIFTLOCK_ASSERT(next_.usual >= disk_.usual && next_.renewals >= disk_.renewals);
  disk_ = next_;
  write_time_ = std::max(std::min(took, kWriteTimeMax), write_time_ - write_time_ / kFadesBy);
  is_in_doubt_ = false;
  tell(disk_.renewals);
  confirm_news();
}

}  // namespace driftlock
