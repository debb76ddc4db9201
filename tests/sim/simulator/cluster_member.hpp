// SimMember: the daemon's cluster thread at one simulated node. It runs the product's ClusterNode,
// and is its host: coordinator, network, clock and disk. It stops if its node is stopped, and may
// stand still between any two steps. One thread.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "src/cluster/cluster_node.hpp"
#include "tests/sim/simulator/cluster_clocks.hpp"
#include "tests/sim/simulator/cluster_ownership.hpp"
#include "tests/sim/simulator/cluster_store.hpp"
#include "tests/sim/simulator/network.hpp"
#include "tests/sim/simulator/node.hpp"

namespace driftlock::sim {

struct MemberPlan {
  std::uint32_t index = 0;
  cluster::ClusterNodeOptions options;
  std::vector<std::uint16_t> slots;  // of the run's locks, by their numbers
};

class SimMember final : private cluster::ClusterHost {
 public:
  SimMember(Events& events, SimNode& node, Monitor& monitor, SimStore& store, Network& peers,
            SimGossip& clocks, const MemberPlan& plan, Random random);

  // The node has started, or is gone.
  void started();
  void crashed();
  // The returned function puts the present files back, while the node is down.
  [[nodiscard]] std::function<void()> snapshot() {
    return [this, disk = std::tuple(voters_, service_)] { std::tie(voters_, service_) = disk; };
  }
  // Called if the daemon has ended by itself and is to be started again.
  void on_end(std::function<void()> ended) { ended_ = std::move(ended); }
  // Its id by its configuration, from the next start on.
  void configure(cluster::NodeId id) { id_ = id; }
  [[nodiscard]] cluster::NodeId id() const { return id_; }
  // How often its thread stands still between two steps.
  void stall(double chance) { stalls_ = chance; }
  void be_busy(double chance) { busy_ = chance; }  // the same, by another fault
  // Chance alone seldom stops it just before its lease ends.
  void stall_at_lease_end(bool stalls) { stalls_at_lease_end_ = stalls; }
  void receive(Packet packet);
  // The lcore has had a turn: the thread is woken if its roster has news.
  void lcore_turned();
  void answered(std::uint64_t life, cluster::CoordinatorAnswer answer);

  // What an operator asks for.
  void drain(bool draining);
  void move(std::uint16_t first, std::uint32_t count, cluster::NodeId to);
  void stop();  // an orderly end; over when it is down

  [[nodiscard]] const cluster::Member* member() const {
    return cluster_node_ ? &cluster_node_->member() : nullptr;
  }
  // Requests and hand-overs are numbered by one counter.
  [[nodiscard]] std::uint64_t last_request() const { return last_request_; }
  [[nodiscard]] NodeView view(bool with_clock = true) const;
  [[nodiscard]] std::string describe() const;

 private:
  [[nodiscard]] ClockReading now() const override;
  [[nodiscard]] Nanoseconds uptime() const override {
    return static_cast<Nanoseconds>(node_.time().ticks());
  }
  void send(const Endpoint& to, std::vector<std::uint8_t> datagram) override;
  void ask_coordinator(const cluster::CoordinatorRequest& request) override;
  void log(const cluster::Note& note) override { trace(note.text); }
  [[nodiscard]] Nanoseconds disk_horizon() const override { return node_.disk_horizon(); }
  void remember(const cluster::Remembered& past, Nanoseconds horizon_of_peers_ns) override;
  [[nodiscard]] ClockVerdict judge_clock(bool owns_slots) override;
  void gossip_with(const PeerList& peers) override { clocks_.set_peers(peers); }

  void command(std::function<void()> order);
  void plan_turn(Nanoseconds when_ns);
  void turn();
  void hear();
  void listen(Packet packet);
  void step();
  void follow_duties();
  void end_turn();
  [[nodiscard]] bool stand_still(std::function<void()> then);
  void block(Nanoseconds span_ns, std::function<void()> then);
  void run_on_lcore(EngineTask& task);
  void trace(const std::string& line) const;

  Events& events_;
  SimNode& node_;
  Monitor& monitor_;
  SimStore& store_;
  Network& peers_;
  SimGossip& clocks_;
  MemberPlan plan_;
  Random random_;
  std::function<void()> ended_ = [] {};
  cluster::NodeId id_;
  double stalls_ = 0;
  double busy_ = 0;
  bool stalls_at_lease_end_ = false;
  ClockReading turn_began_;
  Random identities_;
  // On disk.
  cluster::Voters voters_;
  std::uint64_t service_ = 0;

  std::optional<cluster::ClusterNode> cluster_node_;
  NodeThread thread_;
  bool blocked_ = false;
  Nanoseconds next_turn_ns_ = kNever;
  std::vector<std::function<void()>> commands_;
  std::deque<cluster::CoordinatorAnswer> answers_;
  std::deque<Packet> packets_;
  std::unique_ptr<Duties> duties_;
  const Duties* seen_duties_ = nullptr;
  std::vector<std::uint32_t> seen_epochs_;  // of the run's locks, under those duties
  std::uint64_t news_seen_ = 0;
  std::uint64_t last_request_ = 0;
  std::vector<bool> taken_;  // by a packet's number, in any incarnation
};

}  // namespace driftlock::sim
