// LocalClusterThread: the ClusterThread of a single node. It runs a SingleNode with the state
// directory. The file of kept locks is written by a thread of its own, so that a disk that hangs
// delays nothing else.
#pragma once

#include "src/cluster/single/single_node.hpp"
#include "src/node/state/life.hpp"
#include "src/node/threads/cluster_thread.hpp"

namespace driftlock {

class LocalClusterThread final : public ClusterThread, private cluster::SingleHost {
 public:
  struct Parts {
    Life& life;
    const Lcores& lcores;
    const Bell& bell;   // ShardParts::news
    bool polls_lcores;  // they do not ring the bell
    std::function<ClockReading()> now;
    std::function<SteadyInstant()> disk_horizon;
    std::function<std::string()> disk_trouble;
  };
  LocalClusterThread(Parts parts, cluster::SingleStart start);
  ~LocalClusterThread() override { stop(); }

  // If the clock is known, the node serves when this returns.
  void start() override;

 private:
  [[nodiscard]] cluster::ClusterNode& node() override { return node_.node(); }
  void turn() override;
  void complete(ClusterReport& report) const override;
  [[nodiscard]] bool rest() override;
  void begin_stop() override { stops_ = true; }

  [[nodiscard]] ClockReading now() const override { return parts_.now(); }
  [[nodiscard]] cluster::Uptime uptime() const override;
  void log(const cluster::Note& note) override;
  [[nodiscard]] SteadyInstant disk_horizon() const override { return parts_.disk_horizon(); }
  [[nodiscard]] bool record_fallback(TaiInstant horizon, TaiInstant now) override {
    return parts_.life.record_fallback_horizon(horizon, now).ok();
  }
  void remember(const cluster::Remembered& past) override { parts_.life.remember(past); }

  void take_outcome();
  [[nodiscard]] std::uint64_t changes() const;

  const Parts parts_;
  cluster::SingleNode node_;
  std::future<Status> outcome_;  // of the write under way
  std::jthread writer_;
  bool has_failed_ = false;
  UpInstant busy_until_;
  std::uint64_t changes_seen_ = 0;  // when the turn began
  bool stops_ = false;
};

}  // namespace driftlock
