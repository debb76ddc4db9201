// ClusterThread: runs this node's ClusterNode with etcd, a socket to the other nodes, the clock and
// the lcores. It decides nothing. Its public methods are for any control thread.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "hw/net/gossip_socket.hpp"
#include "src/base/instants.hpp"
#include "src/cluster/cluster_node.hpp"
#include "src/cluster/records/wait_list.hpp"
#include "src/node/config/options.hpp"
#include "src/node/etcd/etcd_coordinator.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/state/keys.hpp"
#include "src/node/threads/gossip_thread.hpp"
#include "src/node/threads/peer_desk.hpp"

namespace driftlock {

struct ClusterReport {
  struct NodeLine {
    cluster::NodeRecord record;
    std::uint32_t slots = 0;
    bool alive = false;
    bool answers = true;               // the peer answers this node's datagrams
    Nanoseconds heard_at_ns = kNever;  // the peer's last datagram, by the clock's `latest`
    bool is_unbound = false;  // the peer was heard, but one of the two lacks the other's record
    bool is_watched = true;   // by this node; see src/cluster/member/watchers.hpp
  };
  cluster::NodeId self = 0;
  bool serving = false;
  Nanoseconds serve_until_ns = kLongAgo;
  std::string etcd;
  EtcdSpace etcd_space;
  std::string etcd_warning;
  EtcdMembers etcd_members;
  Nanoseconds put_back_at_ns = kLongAgo;    // when a restore of etcd was last detected
  std::array<std::uint64_t, 4> arrivals{};  // datagrams from other nodes, by cluster::Arrival
  std::string trouble;
  bool has_ended = false;    // for good: another machine has this node's id
  bool has_yielded = false;  // its slots, because clients do not reach it
  bool is_drained = false;   // by an operator
  bool disk_is_behind = false;
  bool brings_kept = false;  // it has kept locks that etcd lacks
  bool lacks_room_for_kept = false;
  Nanoseconds etcd_round_trip_ns = 0;
  std::vector<NodeLine> nodes;  // this one first
  cluster::Voters voters;
  std::set<cluster::NodeId> answering;   // voters that have just answered, while this node waits
  std::uint64_t service = 0;             // see cluster::ServiceIdentity
  bool trusts_etcd = false;              // likewise
  std::vector<cluster::NodeId> awaited;  // see TakeOver::awaited()
  cluster::SlotMap map;
  cluster::Member::Counters counters;
  std::size_t standbys = 0;  // nodes with a good copy of this one's roster
  std::size_t busy_sessions = 0;
  std::uint64_t windows = 0;  // reclaim windows opened from another node's roster
};

[[nodiscard]] cluster::StoreKeys store_keys(const Options& options);
// The node's record, with only the fields that clients need.
[[nodiscard]] cluster::NodeRecord client_record(const Options& options, std::uint32_t incarnation);
// The address for traffic between nodes; IPv4 if the port has both families.
[[nodiscard]] SocketAddress peer_address(const Options& options);

class ClusterThread final : private cluster::ClusterHost {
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
  ~ClusterThread() override;
  ClusterThread(const ClusterThread&) = delete;
  ClusterThread& operator=(const ClusterThread&) = delete;

  void start();
  // Gives the slots away first, for cluster.drain_ms at most, and writes that the node is gone.
  void stop();

  // Only after stop().
  [[nodiscard]] const cluster::ClusterNode& stopped_node() const { return node_; }

  // The horizon that other nodes need on this disk, to go on without etcd.
  [[nodiscard]] Nanoseconds horizon_of_peers() const {
    return horizon_of_peers_ns_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] ClusterReport report() const;
  // Why this node has stopped serving permanently; empty if it still serves.
  [[nodiscard]] std::string why_ended() const;
  [[nodiscard]] PeerDesk& desk() { return desk_; }
  void drain(bool draining);
  void stay_out(std::optional<cluster::Note> why);  // see Member::stay_out()
  void hold_back(bool is_held_back);                // see ClusterNode::hold_back()
  void remove(cluster::NodeId node);
  void set_keys(std::vector<SecretKey> between_nodes);
  // For a request that is not the ClusterNode's. After stop() no answer comes.
  [[nodiscard]] std::future<cluster::CoordinatorAnswer> ask_etcd(
      cluster::CoordinatorRequest request);
  void share_waits(const cluster::WaitList& own);
  [[nodiscard]] cluster::WaitList waits() const;  // of all nodes
  // False if there is no such node.
  [[nodiscard]] bool move(std::uint16_t first_slot, std::uint16_t last_slot, cluster::NodeId to);

 private:
  ClusterThread(const Parts& parts, EtcdOptions etcd);

  [[nodiscard]] ClockReading now() const override { return parts_.now(); }
  [[nodiscard]] Nanoseconds uptime() const override;
  void send(const Endpoint& to, std::vector<std::uint8_t> datagram) override;
  void ask_coordinator(const cluster::CoordinatorRequest& request) override {
    etcd_.begin(request);
  }
  [[nodiscard]] cluster::StoreRoom store_room() const override { return etcd_.space().room(); }
  void log(const cluster::Note& note) override { unlogged_.push_back(note); }
  [[nodiscard]] Nanoseconds disk_horizon() const override { return parts_.disk_horizon().ns; }
  void remember(const cluster::Remembered& past, Nanoseconds horizon_of_peers_ns) override {
    horizon_of_peers_ns_.store(horizon_of_peers_ns, std::memory_order_relaxed);
    parts_.remember(past);
  }
  [[nodiscard]] ClockVerdict judge_clock(bool owns_slots) override;
  void gossip_with(const PeerList& peers) override;

  void run();
  void take_commands();
  void take_answers();
  void listen();
  void take_inquiry(const cluster::InquiryPart& part, bool is_bound, const Endpoint& from);
  void suspect_key(const Endpoint& from);
  void publish();
  void write_log();
  void sleep(std::uint64_t news_seen);
  [[nodiscard]] std::uint64_t news() const;
  void wake() const { parts_.bell.ring(); }
  void post(std::function<void()> command);

  const Parts parts_;
  EtcdCoordinator etcd_;
  cluster::ClusterNode node_;
  PeerDesk desk_{parts_.identity.start, [this] { wake(); }};
  std::pair<std::uint64_t, Nanoseconds> published_map_;  // its changes, and the clock's steps
  std::map<cluster::NodeId, std::uint32_t> slots_;       // of each node in that map
  // The addresses of unbound nodes that have asked: a record would have a former one.
  std::map<cluster::NodeId, std::optional<Endpoint>> unbound_at_;
  Nanoseconds suspected_at_ns_ = kLongAgo;
  std::array<std::uint64_t, 4> arrivals_{};
  std::string etcd_warning_;
  std::vector<cluster::Note> unlogged_;
  std::uint64_t last_errand_ = UINT64_MAX;  // falls, while the ClusterNode's ids rise
  std::map<std::uint64_t, std::promise<cluster::CoordinatorAnswer>> errands_;  // of ask_etcd()

  std::atomic<Nanoseconds> horizon_of_peers_ns_{kLongAgo};
  mutable std::mutex mutex_;  // guards what follows
  ClusterReport report_;
  cluster::WaitList own_waits_;
  cluster::PeerWaits peer_waits_;
  std::vector<std::function<void()>> commands_;
  std::thread thread_;
};

}  // namespace driftlock
