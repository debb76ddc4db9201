// HorizonThread: keeps the lease horizon on the disk ahead of what clients ask for, so that after a
// crash the next incarnation knows until when leases of this one may run; and the epochs that it
// has seen. start() and stop() by the main thread. Invariant: an engine learns of a horizon once it
// is on the disk, never before.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "src/lock/failover/horizon_plan.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/state/life.hpp"

namespace driftlock {

class HorizonThread {
 public:
  // `needed`: a horizon that is needed beyond the default term. `rosters`: see HorizonPlan.
  HorizonThread(Life& life, const Lcores& lcores, std::function<ClockReading()> now,
                std::function<SteadyInstant()> needed, std::vector<Roster*> rosters);
  ~HorizonThread();
  HorizonThread(const HorizonThread&) = delete;
  HorizonThread& operator=(const HorizonThread&) = delete;

  void start();  // the first horizon is on the disk before it returns
  // Why nothing can be recorded on the disk, for people; empty if it can. Any thread.
  [[nodiscard]] std::string trouble() const;
  void stop();
  // The horizon that is on the disk for all slots. Any thread.
  [[nodiscard]] SteadyInstant on_disk() const { return on_disk_.load(std::memory_order_relaxed); }
  // After stop(): see HorizonPlan::with_earlier().
  [[nodiscard]] LeaseHorizon with_earlier(const LeaseHorizon& given, const ClockNow& now) {
    return plan_.with_earlier(given, now);
  }
  // After stop(): the last record, with this incarnation's leases that may still run. Returns
  // whether any lease may.
  [[nodiscard]] Result<bool> record_end(const LeaseHorizon& given);

 private:
  void run(const std::stop_token& stopping);
  void turn();
  void record(const LeaseHorizon& horizon, const ClockReading& now);
  void note_writing(std::optional<std::chrono::steady_clock::time_point> since);
  [[nodiscard]] Status write(const LeaseHorizon& horizon, const ClockReading& now, bool ended);
  void look_at_disk();

  Life& life_;
  const Lcores& lcores_;
  const std::function<ClockReading()> now_;
  const std::function<SteadyInstant()> needed_;
  cluster::SteadyTime steady_;
  cluster::RecentSteps recorded_steps_;
  HorizonPlan plan_;
  std::atomic<SteadyInstant> on_disk_;
  bool has_failed_ = false;
  std::chrono::steady_clock::time_point disk_seen_at_;
  mutable std::mutex mutex_;  // guards what follows
  std::string trouble_;
  std::optional<std::chrono::steady_clock::time_point> writing_since_;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace driftlock
