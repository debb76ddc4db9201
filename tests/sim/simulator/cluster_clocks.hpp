// SimGossip: what the daemon's gossip thread does, at one simulated node: it runs the ClockEnsemble
// with the other nodes and the node's clock, whose bound it widens. It looks at the widened bound
// with the eyes of who knows the true time. One thread.
#pragma once

#include <optional>
#include <vector>

#include "src/gossip/clock_ensemble.hpp"
#include "tests/sim/simulator/network.hpp"
#include "tests/sim/simulator/node_thread.hpp"

namespace driftlock::sim {

class SimGossip {
 public:
  struct Plan {
    std::uint32_t index = 0;
    SecretKey key;
    Nanoseconds interval_ns = 250 * kMillisecond;
    std::size_t liars_max = 0;  // nodes whose clocks may lie in this run
    std::uint64_t seed = 1;
  };
  SimGossip(Events& events, SimNode& node, Network& network, const Plan& plan);

  void started(std::uint32_t id);  // of the node, in the cluster
  void crashed();
  void receive(Packet packet);

  void set_peers(const PeerList& peers) { ensemble_->set_peers(peers); }
  void tell_owned(bool owns) { owns_ = owns; }
  [[nodiscard]] bool take_over_allowed() const { return ensemble_->may_take_ownership(); }
  [[nodiscard]] bool hand_over_wanted() const { return ensemble_->hands_over(); }
  [[nodiscard]] std::string describe() const;

 private:
  struct Arrival {
    Packet packet;
    std::uint64_t ticks = 0;
  };
  void plan_turn(Nanoseconds when_ns);
  void turn();
  [[nodiscard]] LocalNow now() const;
  [[nodiscard]] bool widen(ClockSnapshot& snapshot) const;

  Events& events_;
  SimNode& node_;
  Network& network_;
  const Plan plan_;
  NodeThread thread_;
  Gossip::Send send_;
  std::optional<ClockEnsemble> ensemble_;
  std::vector<Arrival> arrivals_;
  Nanoseconds next_turn_ns_ = kNever;
  bool owns_ = false;
  bool covered_ = false;  // the margin holds against as many liars as there may be
  std::uint32_t life_ = 0;
};

}  // namespace driftlock::sim
