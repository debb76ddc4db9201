// HorizonPlan: decides which lease horizon to write to disk, and what the engines may rely on. The
// horizon is written ahead of need. All its times are steady. Owned by the writing thread; it does
// no I/O itself.
//
// A single node's plan also confirms the rosters' long sessions. It gives their slots a later
// horizon, for as long as the sessions are listed.
//
// Invariant: the disk covers usual(), and each confirmed session for a term after the last
// renewal that the engines may make.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "src/base/instants.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/lock/failover/roster.hpp"

namespace driftlock {

// The latest ends of the leases that earlier incarnations may have granted.
struct EarlierLeases {
  LeaseHorizon horizon;
  Duration unrecorded{};  // leases that are not in `horizon` end this long after the start
  // After a reboot the clock may be ahead. The time has certainly reached this instant: that of the
  // last record, plus the machine's uptime.
  SteadyInstant reached = SteadyInstant::never();

  // Takes both into the horizon.
  void date(const ClockNow& now) {
    if (reached < now.latest() && reached.ns < horizon.last())
      horizon = horizon.later_by((now.latest() - reached).count());
    reached = SteadyInstant::never();
    if (unrecorded != Duration::zero()) horizon.raise_all((now.latest() + unrecorded).ns);
    unrecorded = {};
  }
};

class HorizonPlan {
 public:
  // A horizon less than `least` past the needed one is raised to `ahead` past it. Both grow
  // with the time that the disk has lately taken for a write.
  struct Steps {
    Duration ahead{};
    Duration least{};
  };
  HorizonPlan(const Steps& steps, const EarlierLeases& before, std::vector<Roster*> rosters);

  // What is to be written now, if anything. `needed`: the horizon for all slots. `is_outdated`: the
  // record must be written for another reason.
  [[nodiscard]] std::optional<LeaseHorizon> look(const ClockNow& now, SteadyInstant needed,
                                                 bool is_outdated);
  // The last result of look() is on the disk, after a write that `took` this time. tell(until) must
  // let the engines renew long sessions until then, so that the sessions that are confirmed next
  // get their whole term.
  void written(Duration took, const std::function<void(SteadyInstant)>& tell);

  [[nodiscard]] SteadyInstant usual() const { return disk_.usual; }
  // Adds the leases of earlier incarnations that may still run.
  [[nodiscard]] LeaseHorizon with_earlier(LeaseHorizon horizon, const ClockNow& now);

 private:
  struct Record {
    LeaseHorizon horizon;
    SteadyInstant usual;
    SteadyInstant renewals;  // long sessions may be renewed until then
  };

  [[nodiscard]] Steps steps() const;
  [[nodiscard]] bool take_news();
  [[nodiscard]] LeaseHorizon with_long_sessions(LeaseHorizon horizon, SteadyInstant renewals) const;
  void confirm_news();

  const Steps usual_steps_;
  Duration write_time_{};  // the longest lately
  EarlierLeases before_;
  const std::vector<Roster*> rosters_;
  std::vector<std::uint64_t> taken_;  // by lcore: the number of the last news
  std::map<std::pair<std::size_t, std::uint32_t>, RosterEntry> long_sessions_;  // by lcore, session
  bool has_unconfirmed_ = false;
  bool is_in_doubt_ = false;  // a write that has failed may still have replaced `disk_`
  Record disk_;
  Record next_;
};

}  // namespace driftlock
