// ClusterThread: runs this node's Member with etcd, the other nodes and the clock, and tells the
// lcores what to serve. It is the only one that sets the engines' duties, their serve_until and, in
// a cluster, their lease horizon. Its public methods are for any control thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "hw/peer_socket.hpp"
#include "src/cluster/client_reach.hpp"
#include "src/cluster/hand_over.hpp"
#include "src/cluster/member.hpp"
#include "src/cluster/peer_channel.hpp"
#include "src/cluster/roster_sender.hpp"
#include "src/cluster/standby.hpp"
#include "src/cluster/wait_list.hpp"
#include "src/node/doorbell.hpp"
#include "src/node/etcd_coordinator.hpp"
#include "src/node/gossip_thread.hpp"
#include "src/node/keys.hpp"
#include "src/node/lcore.hpp"
#include "src/node/options.hpp"

namespace driftlock {

struct ClusterReport {
  struct NodeLine {
    cluster::NodeRecord record;
    std::uint32_t slots = 0;
    bool alive = false;
    bool answers = true;  // this node's datagrams
  };
  cluster::NodeId self = 0;
  bool serving = false;
  Nanoseconds serve_until_ns = kLongAgo;
  Nanoseconds horizon_ns = kLongAgo;
  Nanoseconds confirmed_at_ns = kLongAgo;
  std::string etcd;
  EtcdSpace etcd_space;
  std::string etcd_warning;
  Nanoseconds put_back_at_ns = kLongAgo;    // when etcd was last found to have forgotten
  std::array<std::uint64_t, 4> arrivals{};  // datagrams from other nodes, by cluster::Arrival
  std::string trouble;
  bool has_ended = false;    // for good: another machine has this node's id
  bool has_yielded = false;  // its slots, because clients do not reach it
  std::vector<NodeLine> nodes;
  cluster::SlotMap map;
  cluster::Member::Counters counters;
  std::size_t standbys = 0;  // nodes with a good copy of this one's roster
  std::size_t busy_sessions = 0;
  std::uint64_t windows = 0;  // times that an lcore has gone by another's
};

class ClusterThread {
 public:
  struct Parts {
    const Options& options;
    std::string name;
    std::uint32_t incarnation = 0;  // above every epoch that this node has seen
    cluster::Identity identity;
    std::uint64_t map_version = 0;  // the newest map of the cluster's that it has seen
    Nanoseconds leases_before_end_tai_ns = kLongAgo;
    std::uint32_t unknown_epoch = 0;  // see cluster::Incarnation
    Nanoseconds unknown_leases_ns = 0;
    std::vector<ClusterKeys> keys;  // not empty
    const Lcores& lcores;
    std::function<ClockReading()> now;
    // The highest epoch that is known, and the map's version.
    std::function<void(std::uint32_t, std::uint64_t)> epoch_seen;
    GossipThread* gossip = nullptr;  // null: nobody judges this node's clock
  };

  [[nodiscard]] static Result<std::unique_ptr<ClusterThread>> open(const Parts& parts);
  ~ClusterThread();
  ClusterThread(const ClusterThread&) = delete;
  ClusterThread& operator=(const ClusterThread&) = delete;

  void start();
  // Gives the slots away first, for cluster.drain_ms at most, and writes that the node is gone.
  void stop();

  // The horizon that is on the disk; no lease is promised past it either.
  void set_disk_horizon(Nanoseconds horizon_tai_ns) {
    disk_horizon_ns_.store(horizon_tai_ns, std::memory_order_relaxed);
  }
  [[nodiscard]] ClusterReport report() const;
  // Empty, or why this node has ended its service for good.
  [[nodiscard]] std::string why_ended() const;
  void drain(bool draining);
  void remove(cluster::NodeId node);
  void share_waits(const cluster::WaitList& own);
  [[nodiscard]] cluster::WaitList waits() const;  // of all nodes
  // False where there is no such node.
  [[nodiscard]] bool move(std::uint16_t first_slot, std::uint16_t last_slot, cluster::NodeId to);

 private:
  ClusterThread(const Parts& parts, std::unique_ptr<PeerSocket> peers, EtcdOptions etcd);

  void run();
  void turn();
  void take_commands();
  void listen();
  void take(std::span<std::uint8_t> datagram, const Endpoint& from);
  void suspect_key(const Endpoint& from, const ClockReading& now);
  void speak(const ClockReading& now);
  void send(cluster::NodeId to, std::vector<std::uint8_t> datagram);
  void give_holders(const ClockReading& now);
  void hand_over(const ClockReading& now);
  void apply(const ClockReading& now);
  void stand_by(const ClockReading& now);
  void tell_lcores();
  void set_serve_until(Nanoseconds until_tai_ns) const;
  [[nodiscard]] Lcore& lcore_of(std::uint16_t shard) const {
    return *parts_.lcores[member_.self().lcore_of(shard)];
  }
  void ask_all(EngineTask& task) const;
  [[nodiscard]] bool asking() const;
  void ask_clients();
  [[nodiscard]] bool sweeping() const;
  void sweep();
  void watch_clients(const ClockReading& now);
  void watch_clocks();
  void pass_reports_on(Nanoseconds now_ns);
  void publish(const ClockReading& now);
  void wake() const;

  const Parts parts_;
  const std::unique_ptr<PeerSocket> peers_;
  EtcdCoordinator etcd_;
  cluster::Member member_;
  cluster::PeerChannel channel_;
  cluster::ClientReach reach_;
  cluster::HolderSender sender_;
  cluster::HolderReceiver receiver_;
  cluster::RosterSender roster_;
  cluster::Standby standby_;
  std::uint64_t windows_ = 0;
  const int waker_;                   // eventfd
  std::vector<std::uint32_t> swept_;  // by lcore: locks looked at since it was told
  std::vector<std::uint32_t> asked_;  // by lcore: sessions told of the new map
  std::uint64_t told_map_ = 0;
  std::uint64_t published_map_ = 0;
  std::uint64_t told_move_ = 0;
  std::size_t told_nodes_ = 0;
  bool told_end_ = false;
  PeerList told_gossip_;
  std::uint64_t reports_ = 0;
  Nanoseconds reported_at_ns_ = 0;  // TAI
  Nanoseconds suspected_at_ns_ = kLongAgo;
  std::array<std::uint64_t, 4> arrivals_{};
  std::string etcd_warning_;

  std::atomic<Nanoseconds> disk_horizon_ns_{kLongAgo};
  std::atomic<bool> stopping_{false};
  mutable std::mutex mutex_;  // guards what follows
  ClusterReport report_;
  cluster::WaitList own_waits_;
  cluster::PeerWaits peer_waits_;
  std::vector<std::function<void()>> commands_;
  std::optional<Doorbell> doorbell_;  // for the lcores' rosters
  std::thread thread_;
};

}  // namespace driftlock
