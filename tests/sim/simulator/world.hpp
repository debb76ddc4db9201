// World: one run: the seed's machines, its faults, and what must be true when they are over. Its
// faults are in world_faults.cpp. One thread.
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/simulator/client.hpp"
#include "tests/sim/simulator/cluster.hpp"
#include "tests/sim/simulator/node.hpp"
#include "tests/sim/simulator/single.hpp"
#include "tests/sim/simulator/stray_holds.hpp"
#include "tests/sim/simulator/teams.hpp"

namespace driftlock::sim {

class World {
 public:
  explicit World(const SimOptions& options);
  Verdict run();

 private:
  // A node, who stands at its port, and how many faults of a kind its clock has just now.
  struct Place {
    std::uint32_t index = 0;
    std::unique_ptr<Monitor> monitor;
    std::unique_ptr<SimNode> node;
    std::unique_ptr<SimSingle> single;  // if the node is alone
    StrayHolds strays{};
    int suspects = 0;
    int holdovers = 0;
    int losts = 0;
    Nanoseconds wrong_ns = 0;  // since its last reboot
    bool is_set_back = false;
  };

  void make_nodes();
  void make_cluster();
  void start(Place& place);
  void start_after(const Fault& fault, Place& place);
  void crash(Place& place);
  void make_steady(ClientPlan& plan) const;
  void make_clients();
  [[nodiscard]] NodePlan node_plan();
  void choose_clock(NodePlan& plan);
  void plan_injections();
  void plan_losses();
  using PutBack = std::function<void(const SimMachine::Loss&)>;
  [[nodiscard]] PutBack snapshot();
  void lose_state(const PutBack& put_back, const SimMachine::Loss& loss, Nanoseconds down_ns);
  void inject(const Fault& fault);
  void inject(const Fault& fault, Place& place);
  void end(const Fault& fault);
  void end(const Fault& fault, Place& place);
  void harm_disk(const Fault& fault);
  [[nodiscard]] bool sets_any_clock() const;
  void step_source(const Fault& fault);
  void publish_clock();
  void expect_whole();
  void recover();
  void close_all();
  void check_empty(bool closed);
  void check_empty(const Place& place, bool closed);
  void check_history();
  template <typename Check>
  void expect_all(const char* what, Nanoseconds within_ns, Check&& check);

  SimOptions options_;
  Random random_;
  Random fault_random_;
  SimTotals totals_;
  Events events_;
  std::vector<Team> teams_;
  std::uint32_t client_count_;
  Network network_;
  Oracle oracle_;
  check::History history_;
  check::History unsearched_;  // hundreds of holds of one lock have too many orders
  std::vector<Fault> faults_;
  std::vector<Place> nodes_;
  Nanoseconds down_until_ns_ = kLongAgo;  // no node starts before then
  bool has_lost_state_ = false;
  bool had_wrong_clock_ = false;      // after a reboot
  std::unique_ptr<Cluster> cluster_;  // where there are several nodes
  std::vector<std::unique_ptr<SimClient>> clients_;
};

}  // namespace driftlock::sim
