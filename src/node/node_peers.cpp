// Node: opens the parts that join the service, and those that talk to other nodes.
#include <sys/random.h>

#include "hw/os/monotonic_time.hpp"
#include "src/node/history/grant_log.hpp"
#include "src/node/node.hpp"
#include "src/node/state/drain_mark.hpp"
#include "src/node/threads/etcd_cluster_thread.hpp"
#include "src/node/threads/local_cluster_thread.hpp"
#include "src/node/threads/repeat.hpp"

namespace driftlock {
namespace {

std::vector<SecretKey> gossip_keys_of(const std::vector<ClusterKeys>& all) {
  std::vector<SecretKey> keys(all.size());
  std::ranges::transform(all, keys.begin(), &ClusterKeys::gossip);
  return keys;
}

class TicketKeysChange final : public EngineTask {
 public:
  explicit TicketKeysChange(EngineOptions chosen) : chosen_(std::move(chosen)) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    engine.set_ticket_keys(chosen_.ticket_key, chosen_.former_ticket_keys);
    return true;
  }

 private:
  EngineOptions chosen_;
};

// Lets the cluster thread tell the peers if this node's records of one kind are quiet.
CopyJob watch_quiet(ClusterThread& cluster, cluster::Copied kind,
                    std::function<std::uint64_t()> version) {
  const auto look = [&cluster, kind, version = std::move(version),
                     quiet = cluster::OwnQuiet()]() mutable {
    const UpInstant now{boottime_ns()};
    cluster.state_quiet(kind, quiet.look(version(), now));
    return std::vector<PeerDesk::Errand>();
  };
  return {.interval = {}, .turn = look, .take = nullptr};
}

}  // namespace

// The lcores go first, because the node's record in etcd tells the others that the step is taken.
void Node::install_cluster_keys(const std::vector<ClusterKeys>& keys,
                                const std::vector<ClusterKeys>& for_tickets) {
  EngineOptions chosen;
  choose_ticket_keys(*life_, for_tickets, chosen);
  for (const auto& lcore : lcores_) {
    TicketKeysChange change(chosen);
    lcore->shard->ask(change);
  }
  cluster_->set_keys(keys_between_nodes(keys));
  gossip_->set_keys(gossip_keys_of(keys));
}

Status Node::open_gossip() {
  if (has_peers_) {
    Result<std::unique_ptr<GossipSocket>> socket = GossipSocket::open(peer_address(options_));
    if (!socket.ok())
      return Error{"cluster.peer_address, cluster.peer_port: " + socket.error().message};
    peer_socket_ = std::move(socket).value();
  } else if (options_.gossip.address.empty()) {
    return done();
  }
  GossipThread::Profiles profiles;
  for (const auto& lcore : lcores_) {
    if (lcore->profiles) profiles.push_back(lcore->profiles.get());
  }
  Result<std::unique_ptr<GossipThread>> gossip =
      GossipThread::open({.options = options_.gossip,
                          .epoch = life_->epoch(),
                          .own = clock_->own(),
                          .profiles = std::move(profiles),
                          .cluster_id = node_id_of(options_),
                          .cluster_keys = gossip_keys_of(cluster_keys_),
                          .cluster_socket = peer_socket_,
                          .encrypts = options_.cluster.encrypt});
  if (!gossip.ok()) return gossip.error();
  gossip_ = std::move(gossip).value();
  return done();
}

// Only the roster tells of long leases, so no client's wish raises the horizon of all slots.
void Node::open_single() {
  std::vector<Roster*> rosters;
  rosters.reserve(lcores_.size());
  for (const auto& lcore : lcores_) rosters.push_back(&lcore->engine->roster());
  const auto now = [this] { return clock_->now(); };
  horizon_ = std::make_unique<HorizonThread>(*life_, lcores_, now, SteadyInstant::long_ago,
                                             std::move(rosters));
  cluster_ = std::make_unique<LocalClusterThread>(
      LocalClusterThread::Parts{*life_, lcores_, news_, options_.port.kind == "dpdk", now,
                                [this] { return horizon_->on_disk(); },
                                [this] { return horizon_->trouble(); }},
      cluster::SingleStart::after(life_->start(), client_record(options_, life_->epoch()),
                                  std::exchange(kept_before_, {}),
                                  std::exchange(former_rosters_, {}), widest_bound(options_)));
}

Status Node::open_cluster() {
  const ssize_t random = getrandom(&start_, sizeof(start_), 0);
  DRIFTLOCK_ASSERT(random == sizeof(start_));
  if (has_peers_) return open_with_peers();
  open_single();
  return done();
}

Status Node::open_with_peers() {
  const auto needed = [this] {
    return SteadyInstant{std::max(lease_end_wanted(lcores_), cluster_->horizon_of_peers())};
  };
  horizon_ = std::make_unique<HorizonThread>(
      *life_, lcores_, [this] { return clock_->now(); }, needed, std::vector<Roster*>());
  Result<std::unique_ptr<ClusterThread>> opened = EtcdClusterThread::open(
      {.options = options_,
       .name = name_,
       .incarnation = life_->epoch(),
       .identity = {life_->start().record.home, start_},
       .map_version = life_->start().record.map_version,
       .leases_before_end_tai_ns = life_->start().leases.horizon.last(),
       .tokens_end = life_->tokens_end(),
       .unknown_leases_ns = life_->start().unknown_leases.count(),
       .voters = former_peers_.voters(),
       .service = former_peers_.service(),
       .steps = life_->start().record.written.steps,
       .horizon_written_ns = life_->start().written_before_boot(),
       .may_be_outdated = life_->start().record.may_be_outdated,
       .keys = cluster_keys_,
       .kept_alone = kept_before_.records,
       .kept_at_stop = kept_at_stop_,
       .lcores = lcores_,
       .now = [this] { return clock_->now(); },
       .disk_horizon = [this] { return horizon_->on_disk(); },
       .remember = [this](const cluster::Remembered& past) { life_->remember(past); },
       .gossip = *gossip_,
       .socket = *peer_socket_,
       .bell = news_});
  if (!opened.ok()) return opened.error();
  cluster_ = std::move(opened).value();
  return done();
}

Status Node::open_history() {
  HoldHistory::Setup setup{
      .lcores = lcores_,
      .holds_max = static_cast<std::size_t>(options_.history.holds_max),
      .now = [this] { return clock_->now(); },
      .log = nullptr,
      .node = node_id_of(options_),
      .start = start_,
      .directory = life_->directory() + "/history",
      .disk_bytes_max = static_cast<std::uint64_t>(options_.history.disk_max_mb) << 20};
  if (options_.log.grants)
    setup.log = [this](const HoldRecord& hold) {
      log_hold(*audit_, hold, names_.of(hold.owner->client_id));
    };
  history_ = std::make_unique<HoldHistory>(std::move(setup));
  return done();
}

void Node::start_records() {
  events_ = repeat("events", std::chrono::milliseconds(50), [this] {
    history_->turn();
    audit_->turn(monotonic_ns());
    web_->turn();
  });
  history_->start();
}

// The cluster thread starts afterwards, and takes these orders before its first turn.
void Node::start_exchanges() {
  if (is_left_drained(life_->directory())) {
    log_line(LogLevel::kWarning, "this node stays drained until `driftlock cluster undrain`");
    cluster_->drain(true);
  }
  // Until spread_ knows which keys are revoked.
  cluster_->stay_out(cluster::Note());
  cluster_->hold_back(true);
  cluster_->desk().start(
      [node = view()](cluster::NodeId from, PeerTopic topic, const std::string& question) {
        if (topic == PeerTopic::kRuns) return answer_runs(node.predictor, question);
        return topic == PeerTopic::kHistory ? node.history.changes_for(question)
                                            : answer_peer(question, node, from);
      });
  spread_.start(view().for_settings());
  std::vector<CopyJob> jobs{
      history_->copy_job(*cluster_),
      {.turn = WaitWatch(lcores_, *cluster_, view().node_id()), .take = nullptr},
      watch_quiet(*cluster_, cluster::Copied::kHistory, [this] { return history_->last_change(); }),
      watch_quiet(*cluster_, cluster::Copied::kRuns,
                  [this] { return predictor_->last_run_change(); }),
      watch_quiet(*cluster_, cluster::Copied::kSettings, [this] { return agreement_.version(); })};
  if (predictor_->report().predicting) jobs.push_back(copy_runs(*predictor_, *cluster_));
  copies_.emplace(cluster_->desk(), jobs);
}

}  // namespace driftlock
