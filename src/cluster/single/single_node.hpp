// SingleNode: a cluster of one, without I/O. It runs a ClusterNode over a LocalStore, and is its
// own standby: the rosters that the previous incarnation has left tell it whom to wait for. The
// daemon and the simulator both run this class.
//
// No map is stored. At its start the node fills the store as a predecessor would have left it, from
// the epoch and the lease horizon in the state directory, and then joins as any node does.
//
// Invariant: the engines' horizon is on the disk, or else it is the fallback horizon, which is at
// most kFallback ahead and recorded in memory that outlives the process.
#pragma once

#include <optional>
#include <vector>

#include "src/cluster/cluster_node.hpp"
#include "src/cluster/single/local_store.hpp"
#include "src/cluster/single/token_start.hpp"
#include "src/cluster/start/start.hpp"
#include "src/lock/failover/horizon_plan.hpp"

namespace driftlock::cluster {

// The machine around a SingleNode. No call blocks.
class SingleHost {
 public:
  virtual ~SingleHost() = default;
  [[nodiscard]] virtual ClockReading now() const = 0;
  [[nodiscard]] virtual Uptime uptime() const = 0;
  virtual void log(const Note& note) = 0;
  [[nodiscard]] virtual SteadyInstant disk_horizon() const = 0;
  // False if there is no memory for it.
  [[nodiscard]] virtual bool record_fallback(TaiInstant horizon, TaiInstant now) = 0;
  virtual void remember(const Remembered& /*past*/) {}
};

// The stored state that the node reads at its start.
struct SingleStart {
  NodeRecord record;  // its addresses and lcores, and its first epoch as `incarnation`
  EarlierLeases leases;
  KeptContent kept;
  std::vector<FormerRoster> rosters;  // by lcore; any that are not whole are left out with the rest
  TokenStart tokens{};
  bool may_be_outdated = false;  // see Incarnation
  // The epochs that this start has skipped only because the state directory may be outdated.
  std::uint32_t epochs_skipped = 0;
  Duration widest_bound{};  // the width beyond which the clock is LOST, and extends no lease

  // Rosters count only if the node knows its past.
  [[nodiscard]] static SingleStart after(const Start& decided, NodeRecord record, KeptContent kept,
                                         std::vector<FormerRoster> rosters, Duration widest_bound);
};

class SingleNode final : private ClusterHost {
 public:
  // An incarnation that may have lost the fallback horizon waits this long.
  static constexpr Duration kFallback{8 * kSecond};

  // Construct it before the lcores run: they serve nothing until it has joined.
  SingleNode(SingleStart start, std::vector<EngineAccess> lcores, SingleHost& host,
             const Slicing& slicing = {.kept_page = 0});

  // Returns what to write to the file of kept locks, if anything. written() tells the outcome.
  [[nodiscard]] std::optional<KeptWrite> turn();
  void written(bool is_on_disk);
  // The time until the next turn is due, unless an engine has changes of kept locks before.
  [[nodiscard]] Duration wait() const;
  [[nodiscard]] ClusterNode& node() { return node_; }
  [[nodiscard]] bool has_joined() const { return !start_.has_value(); }
  [[nodiscard]] SteadyInstant fallback() const { return fallback_; }

 private:
  [[nodiscard]] SteadyInstant horizon() const { return std::max(host_.disk_horizon(), fallback_); }
  [[nodiscard]] ClockReading now() const override { return host_.now(); }
  [[nodiscard]] Nanoseconds uptime() const override { return host_.uptime().up_ns; }
  void send(const Endpoint& /*to*/, std::vector<std::uint8_t> /*datagram*/) override {}
  void ask_coordinator(const CoordinatorRequest& request) override { store_.begin(request); }
  void log(const Note& note) override {
    if (note.trouble) host_.log(note);
  }
  [[nodiscard]] Nanoseconds disk_horizon() const override { return horizon().ns; }
  void remember(const Remembered& past, Nanoseconds /*horizon_of_peers_ns*/) override {
    host_.remember({past.epoch, 0, past.tokens_end, past.has_joined});
  }

  void fill_store(const ClockNow& now, const Uptime& uptime);
  [[nodiscard]] bool awaits_first_token(const ClockNow& now);
  void await_former_sessions(const ClockNow& now);
  void keep_horizon_ahead(const ClockNow& now);
  [[nodiscard]] bool take_answers();

  SingleHost& host_;
  const std::vector<EngineAccess> lcores_;
  std::optional<SingleStart> start_;  // until the node has joined
  bool is_filled_ = false;
  std::optional<SteadyInstant> first_token_at_;
  LocalStore store_;
  ClusterNode node_;
  SteadyInstant fallback_;
  UpInstant may_write_at_;
};

}  // namespace driftlock::cluster
