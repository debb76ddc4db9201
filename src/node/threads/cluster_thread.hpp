// ClusterThread: runs this node's ClusterNode, takes orders for it, and reports what it knows. It
// decides nothing. Its public methods are for any control thread.
//
// A subclass adds the I/O of the node's store: EtcdClusterThread in a cluster, and
// LocalClusterThread at a single node. The subclass's destructor must call stop().
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "hw/os/socket_address.hpp"
#include "src/cluster/cluster_node.hpp"
#include "src/cluster/records/wait_list.hpp"
#include "src/node/config/options.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/threads/cluster_report.hpp"
#include "src/node/threads/peer_desk.hpp"

namespace driftlock {

// The width of the widest bound under which a node extends leases.
[[nodiscard]] Duration widest_bound(const Options& options);
// The id by which operators know the node: 0 for a single node.
[[nodiscard]] cluster::NodeId node_id_of(const Options& options);
[[nodiscard]] cluster::StoreKeys store_keys(const Options& options);
// The node's record, with only the fields that clients need.
[[nodiscard]] cluster::NodeRecord client_record(const Options& options, std::uint32_t incarnation);
// The address for traffic between nodes; IPv4 if the port has both families.
[[nodiscard]] SocketAddress peer_address(const Options& options);

class ClusterThread {
 public:
  virtual ~ClusterThread() = default;
  ClusterThread(const ClusterThread&) = delete;
  ClusterThread& operator=(const ClusterThread&) = delete;

  // Both are for the main thread, while the lcores run.
  virtual void start();
  void stop();

  // Only after stop().
  [[nodiscard]] const cluster::ClusterNode& stopped_node() { return node(); }

  // The horizon that other nodes need on this disk, to go on without etcd.
  [[nodiscard]] virtual Nanoseconds horizon_of_peers() const { return kLongAgo; }
  [[nodiscard]] ClusterReport report() const;
  // Why this node has stopped serving permanently; empty if it still serves.
  [[nodiscard]] std::string why_ended() const;
  [[nodiscard]] PeerDesk& desk() { return desk_; }
  void drain(bool draining);
  void stay_out(std::optional<cluster::Note> why);  // see Member::stay_out()
  void hold_back(bool is_held_back);                // see ClusterNode::hold_back()
  void remove(cluster::NodeId id);
  void set_keys(std::vector<SecretKey> between_nodes);
  // For a request that is not the ClusterNode's. After stop() no answer comes.
  [[nodiscard]] virtual std::future<cluster::CoordinatorAnswer> ask_etcd(
      const cluster::CoordinatorRequest& request);
  // Whether the store may still have a kept lock of that slot and namespace that the lcores had
  // released before this call. After stop() no answer comes.
  [[nodiscard]] std::future<bool> lacks_release(std::uint16_t namespace_id, std::uint16_t slot);
  void share_waits(const cluster::WaitList& own);
  [[nodiscard]] cluster::WaitList waits() const;  // that the nodes have shared
  // See cluster::OwnQuiet.
  void state_quiet(cluster::Copied kind, UpInstant until) {
    quiet_until_[std::to_underlying(kind)] = until;
  }
  // False if there is no such node.
  [[nodiscard]] bool move(std::uint16_t first_slot, std::uint16_t last_slot, cluster::NodeId to);

 protected:
  // `bell`: ShardParts::news. `seed`: random.
  ClusterThread(const Bell& bell, std::function<ClockReading()> now, std::uint64_t seed)
      : bell_(bell), now_(std::move(now)), desk_(seed, [&bell] { bell.ring(); }) {}

  void post(std::function<void()> command);
  void publish();
  void take_waits(std::span<const std::uint8_t> datagram);
  [[nodiscard]] cluster::QuietKinds quiet_at(UpInstant now) const;

 private:
  // The thread calls these.
  [[nodiscard]] virtual cluster::ClusterNode& node() = 0;
  virtual void turn() = 0;
  // Adds what only the store's I/O knows.
  virtual void complete(ClusterReport& report) const = 0;
  // Sleeps until the next turn is due, or the bell rings. Returns false if the node has stopped.
  [[nodiscard]] virtual bool rest() = 0;
  virtual void begin_stop() = 0;

  void take_commands();

  const Bell& bell_;
  const std::function<ClockReading()> now_;
  PeerDesk desk_;
  std::array<std::atomic<UpInstant>, cluster::kCopiedKinds> quiet_until_{};
  std::pair<std::uint64_t, Nanoseconds> published_map_;  // its changes, and the clock's steps
  std::map<cluster::NodeId, std::uint32_t> slots_;       // of each node in that map

  mutable std::mutex mutex_;  // guards what follows
  ClusterReport report_;
  cluster::WaitList own_waits_;
  cluster::PeerWaits peer_waits_;
  std::vector<std::function<void()>> commands_;
  std::thread thread_;
};

}  // namespace driftlock
