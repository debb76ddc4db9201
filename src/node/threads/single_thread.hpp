// SingleThread: runs a single node's SingleNode with the state directory, the clock and the lcores.
// It decides nothing. The file of kept locks is written by a thread of its own, so that a disk that
// hangs delays nothing else. start() and the destructor by the main thread, while the lcores run.
#pragma once

#include <functional>
#include <future>
#include <thread>

#include "src/cluster/single/single_node.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/state/life.hpp"

namespace driftlock {

class SingleThread final : private cluster::SingleHost {
 public:
  struct Parts {
    Life& life;
    const Lcores& lcores;
    const Bell& bell;   // ShardParts::news
    bool polls_lcores;  // they do not ring the bell
    std::function<ClockReading()> now;
    std::function<SteadyInstant()> disk_horizon;
  };
  SingleThread(Parts parts, cluster::SingleStart start);

  // If the clock is known, the node serves when this returns.
  void start();

 private:
  [[nodiscard]] ClockReading now() const override { return parts_.now(); }
  [[nodiscard]] cluster::Uptime uptime() const override;
  void log(const cluster::Note& note) override;
  [[nodiscard]] SteadyInstant disk_horizon() const override { return parts_.disk_horizon(); }
  [[nodiscard]] bool record_fallback(TaiInstant horizon, TaiInstant now) override {
    return parts_.life.record_standby(horizon.ns, now.ns).ok();
  }
  void remember(const cluster::Remembered& past) override { parts_.life.remember(past); }

  void turn();
  void take_outcome();
  void sleep(std::uint64_t changes_seen);
  [[nodiscard]] std::uint64_t changes() const;

  const Parts parts_;
  cluster::SingleNode node_;
  std::future<Status> outcome_;  // of the write under way
  std::jthread writer_;
  bool has_failed_ = false;
  UpInstant busy_until_;
  std::jthread thread_;
};

}  // namespace driftlock
