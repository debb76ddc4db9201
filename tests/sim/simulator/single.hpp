// SimSingle: the machine around a single node: its daemon's SingleThread, its file of kept locks,
// and the memory that outlives its process. It runs the product's SingleNode. A write takes a
// while, may fail, and may be cut off by a crash. The memory may run out, and a reboot clears it.
// One thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/cluster/single/single_node.hpp"
#include "tests/sim/simulator/node_thread.hpp"

namespace driftlock::sim {

class SimSingle final : private cluster::SingleHost {
 public:
  SimSingle(Events& events, SimNode& node, Random random, bool keeps_memory = false);

  void start();
  void crashed();
  void reboot(bool has_ended_in_order = false);
  // The returned function puts the present file of kept locks back, while the node is down.
  [[nodiscard]] std::function<void()> snapshot() {
    return [this, file = kept_file_] { kept_file_ = file; };
  }

 private:
  [[nodiscard]] ClockReading now() const override { return node_.read(); }
  [[nodiscard]] cluster::Uptime uptime() const override;
  void log(const cluster::Note& note) override { events_.trace("node 1 cluster: " + note.text); }
  [[nodiscard]] SteadyInstant disk_horizon() const override { return {node_.disk_horizon()}; }
  [[nodiscard]] bool record_fallback(TaiInstant horizon, TaiInstant now) override;
  void remember(const cluster::Remembered& past) override;

  [[nodiscard]] std::vector<FormerRoster> begin_roster();
  void run_on_lcore(EngineTask& task);
  void plan_turn(Nanoseconds when_ns);
  void turn();
  void write(bool is_finished);
  void finish();

  [[nodiscard]] bool loses_memory(double chance) {
    return random_.chance(chance) && !keeps_memory_;
  }

  const bool keeps_memory_;  // the roster and the fallback horizon outlast every crash
  Events& events_;
  SimNode& node_;
  Random random_;
  NodeThread thread_;

  std::string kept_file_;
  std::vector<std::byte> roster_memory_;

  std::optional<RosterCopy> roster_;
  std::unique_ptr<Duties> duties_;
  std::optional<cluster::SingleNode> single_;
  std::optional<cluster::KeptWrite> writing_;
  std::uint64_t changes_seen_ = 0;
  UpInstant remembers_at_;
  Nanoseconds next_turn_ns_ = kNever;
};

}  // namespace driftlock::sim
