// Cluster: what makes several nodes one: the coordinator, the way between nodes, each node's member
// of the cluster, who looks at ownership from outside, and the faults of all these. One thread.
#pragma once

#include <memory>
#include <vector>

#include "tests/sim/simulator/cluster_member.hpp"
#include "tests/sim/simulator/cluster_ownership.hpp"
#include "tests/sim/simulator/cluster_store.hpp"

namespace driftlock::sim {

class Cluster {
 public:
  struct Place {
    SimNode* node;
    Monitor* monitor;
  };
  // `slots`: of the run's locks, by their numbers.
  Cluster(Events& events, const SimOptions& options, std::vector<Place> places,
          std::vector<std::uint16_t> slots, Network& to_clients, SimTotals& totals);

  void started(std::uint32_t node) {
    clocks_[node]->started(members_[node]->id());
    members_[node]->started();
  }
  void crashed(std::uint32_t node) {
    members_[node]->crashed();
    clocks_[node]->crashed();
  }
  // As SimNode::snapshot(), for the coordinator and all members.
  [[nodiscard]] std::function<void()> snapshot();
  // A fault that is the cluster's.
  void begin(const Fault& fault);
  void end(const Fault& fault);

  // Every node is a member that can take slots, and every slot is served by one of them.
  [[nodiscard]] bool whole() const;
  // From now on, all the while: what the nodes' clocks say together contains the truth.
  void watch_clocks();
  [[nodiscard]] std::string describe() const;

 private:
  [[nodiscard]] MemberPlan member_plan(std::vector<std::uint16_t> slots, bool has_defaults);
  void watch(std::uint32_t node);
  void fuse_clocks();
  void move_by_hand(const Fault& fault);
  void move_slots(std::uint32_t from, std::uint16_t first, std::uint32_t count);
  void move_granted(std::uint32_t node, std::uint32_t key);
  void freeze_next_owner(std::uint32_t giver);
  void cross(std::uint32_t node, Nanoseconds until_ns);
  void start_again(std::uint32_t node);
  void copy(const Fault& fault);
  template <typename Each>
  void each_member(const Fault& fault, Each&& each);

  Events& events_;
  Random random_;
  Random returns_;
  std::vector<Place> places_;
  const std::vector<std::uint16_t> slots_;
  Network& to_clients_;
  double grants_moved_ = 0;  // their share
  SimStore store_;
  Network peers_;
  Network gossip_;
  Ownership ownership_;
  std::vector<std::unique_ptr<SimGossip>> clocks_;
  std::vector<std::unique_ptr<SimMember>> members_;
};

}  // namespace driftlock::sim
