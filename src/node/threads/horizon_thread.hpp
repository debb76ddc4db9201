// HorizonThread: keeps the lease horizon on the disk ahead of what clients ask for, so that after a
// crash the next incarnation knows until when leases of this one may run; and the epochs that it
// has seen. start() and stop() by the main thread. Invariant: an engine learns of a horizon once it
// is on the disk, never before; if the disk fails, it is kept in memory, and reaches less far.
#pragma once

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
  // `publish` gets a higher horizon after it is on disk, and a lower one before. `of_peers` is
  // empty at a single node. In a cluster it tells the horizon that other nodes need, and the
  // horizon is a steady time that never falls.
  HorizonThread(Life& life, const Lcores& lcores, std::function<ClockReading()> now,
                std::function<void(const LeaseHorizon&)> publish,
                std::function<Nanoseconds()> of_peers);
  ~HorizonThread();
  HorizonThread(const HorizonThread&) = delete;
  HorizonThread& operator=(const HorizonThread&) = delete;

  void start();  // the first horizon is on the disk before it returns
  // Why nothing can be recorded on the disk, for people; empty if it can. Any thread.
  [[nodiscard]] std::string trouble() const;
  void stop();
  // After stop(): the last record, with the leases that may still run.
  [[nodiscard]] Status record_end(const LeaseHorizon& last) {
    return write(last, read_clock(), true);
  }

 private:
  void run(const std::stop_token& stopping);
  void turn();
  void record(const LeaseHorizon& horizon, const ClockReading& now);
  void note_writing(std::optional<std::chrono::steady_clock::time_point> since);
  [[nodiscard]] ClockReading read_clock();
  [[nodiscard]] Status write(const LeaseHorizon& horizon, const ClockReading& now, bool ended);
  void publish();
  void look_at_disk();

  Life& life_;
  const Lcores& lcores_;
  const std::function<ClockReading()> now_;
  const std::function<void(const LeaseHorizon&)> publish_;
  const std::function<Nanoseconds()> of_peers_;
  const bool falls_;
  cluster::SteadyTime steady_;  // in a cluster
  cluster::RecentSteps recorded_steps_;
  HorizonPlan plan_;
  LeaseHorizon published_;
  bool clock_in_doubt_ = true;
  bool standing_by_ = false;
  std::chrono::steady_clock::time_point silent_until_;  // see Life::may_have_stood_by()
  std::chrono::steady_clock::time_point disk_seen_at_;
  mutable std::mutex mutex_;  // guards what follows
  std::string trouble_;
  std::optional<std::chrono::steady_clock::time_point> writing_since_;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace driftlock
