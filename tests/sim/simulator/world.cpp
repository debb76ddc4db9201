// World: how it is made, how a run goes, and what must be true at its end.
#include "tests/sim/simulator/world.hpp"

#include "tests/sim/history/linearizability.hpp"
#include "tests/sim/simulator/copies/copy_world.hpp"
#include "tests/sim/simulator/invariants.hpp"
#include "tests/sim/simulator/run/run_world.hpp"

namespace driftlock::sim {
namespace {

// After the last fault: leases of sessions that died, waits, and the time until a node that was
// restarted may grant again, all run out well within these.
constexpr Nanoseconds kRecoveryNs = 30 * kSecond;
constexpr Nanoseconds kQuietNs = 12 * kSecond;
constexpr Nanoseconds kClosingNs = 10 * kSecond;
constexpr std::uint64_t kConfigurationsMax = 200'000;  // of one lock's history
constexpr Nanoseconds kClockPublishedNs = 100 * kMillisecond;

// With --survive.
constexpr Nanoseconds kDefaultTermNs = 5 * kSecond;

// Less than a lease, unless the coordinator is slow.
Nanoseconds longest_wait(const std::vector<Fault>& faults) {
  Nanoseconds wait_ns = 3 * kSecond;
  for (const Fault& fault : faults) {
    if (fault.kind == FaultKind::kStoreSlow) wait_ns += 3 * static_cast<Nanoseconds>(fault.size);
    // The nodes lose their clocks one after the other, within a third of the fault. Slots may be
    // taken over from each of them.
    if (fault.kind == FaultKind::kSourceStep) wait_ns += (fault.until_ns - fault.from_ns) / 3;
  }
  // A client notices a lost path with its next renewal, and the node refutes its reports a second
  // later. If all other clients pause before that, the node takes its own link for cut. It yields,
  // and its successors wait for that one client's lease.
  const auto pause = std::ranges::find(faults, FaultKind::kClientPause, &Fault::kind);
  const bool loses_path = !faults.empty() && faults.front().kind == FaultKind::kPartition;
  if (loses_path && pause != faults.end() && pause->from_ns < faults.front().from_ns + 3 * kSecond)
    wait_ns += kDefaultTermNs;
  return wait_ns;
}

std::uint32_t count_keys(Random& random, const SimOptions& options) {
  if (options.keys != 0) return options.keys;
  return static_cast<std::uint32_t>(1 + random.below(6)) + (options.nodes > 1 ? 4 : 0);
}

std::vector<KeyPlan> choose_keys(Random& random, const SimOptions& options) {
  const std::uint32_t count = count_keys(random, options);
  std::vector<KeyPlan> keys;
  for (std::uint32_t i = 0; i < count; ++i) {
    KeyPlan plan;
    if (i > 0 && random.chance(0.25))
      plan.permits = static_cast<std::uint16_t>(1 + random.below(3));
    if (random.chance(0.15)) plan.namespace_id = kFenceNamespace;
    keys.push_back(plan);
  }
  if (options.ranks && options.seed % 3 != 0) add_pool(keys);
  return keys;
}

SecretKey client_key(std::uint64_t id) {
  return SecretKey{{id, 2, 3, 4}};
}

constexpr Nanoseconds kResumeMaxNs = 10 * kSecond;

void let_resume(client::SessionOptions& session, Random& random) {
  session.resume_within_ns = random.spread(300 * kMillisecond, kResumeMaxNs);
  session.take_advances = false;
  session.term_ns = random.spread(100 * kMillisecond, kSecond);
}

}  // namespace

World::World(const SimOptions& options)
    : options_(options),
      random_(options.seed, 1),
      fault_random_(options.seed, 3),
      events_(options.trace),
      teams_(plan_teams(options)),
      client_count_(options.survive ? kSteadyClients + kClientsOfATeam *
                                                           static_cast<std::uint32_t>(teams_.size())
                    : options.clients != 0 ? options.clients
                                           : static_cast<std::uint32_t>(2 + random_.below(5))),
      network_(events_, Random(options.seed, 4), client_count_, options.nodes, totals_),
      oracle_(events_, options.survive ? steady_keys(teams_) : choose_keys(random_, options)),
      faults_(plan_faults(options, client_count_)) {
  if (options.survive || options.faults[static_cast<std::size_t>(FaultKind::kReplay)])
    network_.delay_errors();
  make_nodes();
  make_cluster();
  make_clients();
  network_.connect([this](Packet packet) { nodes_[packet.node].node->arrive(std::move(packet)); },
                   [this](Packet packet) {
                     SimClient& client = *clients_[packet.client];
                     client.receive(std::move(packet));
                   });
}

void World::make_nodes() {
  NodePlan plan = node_plan();
  for (std::uint32_t i = 0; i < options_.nodes; ++i) {
    plan.index = i;
    if (i > 0) choose_clock(plan);
    Place& place = nodes_.emplace_back();
    place.index = i;
    place.monitor = std::make_unique<Monitor>(events_, totals_);
    place.monitor->on_take_over([this](const std::string& key, std::uint64_t newest) {
      oracle_.taken_over(key_number(key), newest);
    });
    place.monitor->on_revoked([this](const std::string& key, std::uint64_t token) {
      oracle_.revoked(key_number(key), token);
    });
    place.node = std::make_unique<SimNode>(events_, network_, *place.monitor, plan,
                                           Random(options_.seed, 5 + 1000ULL * i));
    if (options_.nodes == 1)
      place.single = std::make_unique<SimSingle>(events_, *place.node, Random(options_.seed, 79),
                                                 options_.confines);
  }
}

void World::make_cluster() {
  if (options_.nodes == 1) return;
  std::vector<std::uint16_t> slots;
  for (std::uint32_t key = 0; key < oracle_.keys(); ++key) {
    const client::LockName name(oracle_.plan_of(key).namespace_id, oracle_.name_of(key));
    slots.push_back(slot_of({name.namespace_id, {name.bytes.data(), name.length}}));
  }
  std::vector<Cluster::Place> places;
  for (const Place& place : nodes_) places.push_back({place.node.get(), place.monitor.get()});
  cluster_ = std::make_unique<Cluster>(events_, options_, std::move(places), std::move(slots),
                                       network_, totals_);
}

void World::start(Place& place) {
  if (events_.now_ns() < down_until_ns_) return;
  if (place.single != nullptr) return place.single->start();
  place.node->decide_start();
  place.node->start();
  cluster_->started(place.index);
}

void World::crash(Place& place) {
  place.node->crash();
  if (place.single != nullptr) place.single->crashed();
  if (cluster_ != nullptr) cluster_->crashed(place.index);
}

NodePlan World::node_plan() {
  NodePlan plan;
  plan.clustered = plan.engine.clustered = options_.nodes > 1;
  plan.engine.has_standby = options_.has_standbys();
  std::uint32_t size = std::max({1U, client_count_ / 10, options_.keys / 32});
  for (const Team& team : teams_) size += 1 + team.tasks / 40;
  plan.engine.sessions = {256 * size, 8, 2};
  // With fewer request slots than most clients want, sessions become wide.
  if (options_.seed % 4 == 3 && !options_.survive) plan.engine.sessions.slots_per_session = 3;
  plan.engine.locks.locks_max = 64 * size;
  plan.engine.locks.claims_max = 128 * size;
  plan.engine.locks.long_keys_max = 16 * size;
  plan.engine.locks.hash_seed = random_.next();
  plan.engine.groups_max = 32 * size;
  if (options_.keeps_locks || options_.resumes) plan.engine.kept_max = 256 * size;
  plan.engine.namespaces = {{.id = kFenceNamespace, .fence = true}};
  if (options_.advances) {
    plan.engine.lock_events_max = 256;
    plan.engine.namespaces.front().advance_hit_min = 0.5;
    plan.engine.namespaces.push_back({.id = kWaitNamespace, .advance_hit_min = 0.5});
  }
  plan.predict = options_.predict;
  plan.early_stamps = options_.early_stamps;
  plan.switches_over = options_.ranks;
  plan.is_new_service = (options_.seed % 5 < 2 && !options_.loses_state) || options_.confines;
  plan.engine.ticket_key = SecretKey{{random_.next(), random_.next(), 1, 2}};
  plan.engine.term_default_ns = options_.survive ? kDefaultTermNs : kSecond;
  plan.engine.term_max_ns = options_.survive ? kDefaultTermNs : 4 * kSecond;
  std::vector<ClientKey> keys;
  for (std::uint64_t i = 0; i < client_count_; ++i) keys.push_back({i + 1, "c", client_key(i + 1)});
  plan.keyring = Keyring(std::move(keys));
  choose_clock(plan);
  return plan;
}

void World::choose_clock(NodePlan& plan) {
  plan.drift = NodeTime::kDriftMax * random_.both_ways();
  plan.half_width_ns = random_.spread(kMicrosecond, (options_.survive ? 5 : 50) * kMillisecond);
  plan.horizon_step_ns = random_.spread(3 * kSecond, 6 * kSecond);
}

void World::make_steady(ClientPlan& plan) const {
  const std::uint32_t index = plan.index;
  plan.session = client::SessionOptions();
  plan.session.client_id = index + 1;
  plan.session.client_key = client_key(index + 1);
  plan.first_key = index * kSteadyTasks;
  plan.own_keys = plan.tasks = kSteadyTasks;
  plan.think_ns = 300 * kMillisecond;
  plan.wait_max_ns = longest_wait(faults_);
  plan.is_healthy = std::ranges::none_of(faults_, [index](const Fault& fault) {
    const bool dies = fault.kind == FaultKind::kClientCrash && fault.size != kEndsInOrder;
    return (dies || fault.kind == FaultKind::kPartition) && fault.target == static_cast<int>(index);
  });
  if (index < kSteadyClients) return;
  const Team& team = teams_[(index - kSteadyClients) / kClientsOfATeam];
  plan.first_key = team.first_key;
  plan.own_keys = team.keys;
  plan.tasks = team.tasks;
  plan.think_ns = team.think_ns;
  plan.keeps_all = true;
  plan.has_agent = false;
}

void World::make_clients() {
  const Nanoseconds think_ns = random_.spread(10 * kMillisecond, 200 * kMillisecond);
  const Nanoseconds hold_ns = random_.spread(kMillisecond, 200 * kMillisecond);
  const double groups = random_.chance(0.5) ? 0.0 : 0.4 * random_.uniform();
  const double converts = random_.chance(0.3) ? 0.0 : 0.6 * random_.uniform();
  const double keeps = options_.keeps_locks ? 0.02 + 0.2 * random_.uniform() : 0;
  for (std::uint32_t i = 0; i < client_count_; ++i) {
    ClientPlan plan;
    plan.index = i;
    if (i % 2 == 1) plan.core = options_.core;
    plan.has_agent = (options_.seed + i) % 3 != 0;
    if ((options_.seed + i) % 7 == 0 && plan.core.empty()) plan.hold_max_ns = 3 * hold_ns;
    plan.session.client_id = i + 1;
    plan.session.client_key = client_key(i + 1);
    plan.session.slots = static_cast<std::uint8_t>(3 + random_.below(3));
    plan.session.term_ns = random_.spread(200 * kMillisecond, 3 * kSecond);
    plan.session.take_advances = options_.advances;
    if ((options_.seed + i) % 2 == 0) plan.session.idle_ns = 200 * kMillisecond;
    plan.node_clock_is_set = sets_any_clock();
    if (options_.nodes > 1) {
      plan.servers.clear();
      const std::uint64_t first = random_.below(options_.nodes);
      const std::uint64_t count = 1 + random_.below(options_.nodes);
      for (std::uint64_t at = first; at < first + count; ++at) {
        plan.servers.push_back(node_endpoint(static_cast<std::uint32_t>(at % options_.nodes)));
      }
    }
    constexpr std::array<double, 4> kDriftBounds{1e-4, 1e-3, 1e-2, 1e-1};
    plan.session.drift_bound = kDriftBounds[random_.below(4)];
    plan.synchronized = random_.chance(0.5);
    plan.half_width_ns = random_.spread(10 * kMicrosecond, 20 * kMillisecond);
    plan.think_ns = think_ns;
    plan.hold_ns = hold_ns;
    plan.tasks = static_cast<std::uint32_t>(1 + random_.below(3));
    plan.groups = groups;
    plan.converts = converts;
    plan.keeps = keeps;
    plan.ranks = options_.ranks;
    if (random_.chance(0.3)) {
      plan.session.lock_delay_ms =
          static_cast<std::uint32_t>(random_.between(1, kLockDelayMaxNs / kMillisecond));
    }
    if (options_.resumes && (options_.seed + i) % 4 != 1) let_resume(plan.session, random_);
    if (options_.survive) make_steady(plan);
    if (options_.maps_at_open)
      plan.session.first_slot = Random(options_.seed, 900 + i).below(kSlotCount);
    check::History& history = plan.keeps_all && plan.own_keys == 1 ? unsearched_ : history_;
    clients_.push_back(std::make_unique<SimClient>(events_, network_, oracle_, history, plan,
                                                   Random(options_.seed, 100 + i)));
  }
}

void World::publish_clock() {
  for (Place& place : nodes_) {
    place.node->publish_clock();
    if (const Engine* engine = std::as_const(*place.node).engine())
      place.strays.check(*engine, place.node->steps_ns(), clients_, events_);
  }
  events_.after(kClockPublishedNs, [this] { publish_clock(); });
}

// Runs until `check` holds of every client; a violation of "progress" if it does not in time.
template <typename Check>
void World::expect_all(const char* what, Nanoseconds within_ns, Check&& check) {
  const auto all = [&] {
    return std::all_of(clients_.begin(), clients_.end(),
                       [&](const auto& client) { return check(*client); });
  };
  if (events_.broken() || all()) return;
  if (events_.run_until(events_.now_ns() + within_ns, all) || events_.broken()) return;
  std::string states;
  for (const auto& client : clients_) states += " [" + client->describe() + "]";
  if (cluster_ != nullptr) states += "; nodes" + cluster_->describe();
  events_.violate("progress",
                  std::string(what) + " is not reached after all faults are over:" + states);
}

void World::check_empty(bool closed) {
  for (const Place& place : nodes_) check_empty(place, closed);
}

void World::check_empty(const Place& place, bool closed) {
  if (events_.broken()) return;
  const Engine& engine = *std::as_const(*place.node).engine();
  std::string left;
  if (engine.locks().locks_in_use() != 0) {
    left += " " + std::to_string(engine.locks().locks_in_use()) + " locks";
    static_cast<void>(engine.visit_locks(0, engine.locks().locks_max(), [&](std::uint32_t lock) {
      std::array<std::uint8_t, wire::kKeyBytesMax> key;
      const std::size_t length = engine.locks().copy_key(lock, key);
      left += " " + std::string(key.begin(), key.begin() + static_cast<std::ptrdiff_t>(length));
      const std::uint32_t holder = engine.locks().first_holder(lock);
      if (holder == kNil) return;
      const Claim& claim = engine.locks().claim(holder);
      left += " by client " + std::to_string(engine.sessions().at(claim.session).client_id - 1) +
              " under token " + std::to_string(claim.token);
    }));
  }
  if (engine.locks().claims_in_use() != 0) {
    left += " " + std::to_string(engine.locks().claims_in_use()) + " claims";
  }
  if (engine.gauges().kept.read() != 0)
    left += " " + std::to_string(engine.gauges().kept.read()) + " records of kept locks or values";
  if (closed && engine.sessions().active() != 0) {
    left += " " + std::to_string(engine.sessions().active()) + " sessions";
  }
  if (!left.empty()) {
    events_.violate("leak", "everything was given back, and node " +
                                std::to_string(place.index + 1) + " still has" + left);
  }
}

void World::expect_whole() {
  if (cluster_ == nullptr || events_.broken() || cluster_->whole()) return;
  events_.run_until(events_.now_ns() + kRecoveryNs, [this] { return cluster_->whole(); });
  if (events_.broken() || cluster_->whole()) return;
  events_.violate("progress",
                  "slots are left alone after all faults are over:" + cluster_->describe());
}

void World::recover() {
  events_.trace("all faults are over");
  for (Place& place : nodes_) place.node->calm_down();
  for (const auto& client : clients_) client->finish_work();
  expect_whole();
  expect_all("rest", kRecoveryNs, [](const SimClient& client) { return client.settled(); });
  events_.trace("one last operation each");
  for (const auto& client : clients_) client->probe();
  expect_all("a grant to each", kRecoveryNs,
             [](const SimClient& client) { return client.probed(); });
  expect_all("rest", kRecoveryNs, [](const SimClient& client) { return client.settled(); });
  // Nodes find a restore late, and then load the kept locks that it has brought back.
  const bool may_reload = options_.keeps_locks && oracle_.kept().has_lost_stored();
  if (!events_.broken())
    events_.run_until(events_.now_ns() + (may_reload ? kRecoveryNs : kQuietNs));
  // A hold that nobody wants waits for its client.
  const auto has_no_record = [this] {
    return std::ranges::all_of(nodes_, [](const Place& place) {
      return std::as_const(*place.node).engine()->gauges().kept.read() == 0;
    });
  };
  if (options_.resumes && !events_.broken())
    events_.run_until(events_.now_ns() + 2 * kResumeMaxNs, has_no_record);
  check_empty(false);
}

void World::close_all() {
  if (events_.broken()) return;
  for (const auto& client : clients_) client->close();
  expect_all("closed sessions", kClosingNs,
             [](const SimClient& client) { return client.closed(); });
  if (!events_.broken()) events_.run_until(events_.now_ns() + kClosingNs);
  check_empty(true);
}

// What the clients were told, for itself: an order in which a lock would have answered so.
void World::check_history() {
  for (const auto& client : clients_) client->forget();
  if (events_.broken()) return;
  const check::Findings findings = check::check_history(history_, kConfigurationsMax);
  totals_.histories += findings.keys;
  if (findings.judgement == check::Judgement::kViolated) {
    events_.violate("linearizability", findings.why);
  } else if (findings.judgement == check::Judgement::kUndecided) {
    ++totals_.undecided;
  }
}

Verdict World::run() {
  if (options_.loses_state) plan_losses();
  for (Place& place : nodes_) {
    if (options_.compare) place.node->give_no_wanton_orders();
    start(place);
  }
  if (cluster_ != nullptr) cluster_->watch_clocks();
  publish_clock();
  plan_injections();
  for (const auto& client : clients_) {
    SimClient* starts = client.get();
    events_.at(random_.between(0, 50 * kMillisecond), [starts] {
      if (starts->down()) starts->start();
    });
  }
  events_.run_until(options_.duration_ns);
  recover();
  close_all();
  check_history();
  Verdict verdict;
  // Without the stored state, only the time keeps tokens rising: docs/guarantees.md.
  const bool is_excused = events_.check() == "token" && has_lost_state_ && had_wrong_clock_;
  totals_.tokens_excused = is_excused ? 1 : 0;
  verdict.ok = !events_.broken() || is_excused;
  if (!verdict.ok) {
    verdict.check = events_.check();
    verdict.message = events_.message();
  }
  verdict.at_ns = events_.now_ns();
  verdict.faults_planned = static_cast<std::uint32_t>(faults_.size());
  for (const auto& client : clients_) {
    totals_.sessions_lost += client->sessions_lost();
    totals_.split_groups += client->split_groups();
  }
  totals_.kept = oracle_.kept().promises().size();
  totals_.simulated_ns = events_.now_ns();
  verdict.totals = totals_;
  if (!options_.history.empty() && !history_.write(options_.history)) {
    verdict.ok = false;
    verdict.check = "history";
    verdict.message = "cannot write " + options_.history;
  }
  return verdict;
}

Verdict run_seed(const SimOptions& options) {
  if (options.is_mix) return run_seed(draw_mix(options));
  if (options.runs_job) return run_job_seed(options);
  check_invariants_of(options.seed);
  if (options.copies) return run_copy_seed(options);
  Verdict verdict = World(options).run();
  if (!options.compare || !options.has_safeguards || verdict.check != "availability")
    return verdict;
  SimOptions without = options;
  without.has_safeguards = false;
  without.predict = PredictionMode::kOff;
  Verdict baseline = World(without).run();
  if (baseline.ok) {
    verdict.check = "harm";
    verdict.message += ", and not without the safeguards";
    return verdict;
  }
  baseline.ok = baseline.check == "availability";
  baseline.totals.harmed_anyway = 1;
  return baseline;
}

}  // namespace driftlock::sim
