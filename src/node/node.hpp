// Node: a running driftlockd: its parts in the order in which they start, and end in reverse.
// Owned by the main thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "hw/os/table_memory.hpp"
#include "src/cluster/kept/kept_file.hpp"
#include "src/node/admin/admin.hpp"
#include "src/node/config/options.hpp"
#include "src/node/findings/run_exchange.hpp"
#include "src/node/findings/wait_watch.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/state/former_peers.hpp"
#include "src/node/state/left_holds.hpp"
#include "src/node/state/life.hpp"
#include "src/node/state/roster_file.hpp"
#include "src/node/threads/clock_thread.hpp"
#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/gossip_thread.hpp"
#include "src/node/threads/horizon_thread.hpp"
#include "src/node/threads/predictor_thread.hpp"
#include "src/node/web/web_server.hpp"

namespace driftlock {

class PortSteering;

class Node {
 public:
  // The node is serving when this returns. An Error names the option at fault, and leaves nothing
  // behind. `edited`: lists the options that have since changed in the file, to report on a reload.
  using Edited = std::function<std::vector<std::string>()>;
  [[nodiscard]] static Result<std::unique_ptr<Node>> start(const Options& options,
                                                           Edited edited = nullptr);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Reloads the clients' keys. If they are invalid, the node keeps the old ones and reports it. Any
  // control thread.
  [[nodiscard]] Status reload_keys();

  // For scripts: "address=... metrics=... admin=...".
  [[nodiscard]] std::string ready_line() const;
  // Whether the loop of every lcore has turned since this was asked last, for a watchdog.
  [[nodiscard]] bool has_turned();
  // Call once a second. An Error means that the port has changed and the node must restart.
  [[nodiscard]] Status watch_port();
  // An Error if a client has shown that the state directory is out of date; the node must restart.
  [[nodiscard]] Status check_past();
  // Once a second: warns if a client's lease could outlast the wait after a loss of state.
  void warn_of_long_leases();
  // Once a second: updates the state directory with what the node has learned of its cluster.
  void record_peers();
  // Once a second.
  void note_refused_clients() { refused_.collect(lcores_, names_, *audit_); }
  // Takes in the holders that the previous incarnation has left. Call it once a second: it needs
  // the clock.
  void inherit_holds();
  [[nodiscard]] bool waits_for_unknown_past() const;
  // False when an lcore's epoch has few fencing tokens left: the next start begins another.
  [[nodiscard]] bool has_tokens() const;
  // Why this node has stopped serving permanently; empty if it still serves.
  [[nodiscard]] std::string why_ended() const;

 private:
  Node(const Options& options, Edited edited);
  [[nodiscard]] std::vector<std::string> edited_options() const;
  [[nodiscard]] static cluster::StartOptions start_options(const Options& options);
  [[nodiscard]] Status open_parts();
  [[nodiscard]] Status install_tenants(const Tenants& before, const Tenants& next);
  void install_cluster_keys(const std::vector<ClusterKeys>& keys,
                            const std::vector<ClusterKeys>& for_tickets);
  [[nodiscard]] Status open_clock();
  [[nodiscard]] Status make_lcores();
  [[nodiscard]] EngineOptions engine_options() const;
  [[nodiscard]] Status open_cluster();
  void open_single();
  [[nodiscard]] Status open_with_peers();
  void start_records();
  void start_exchanges();
  [[nodiscard]] Status open_history();
  [[nodiscard]] Status open_shards();
  [[nodiscard]] Status open_gossip();
  [[nodiscard]] Status open_probe();
  [[nodiscard]] Status open_doors();
  void tell_of_leases_before() const;
  void record_end() const;
  [[nodiscard]] Status read_kept();
  void forget_kept();
  void leave_kept() const;
  void read_left_holds();
  void leave_holds(const LeaseHorizon& last, const ClockReading& now) const;
  [[nodiscard]] NodeView view();

  const Options options_;
  const bool has_peers_ = node_id_of(options_) != 0;
  const Edited edited_;
  const std::string name_;
  const Nanoseconds started_unix_ns_;
  std::unique_ptr<Life> life_;
  FormerPeers former_peers_{options_};
  RehearsalSource* rehearsal_ = nullptr;  // owned by the clock thread
  std::unique_ptr<ClockThread> clock_;
  TableMemory memory_;
  std::unique_ptr<AuditLog> audit_;
  Bell news_;
  std::vector<FormerRoster> former_rosters_;  // until the cluster thread has them
  std::vector<std::unique_ptr<RosterFile>> roster_files_;
  Lcores lcores_;
  std::unique_ptr<PortWatch> port_;
  std::unique_ptr<PortSteering> steering_;  // null: the port is not AF_XDP, or the probe does it
  std::unique_ptr<HorizonThread> horizon_;
  cluster::KeptContent kept_before_;       // until the store has it
  std::vector<std::string> kept_at_stop_;  // likewise; see left_kept.hpp
  std::vector<ClusterKeys> cluster_keys_;  // at the start; none: the node is alone
  std::uint64_t start_ = 0;                // random: names this incarnation
  std::shared_ptr<GossipSocket> peer_socket_;
  std::unique_ptr<GossipThread> gossip_;
  std::unique_ptr<ClusterThread> cluster_;
  ClientNames names_;
  RefusedClients refused_;
  NodeSettings settings_{options_, std::bind_front(&Node::install_tenants, this)};
  ClusterKeyring cluster_keyring_{options_, std::bind_front(&Node::install_cluster_keys, this)};
  Agreement agreement_{options_, settings_};
  SettingsSpread spread_{has_peers_};
  std::unique_ptr<HoldHistory> history_;
  std::unique_ptr<PredictorThread> predictor_;
  std::unique_ptr<WebServer> web_;
  std::jthread events_;
  std::optional<CopyLoop> copies_;
  std::vector<std::unique_ptr<Admin>> admins_;
  std::vector<std::uint64_t> turns_;  // of the lcores, when last asked
  LeftHolds left_holds_;              // that are not taken in yet
  Nanoseconds warned_of_lease_ns_ = 0;
  bool serving_ = false;
};

}  // namespace driftlock
