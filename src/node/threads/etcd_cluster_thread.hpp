// EtcdClusterThread: the ClusterThread of a node with peers. It adds etcd, the socket to the other
// nodes, and gossip. stop() gives the slots away first, for cluster.drain_ms at most, and writes
// that the node is gone.
#pragma once

#include <memory>

#include "hw/net/gossip_socket.hpp"
#include "src/base/instants.hpp"
#include "src/node/etcd/etcd_coordinator.hpp"
#include "src/node/state/kept_seal.hpp"
#include "src/node/state/keys.hpp"
#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/gossip_thread.hpp"

namespace driftlock {

class EtcdClusterThread final : public ClusterThread, private cluster::ClusterHost {
 public:
  struct Parts {
    const Options& options;
    std::string name;
    std::uint32_t incarnation = 0;  // above every epoch that this node has seen
    cluster::Identity identity;
    std::uint64_t map_version = 0;  // the newest map of the cluster's that it has seen
    Nanoseconds leases_before_end_tai_ns = kLongAgo;
    std::uint64_t tokens_end = 0;  // see cluster::Incarnation
    Nanoseconds unknown_leases_ns = 0;
    cluster::Voters voters;
    std::uint64_t service = 0;
    cluster::RecentSteps steps;
    Nanoseconds horizon_written_ns = 0;
    bool may_be_outdated = false;
    std::vector<ClusterKeys> keys;        // not empty
    std::vector<std::string> kept_alone;  // see cluster::ClusterNodeOptions
    std::vector<std::string> kept_at_stop;
    const Lcores& lcores;
    std::function<ClockReading()> now;
    std::function<SteadyInstant()> disk_horizon;
    std::function<void(const cluster::Remembered&)> remember;
    GossipThread& gossip;
    GossipSocket& socket;  // at peer_address()
    const Bell& bell;      // ShardParts::news
  };

  [[nodiscard]] static Result<std::unique_ptr<ClusterThread>> open(const Parts& parts);
  ~EtcdClusterThread() override { stop(); }

  [[nodiscard]] Nanoseconds horizon_of_peers() const override {
    return horizon_of_peers_ns_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] std::future<cluster::CoordinatorAnswer> ask_etcd(
      const cluster::CoordinatorRequest& request) override;

 private:
  EtcdClusterThread(const Parts& parts, EtcdOptions etcd);

  [[nodiscard]] cluster::ClusterNode& node() override { return node_; }
  void turn() override;
  void complete(ClusterReport& report) const override;
  [[nodiscard]] bool rest() override;
  void begin_stop() override { node_.stop(); }

  [[nodiscard]] ClockReading now() const override { return parts_.now(); }
  [[nodiscard]] Nanoseconds uptime() const override;
  void send(const Endpoint& to, std::vector<std::uint8_t> datagram) override;
  void ask_coordinator(const cluster::CoordinatorRequest& request) override;
  [[nodiscard]] cluster::StoreRoom store_room() const override { return etcd_.space().room(); }
  void log(const cluster::Note& note) override { unlogged_.push_back(note); }
  [[nodiscard]] Nanoseconds disk_horizon() const override { return parts_.disk_horizon().ns; }
  void remember(const cluster::Remembered& past, Nanoseconds horizon_of_peers_ns) override {
    horizon_of_peers_ns_.store(horizon_of_peers_ns, std::memory_order_relaxed);
    parts_.remember(past);
  }
  [[nodiscard]] cluster::QuietKinds quiet_kinds() const override { return quiet_at({uptime()}); }
  [[nodiscard]] ClockVerdict judge_clock(bool owns_slots) override;
  void gossip_with(const PeerList& peers) override;

  void take_answers();
  void listen();
  void take_inquiry(const cluster::InquiryPart& part, bool is_bound, const Endpoint& from);
  void take_quiet(std::span<const std::uint8_t> datagram);
  void suspect_key(const Endpoint& from);
  [[nodiscard]] std::uint64_t news() const;

  const Parts parts_;
  EtcdCoordinator etcd_;
  const KeptSeal seal_;
  cluster::ClusterNode node_;
  std::uint64_t news_seen_ = 0;  // when the turn began
  // The addresses of unbound nodes that have asked: a record would have a former one.
  std::map<cluster::NodeId, std::optional<Endpoint>> unbound_at_;
  std::map<cluster::NodeId, cluster::PeerQuiet> quiet_;
  Nanoseconds suspected_at_ns_ = kLongAgo;
  std::array<std::uint64_t, 4> arrivals_{};
  std::string etcd_warning_;
  std::vector<cluster::Note> unlogged_;
  std::uint64_t last_errand_ = UINT64_MAX;  // falls, while the ClusterNode's ids rise
  std::map<std::uint64_t, std::promise<cluster::CoordinatorAnswer>> errands_;  // of ask_etcd()
  std::atomic<Nanoseconds> horizon_of_peers_ns_{kLongAgo};
};

}  // namespace driftlock
