#include "src/node/node.hpp"

#include <curl/curl.h>
#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <sodium.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>

#include "bpf/port_steering.hpp"
#include "hw/client/key_file.hpp"
#include "hw/os/cpu_binding.hpp"
#include "hw/os/monotonic_time.hpp"
#include "hw/os/numa.hpp"
#include "hw/os/socket_address.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/base/formatted.hpp"
#include "src/node/admin/health.hpp"
#include "src/node/capabilities.hpp"
#include "src/node/config/phc_device.hpp"
#include "src/node/config/port_device.hpp"
#include "src/node/lcore/port_check.hpp"
#include "src/node/log/log.hpp"
#include "src/node/state/state_file.hpp"
#include "src/node/threads/clock_sources.hpp"

namespace driftlock {
namespace {

std::string host_name() {
  std::array<char, 65> name{};
  gethostname(name.data(), name.size() - 1);
  return name.data();
}

template <typename T>
std::uint32_t u32(T number) {
  return static_cast<std::uint32_t>(number);
}

constexpr std::size_t kClientsToCome = 4096;

Nanoseconds longest_unknown_lease(const Options::Lease& lease) {
  const std::int64_t longest_ms = lease.term_max_ms + wire::kLockDelayMsMax;
  return (lease.unknown_past_ms != 0 ? lease.unknown_past_ms : longest_ms) * kMillisecond;
}

Error lack_of_memory(const Options& options, const TableMemory& memory) {
  constexpr unsigned kMebibyteBits = 20;
  const Options::Limits& limits = options.limits;
  return Error{
      formatted("there is not enough memory: this process can get {1} MiB. The tables need at "
                "least {0} MiB of "
                "that, and its libraries and threads need more. Lower limits.locks_max ({2}), "
                "limits.claims_max ({3}), "
                "limits.sessions_max ({4}), limits.kept_max ({5}) or port.lcores ({6})",
                memory.wanted_bytes() >> kMebibyteBits, memory.available_bytes() >> kMebibyteBits,
                limits.locks_max, limits.claims_max, limits.sessions_max, limits.kept_max,
                options.port.lcores)};
}

// Nothing suggests a loss of state after an ordinary reboot.
Nanoseconds longest_lease_before_boot(const Options::Lease& lease) {
  return (lease.unknown_past_ms != 0 ? lease.unknown_past_ms : lease.term_default_ms) *
         kMillisecond;
}

}  // namespace

const char* version() {
  return DRIFTLOCK_VERSION;
}

Nanoseconds unix_now_ns() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec * kSecond + now.tv_nsec;
}

// An earlier lease counts from its grantor's `latest`, which may have been ahead by the bound's
// width.
cluster::StartOptions Node::start_options(const Options& options) {
  return {.lcores = u32(options.port.lcores),
          .unknown_wait = Duration(longest_unknown_lease(options.lease)) + widest_bound(options),
          .boot_wait = Duration(longest_lease_before_boot(options.lease)) + widest_bound(options),
          .widest_bound = widest_bound(options),
          .new_service = options.node.new_service,
          .in_cluster = node_id_of(options) != 0};
}

Node::Node(const Options& options, Edited edited)
    : options_(options),
      edited_(std::move(edited)),
      name_(options.node.name.empty() ? host_name() : options.node.name),
      started_unix_ns_(unix_now_ns()),
      audit_(std::make_unique<AuditLog>(
          [](const std::vector<LogField>& fields) { log_line(LogLevel::kInfo, "audit", fields); },
          static_cast<std::size_t>(options.port.lcores))) {}

Result<std::unique_ptr<Node>> Node::start(const Options& options, Edited edited) {
  if (sodium_init() < 0) return Error{"libsodium does not start"};  // chooses its fastest code
  // These calls link the three libraries, which the rest of the code finds by LazyLibrary.
  if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK || gnutls_global_init() != 0 ||
      MHD_is_feature_supported(MHD_FEATURE_POLL) != MHD_YES)
    return Error{"libcurl, GnuTLS or libmicrohttpd does not start"};
  std::unique_ptr<Node> node(new Node(options, std::move(edited)));
  try {
    if (const Status opened = node->open_parts(); !opened.ok()) return opened.error();
  } catch (const std::bad_alloc&) {
    return lack_of_memory(options, node->memory_);
  } catch (const std::system_error& error) {
    if (error.code() != std::errc::resource_unavailable_try_again) throw;
    return Error{"a thread does not start. Either the number of processes is limited, or " +
                 lack_of_memory(options, node->memory_).message};
  }
  return node;
}

Status Node::open_parts() {
  if (const Status loaded = settings_.load(); !loaded.ok()) return loaded.error();
  const std::shared_ptr<const Tenants> tenants = settings_.tenants();
  for (const auto& [id, key] : tenants->keys) names_.learn({key.client});
  const std::vector<ClientKey> keys = tenants->accepted_keys();
  for (std::int64_t i = 0; i < options_.port.lcores; ++i) {
    lcores_.push_back(std::make_unique<Lcore>(Keyring(keys, kClientsToCome)));
  }
  if (const Status port = check_port(options_.port); !port)
    return Error{"port: " + port.error().message};
  if (const Status apart = former_peers_.check(); !apart.ok()) return apart;
  const std::string runtime = std::filesystem::path(options_.admin.socket).parent_path().string();
  Result<std::unique_ptr<Life>> life =
      Life::begin({.directory = options_.node.state_directory,
                   .memory = memory_directory(runtime),
                   .trace = options_.admin.socket.empty() ? "" : options_.admin.socket + ".past"},
                  start_options(options_));
  if (!life.ok()) return life.error();
  life_ = std::move(life).value();
  settings_.store_again();
  if (const Status read = read_kept(); !read.ok()) return read;
  const Status clock = open_clock();
  if (!clock.ok()) return clock;
  const Status made = make_lcores();
  if (!made.ok()) return made;
  for (const auto open : {&Node::open_shards, &Node::open_gossip, &Node::open_cluster,
                          &Node::open_history, &Node::open_probe, &Node::open_doors}) {
    const Status opened = (this->*open)();
    if (!opened.ok()) return opened;
  }
  if (gossip_) {
    clock_->adjust_by(
        [this](ClockSnapshot& snapshot) { apply_margin(gossip_->margin(), snapshot); });
  }
  const auto longest_lease = std::chrono::milliseconds(options_.lease.term_max_ms + 5000);
  clock_->continue_from(
      [=, this] { return life_->start().expected_time(longest_lease, {boottime_ns()}); });
  clock_->start();
  if (gossip_) gossip_->start();
  horizon_->start();
  for (const auto& lcore : lcores_) {
    const Status served = lcore->shard->start();
    if (!served.ok()) return served;
  }
  serving_ = true;
  start_records();
  if (has_peers_) start_exchanges();
  cluster_->start();
  read_left_holds();
  inherit_holds();
  predictor_->start();
  for (const auto& admin : admins_) admin->start();
  tell_of_leases_before();
  return watch_port();
}

bool Node::waits_for_unknown_past() const {
  return !has_peers_ && !life_->start().knows_past() && !is_ready(lcores_);
}

void Node::record_peers() {
  if (!has_peers_ || !cluster_) return;
  const ClusterReport report = cluster_->report();
  former_peers_.record(report);
  if (report.serving && !report.brings_kept) forget_kept();
}

Status Node::check_past() {
  for (const auto& lcore : lcores_) {
    const std::uint64_t epoch = lcore->engine->gauges().unknown_epoch.read();
    if (epoch == 0) continue;
    life_->doubt_past(epoch + lcores_.size());
    return Error{"the state directory is an old copy: a client has seen epoch " +
                 std::to_string(epoch) + " here"};
  }
  return done();
}

void Node::warn_of_long_leases() {
  Nanoseconds longest_ns = 0;
  for (const auto& lcore : lcores_)
    longest_ns = std::max(longest_ns, lcore->engine->longest_lease());
  const Nanoseconds wait_ns = longest_unknown_lease(options_.lease);
  if (longest_ns <= std::max(wait_ns, warned_of_lease_ns_)) return;
  warned_of_lease_ns_ = longest_ns;
  const std::string needed_ms = std::to_string((longest_ns + kMillisecond - 1) / kMillisecond);
  log_line(LogLevel::kWarning,
           "a client's lease term plus lock delay is longer than this node would wait after a "
           "loss of its state directory: set lease.unknown_past_ms to at least " +
               needed_ms,
           {{"wait_ms", std::to_string(wait_ns / kMillisecond)}});
}

void Node::tell_of_leases_before() const {
  if (!has_peers_ && !life_->start().knows_past()) {
    log_line(LogLevel::kWarning,
             std::string(why_past_is_unknown(life_->start().trust)) +
                 ": nothing is granted until leases that a node before may have given are over; "
                 "see \"A lost state directory\" in docs/restarts.md",
             {{"tokens", "begin from the time of day"},
              {"at_least_ms",
               std::to_string(start_options(options_).unknown_wait.count() / kMillisecond)}});
  }
  const ClockReading now = clock_->now();
  const Nanoseconds now_ns = now.tai.earliest;
  if (now.state == ClockState::kLost || life_->start().leases.horizon.last() == kLongAgo) return;
  const LeaseHorizon before = life_->start().leases.horizon.later_by(now.jumped_ahead_ns);
  if (before.last() <= now_ns) return;
  const auto seconds_from_now = [now_ns](Nanoseconds end_ns) {
    return std::to_string(std::max<Nanoseconds>(0, saturating_add(end_ns, -now_ns)) / kSecond + 1);
  };
  const auto any_lock_ns =
      static_cast<Nanoseconds>(lcores_.front()->engine->gauges().any_lock_tai_ns.read());
  log_line(LogLevel::kInfo, "leases from before this start may still run: new locks wait for them",
           {{"any_lock_s", has_peers_             ? seconds_from_now(before.of_all())
                           : any_lock_ns < now_ns ? "0"
                                                  : seconds_from_now(any_lock_ns)},
            {"longest_s", seconds_from_now(before.last())}});
}

std::vector<std::string> Node::edited_options() const {
  return edited_ ? edited_() : std::vector<std::string>();
}

Status Node::open_clock() {
  Result<std::unique_ptr<ClockSource>> source =
      open_clock_source(options_.clock, life_->directory());
  if (!source.ok()) return source.error();
  if (!ticks_are_invariant()) {
    log_line(LogLevel::kWarning,
             "this processor's counter may change its rate; clock.tolerance_ppb must cover that");
  }
  rehearsal_ = dynamic_cast<RehearsalSource*>(source->get());
  clock_ = std::make_unique<ClockThread>(options_.clock, std::move(source).value(), [this] {
    for (const auto& lcore : lcores_) {
      if (lcore->shard) lcore->shard->calibrate();
    }
  });
  return clock_->open_outputs(options_.clock);
}

Status Node::make_lcores() {
  if (has_peers_) {
    if (const Status loaded = cluster_keyring_.load(); !loaded.ok()) return loaded.error();
    cluster_keys_ = cluster_keyring_.in_use();
  }
  former_rosters_ = take_roster_files(life_->memory_stem());
  EngineOptions options = engine_options();
  const KeepAffinity keep_affinity;
  prefer_cpus(PortDevice(options_.port).near_cpus());
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    Lcore& lcore = *lcores_[i];
    // The kernel puts a page near to the processor that first touches it (NUMA).
    static_cast<void>(bind_to_cpu(cpu_of(options_.port, i)));
    options.epoch = life_->epoch() + u32(i);
    auto& secret = options.node_secret.words;
    const ssize_t random = getrandom(secret.data(), sizeof(secret), 0);
    DRIFTLOCK_ASSERT(random == sizeof(secret));  // up to 256 bytes never fall short
    options.audit = &audit_->ring(i);
    options.has_trail = true;
    if (!options.has_peers) {
      roster_files_.push_back(std::make_unique<RosterFile>(
          life_->memory_stem(), i, RosterOwner{life_->epoch(), u32(lcores_.size())},
          options.sessions.sessions_max));
      options.roster_copy = &roster_files_.back()->copy();
    }
    lcore.engine = std::make_unique<Engine>(options, lcore.keyring, &memory_);
    if (options.lock_events_max != 0) {
      lcore.speculator = std::make_unique<Speculator>(ContentionOptions{},
                                                      options_.predict.mode == "act", &memory_);
    }
    if (options_.predict.mode != "off") {
      lcore.profiles = std::make_unique<ProfileTable>(options.sessions.sessions_max);
    }
  }
  return done();
}

Status Node::open_shards() {
  std::vector<ShardParts> parts;
  for (const auto& lcore : lcores_) {
    parts.push_back({*lcore->engine, clock_->published(), lcore->profiles.get(), lcore->counters,
                     lcore->speculator.get(), &lcore->refused, &news_});
  }
  Options::Port port = options_.port;
  if (port.stamps_phc.empty() && options_.clock.source == "phc") {
    const Result<std::string> device = phc_device_of(options_.clock);
    if (!device.ok()) return device.error();
    port.stamps_phc = device.value();
  }
  Result<OpenPort> open =
      port.kind == "dpdk" ? make_dpdk_shards(port, parts) : make_socket_shards(port, parts);
  if (!open.ok()) return Error{"port: " + open.error().message};
  for (std::size_t i = 0; i < lcores_.size(); ++i) lcores_[i]->shard = std::move(open->shards[i]);
  port_ = std::move(open->watch);
  if (port_->steering() == nullptr || probes_own_port(options_)) return done();
  Result<std::unique_ptr<PortSteering>> steering = PortSteering::attach(*port_->steering());
  if (!steering.ok()) return steering.error();
  steering_ = std::move(steering).value();
  return done();
}

Status Node::open_probe() {
  std::unique_ptr<Probe> probe;
  if (!options_.probe.interface.empty()) {
    ProbeOptions options;
    options.hook = options_.probe.hook == "xdp" ? ProbeHook::kXdp : ProbeHook::kTc;
    options.udp_port = static_cast<std::uint16_t>(options_.port.udp_port);
    options.udp_ports = static_cast<std::uint16_t>(lcores_.size());
    options.clients_max = u32(options_.probe.clients_max);
    options.sample_every = u32(options_.probe.sample_every);
    Result<std::unique_ptr<Probe>> attached =
        probes_own_port(options_) && port_->steering() != nullptr
            ? Probe::steer(*port_->steering(), options)
            : Probe::attach(options_.probe.interface, options);
    if (!attached.ok()) return Error{"probe.interface: " + attached.error().message};
    probe = std::move(attached).value();
  }
  predictor_ = std::make_unique<PredictorThread>(
      lcores_, std::move(probe), predictor_settings(options_.predict),
      [this] { return clock_->now(); },
      std::bind_front(&HoldHistory::began_elsewhere, history_.get()));
  const std::string& recording = options_.predict.recording;
  return recording.empty() ? done() : predictor_->record_to(recording);
}

Status Node::open_doors() {
  drop_unused_capabilities(options_);
  start_background_log();
  Result<std::unique_ptr<WebServer>> web = WebServer::serve(options_.metrics.address, view());
  if (!web.ok()) return web.error();
  web_ = std::move(web).value();
  for (const AdminRole role : {AdminRole::kOperator, AdminRole::kWatcher}) {
    if ((role == AdminRole::kOperator ? options_.admin.socket : options_.admin.watch_socket)
            .empty())
      continue;
    Result<std::unique_ptr<Admin>> admin =
        Admin::open(options_.admin, role, view(), web_->metrics_url());
    if (admin.ok()) {
      admins_.push_back(std::move(admin).value());
    } else if (role == AdminRole::kWatcher) {
      log_line(LogLevel::kError, "there is no socket for watching",
               {{"trouble", admin.error().message}});
    } else {
      return admin.error();
    }
  }
  if (!options_.admin.address.empty()) {
    Result<std::unique_ptr<Admin>> admin =
        Admin::open_remote(options_.admin.address, view(), web_->metrics_url());
    if (!admin.ok()) return admin.error();
    admins_.push_back(std::move(admin).value());
  }
  if (shares_group(kLocalKeyFile, options_.admin.socket)) {
    log_line(LogLevel::kWarning,
             "whoever may lock on this machine may also operate the node: see `driftlock doctor`");
  }
  return done();
}

NodeView Node::view() {
  return {
      .options = options_,
      .name = name_,
      .epoch = life_->epoch(),
      .started_unix_ns = started_unix_ns_,
      .lcores = lcores_,
      .clock = *clock_,
      .predictor = *predictor_,
      .audit = *audit_,
      .port = *port_,
      .history = *history_,
      .names = names_,
      .refused = refused_,
      .agreement = agreement_,
      .settings = settings_,
      .spread = spread_,
      .cluster_keyring = cluster_keyring_,
      .reload_keys = [this] { return reload_keys(); },
      .edited_options = [this] { return edited_options(); },
      .disk_trouble = [this] { return horizon_->trouble(); },
      .tokens_end = [this] { return life_->tokens_end(); },
      .page =
          [this](const admin::PageQuestion& question) { return web_->answer_operator(question); },
      .why_past_unknown = why_past_is_unknown(life_->start().trust),
      .rehearsal = rehearsal_,
      .gossip = gossip_.get(),
      .cluster = *cluster_};
}

Node::~Node() {
  if (const auto lack = admins_.empty() ? std::nullopt : lack_of_room(view().for_peers()))
    log_line(LogLevel::kWarning, lack->text);
  // Who asks goes first, who is asked last; the lcore before what it reads.
  if (cluster_) cluster_->stop();  // while all of it can still be asked how that goes
  record_peers();
  spread_.stop();
  copies_.reset();
  events_ = {};
  admins_.clear();
  web_.reset();
  if (serving_) history_->stop();
  predictor_.reset();
  for (const auto& lcore : lcores_) {
    if (lcore->shard) lcore->shard->stop();
  }
  audit_->stop();
  if (horizon_) horizon_->stop();
  if (gossip_) gossip_->stop();
  // Its turns look at the shard and at what gossip found.
  if (clock_) clock_->stop();
  if (serving_) record_end();
  if (serving_ && has_peers_) leave_kept();
}

// In an orderly end the sessions themselves tell how long leases may still run.
void Node::record_end() const {
  const ClockReading now = clock_->now();
  LeaseHorizon last;
  for (const auto& lcore : lcores_) last.raise(lcore->engine->leases_given(now));
  last.raise_all(cluster_->horizon_of_peers());
  if (now.state != ClockState::kLost) leave_holds(horizon_->with_earlier(last, ClockNow(now)), now);
  const Result<bool> leaves_leases = horizon_->record_end(last);
  if (leaves_leases.ok() && !leaves_leases.value()) take_roster_files(life_->memory_stem());
  if (leaves_leases.ok()) return;
  log_line(LogLevel::kWarning, "the end is not recorded; the next start waits for leases longer",
           {{"trouble", leaves_leases.error().message}});
}

Status Node::watch_port() {
  // Without a free descriptor the kernel cannot be asked, which says nothing of the port.
  return udp_socket(AF_INET).is_open() ? port_->turn() : done();
}

bool Node::has_turned() {
  turns_.resize(lcores_.size());
  bool all = true;
  for (std::size_t i = 0; i < lcores_.size(); ++i) {
    const std::uint64_t turns = lcores_[i]->counters.polls.read();
    all = std::exchange(turns_[i], turns) != turns && all;
  }
  return all;
}

bool Node::has_tokens() const {
  constexpr std::uint64_t kSpare = std::uint64_t{1} << 36;  // hours, at a million grants a second
  std::uint64_t used = 0;
  for (const auto& lcore : lcores_)
    used = std::max(used, lcore->engine->gauges().tokens_used.read());
  return used + kSpare < tokens_end_of(0);
}

std::string Node::why_ended() const {
  return cluster_->why_ended();
}

std::string Node::ready_line() const {
  return "address=" + lcores_.front()->shard->address() +
         " metrics=" + (options_.metrics.address.empty() ? "off" : web_->metrics_url()) +
         " admin=" + (options_.admin.socket.empty() ? "off" : options_.admin.socket);
}

}  // namespace driftlock
