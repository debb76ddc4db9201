// NodeView: what the control threads (metrics, admin) may look at of a running node. All of it
// outlives them. A feature's handlers get only their part of it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "src/answers/status.hpp"
#include "src/node/config/options.hpp"
#include "src/node/findings/refused_clients.hpp"
#include "src/node/history/hold_history.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/log/audit_log.hpp"
#include "src/node/settings/agreement.hpp"
#include "src/node/settings/cluster_keyring.hpp"
#include "src/node/settings/node_settings.hpp"
#include "src/node/settings/settings_spread.hpp"
#include "src/node/state/client_names.hpp"
#include "src/node/threads/clock_thread.hpp"
#include "src/node/threads/cluster_thread.hpp"
#include "src/node/threads/gossip_thread.hpp"
#include "src/node/threads/predictor_thread.hpp"
#include "src/node/threads/rehearsal_source.hpp"

namespace driftlock {

// For asking the lcores and the other nodes.
struct PeerView {
  const Options& options;
  std::string name;
  const Lcores& lcores;
  const ClockThread& clock;
  ClusterThread& cluster;

  [[nodiscard]] std::uint16_t node_id() const { return node_id_of(options); }
  // Answers name nodes only if the service can have several.
  [[nodiscard]] bool is_alone() const { return node_id() == 0; }
};

// For answers about locks, their history and their clients.
struct HoldsView : PeerView {
  const ClientNames& names;
  HoldHistory& history;
  const PredictorThread& predictor;
};

// For keys and rules.
struct SettingsView : PeerView {
  NodeSettings& settings;
  Agreement& agreement;
  SettingsSpread& spread;
  ClusterKeyring& cluster_keyring;
  AuditLog& audit;
};

struct NodeView {
  const Options& options;
  std::string name;
  std::uint32_t epoch = 0;
  Nanoseconds started_unix_ns = 0;
  const Lcores& lcores;
  const ClockThread& clock;
  PredictorThread& predictor;  // its mode can be set
  AuditLog& audit;
  PortWatch& port;
  HoldHistory& history;
  const ClientNames& names;
  const RefusedClients& refused;
  Agreement& agreement;
  NodeSettings& settings;
  SettingsSpread& spread;           // only in a cluster
  ClusterKeyring& cluster_keyring;  // likewise
  std::function<Status()> reload_keys;
  std::function<std::vector<std::string>()> edited_options;  // changes that need a restart
  std::function<std::string()> disk_trouble;  // why the node can record nothing; empty: it can
  std::function<std::uint64_t()> tokens_end;  // above all tokens that the node knows of
  std::function<admin::Page(const admin::PageQuestion&)> page;  // see WebServer::answer_operator()
  std::string why_past_unknown;          // empty: the state directory was believed
  RehearsalSource* rehearsal = nullptr;  // null: the clock is a real one
  const GossipThread* gossip = nullptr;  // null: no gossip
  ClusterThread& cluster;

  [[nodiscard]] PeerView for_peers() const { return {options, name, lcores, clock, cluster}; }
  [[nodiscard]] HoldsView for_holds() const { return {for_peers(), names, history, predictor}; }
  [[nodiscard]] SettingsView for_settings() const {
    return {for_peers(), settings, agreement, spread, cluster_keyring, audit};
  }
  [[nodiscard]] std::uint16_t node_id() const { return node_id_of(options); }
  [[nodiscard]] bool is_alone() const { return node_id() == 0; }
  [[nodiscard]] bool learns_locks() const { return lcores.front()->speculator != nullptr; }
};

[[nodiscard]] const char* version();
// CLOCK_REALTIME, for people and Prometheus.
[[nodiscard]] Nanoseconds unix_now_ns();

}  // namespace driftlock
