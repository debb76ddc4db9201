#include "tests/sim/simulator/node.hpp"

#include "src/datapath/fast_path_impl.hpp"

namespace driftlock {
template class FastPath<Backlog<sim::SimPort>, sim::NodeTime, sim::SimPredictor>;
}

namespace driftlock::sim {

std::size_t SimPort::receive(std::span<Datagram> out) {
  std::size_t count = 0;
  while (count < out.size() && !arrivals_.empty()) {
    Datagram& datagram = out[count++];
    static_cast<void>(allocate(datagram));
    auto* buffer = static_cast<Buffer*>(datagram.buffer);
    Arrival& arrival = arrivals_.front();
    std::copy(arrival.packet.bytes.begin(), arrival.packet.bytes.end(), buffer->bytes.begin());
    datagram.length = static_cast<std::uint16_t>(arrival.packet.bytes.size());
    datagram.peer = {0x0A000001U + arrival.packet.client, arrival.packet.port, {}};
    datagram.stamp = {arrival.ticks, StampSource::kSimulated};
    buffer->request = std::move(arrival.packet.bytes);
    buffer->client = arrival.packet.client;
    buffer->tampered = arrival.packet.tampered;
    arrivals_.pop_front();
  }
  return count;
}

bool SimPort::allocate(Datagram& out) {
  if (free_.empty()) free_.push_back(std::make_unique<Buffer>());
  Buffer* buffer = free_.back().release();
  free_.pop_back();
  buffer->request.clear();
  buffer->tampered = false;
  out = Datagram{};
  out.buffer = buffer;
  out.payload = buffer->bytes.data();
  out.capacity = static_cast<std::uint16_t>(buffer->bytes.size());
  return true;
}

void SimPort::send(std::span<Datagram> datagrams) {
  for (Datagram& datagram : datagrams) {
    auto* buffer = static_cast<Buffer*>(datagram.buffer);
    Sent out;
    out.packet.client = datagram.peer.ipv4 - 0x0A000001U;
    out.packet.port = datagram.peer.udp_port;
    out.packet.bytes.assign(datagram.payload, datagram.payload + datagram.length);
    out.request = std::move(buffer->request);
    out.request_tampered = buffer->tampered;
    sent.push_back(std::move(out));
    release(datagram);
  }
}

void SimPort::release(Datagram& datagram) {
  free_.emplace_back(static_cast<Buffer*>(datagram.buffer));
}

void SimPort::arrive(Packet packet, std::uint64_t ticks) {
  if (arrivals_.size() < kQueueMax) arrivals_.push_back({std::move(packet), ticks});
}

namespace {

template <typename Each>
void each_hold(const Engine& engine, const Each& each) {
  const LockTable& locks = engine.locks();
  for (std::uint32_t i = 0; i < engine.sessions().used(); ++i) {
    const Session& session = engine.sessions().at(i);
    if (session.state == SessionState::kFree || session.state == SessionState::kLingering ||
        session.state == SessionState::kKeeper)
      continue;
    for (std::uint32_t claim = locks.last_of_session(session.claims); claim != kNil;
         claim = locks.next_of_session(claim)) {
      if (!locks.claim(claim).holds()) continue;
      std::array<std::uint8_t, wire::kKeyBytesMax> key;
      const std::uint32_t lock = locks.lock_of(claim);
      each(session, LockKey{locks.namespace_of(lock), {key.data(), locks.copy_key(lock, key)}});
    }
  }
}

}  // namespace

// Few, so that what piles up at a frozen node is shed at times.
constexpr BacklogOptions kBacklog{.places = 2 * kBurst, .full_bursts = 1};

SimNode::SimNode(Events& events, Network& network, Monitor& monitor, const NodePlan& plan,
                 Random random)
    : events_(events),
      network_(network),
      monitor_(monitor),
      plan_(plan),
      random_(random),
      time_(events, Random(random_.next(), 1), plan.drift, plan.half_width_ns),
      predictor_(plan.engine.sessions.sessions_max, plan.predict,
                 Random(plan.engine.locks.hash_seed, 78)),
      advance_random_(plan.engine.locks.hash_seed, 77) {
  if (!plan.clustered) time_.adjust_by([](ClockSnapshot&) { return true; });
}

SimNode::~SimNode() = default;

void SimNode::trace(const std::string& line) const {
  events_.trace("node " + std::to_string(plan_.index + 1) + " " + line);
}

void SimNode::remember(const cluster::Remembered& past) {
  cluster::LifeRecord record = machine_.record();
  record.remember(past);
  if (record != machine_.record()) machine_.store(std::move(record));
}

void SimNode::decide_start() {
  const Duration widest_bound(2 * NodeTime::kLostNs);
  const Duration longest_lease(plan_.engine.term_max_ns + kLockDelayMaxNs);
  start_ = machine_.start({.unknown_wait = longest_lease + widest_bound,
                           .boot_wait = Duration(plan_.engine.term_default_ns) + widest_bound,
                           .widest_bound = widest_bound,
                           .new_service = plan_.is_new_service,
                           .in_cluster = plan_.clustered},
                          ticks(), token_at({events_.true_tai() + time_.off_ns()}));
}

// As the daemon does: the epoch and a first horizon are on disk before anything is promised.
void SimNode::start(RosterCopy* roster_copy) {
  ++life_;
  written_ = {.time = start_.record.written, .horizon = start_.record.horizon};
  steady_ = cluster::SteadyTime(written_.time.steps);
  seen_off_ns_ = 0;
  horizon_of_peers_ns_ = horizon_cap_ns_ = kLongAgo;
  time_.restart(
      [this] { return start_.expected_time(Duration(plan_.engine.term_max_ns), uptime()); });
  held_back_ = false;
  frozen_until_ns_ = kLongAgo;
  EngineOptions options = plan_.engine;
  options.epoch = epoch();
  options.node_secret = SecretKey{{random_.next(), random_.next(), random_.next(), epoch()}};
  options.has_peers = plan_.clustered;
  options.ready_after_tai_ns = start_.leases.horizon.of_all();
  options.roster_copy = roster_copy;
  counters_ = std::make_unique<FastPathCounters>();
  engine_ = std::make_unique<Engine>(options, plan_.keyring, std::pmr::new_delete_resource());
  const Duration step(plan_.horizon_step_ns);
  horizon_.emplace(HorizonPlan::Steps{step, step / 2}, start_.leases,
                   plan_.clustered ? std::vector<Roster*>() : std::vector{&engine_->roster()});
  writing_ = next_record();
  if (writing_) finish_writing({});
  backlog_ = std::make_unique<Backlog<SimPort>>(port_, kBacklog);
  fast_path_ = std::make_unique<Fast>(*backlog_, time_, *engine_, predictor_, *counters_);
  predictor_.restart();
  if (plan_.engine.lock_events_max != 0) {
    engine_->set_grants_again(advance_random_.chance(0.7) ? GrantsAgain::kAll
                                                          : GrantsAgain::kSticky);
  }
  monitor_.restarted();
  monitor_.excuse();
  trace("starts, epoch " + std::to_string(epoch()));
  next_turn_ns_ = kNever;
  plan_turn(events_.now_ns());
}

void SimNode::crash() {
  if (engine_ && !plan_.clustered) note_holders();
  // A write that is under way may have reached the disk.
  if (writing_ && !plan_.clustered && random_.chance(0.5)) store(*writing_, false);
  ++life_;
  trace("crashes");
  fast_path_.reset();
  backlog_.reset();
  engine_.reset();
  port_.forget();
  port_.sent.clear();
  writing_.reset();
}

void SimNode::freeze(Nanoseconds until_ns) {
  if (!up()) return;
  // It may be stopped between looking at the clock and sending what it answered.
  const bool between = random_.chance(0.5);
  if (between) {
    held_back_ = true;
    turn();
  }
  frozen_until_ns_ = std::max(frozen_until_ns_, until_ns);
  const std::uint64_t life = life_;
  events_.at(until_ns, [this, life] {
    if (life != life_ || events_.now_ns() < frozen_until_ns_) return;
    held_back_ = false;
    flush();
    monitor_.excuse();
    turn();
  });
}

void SimNode::arrive(Packet packet) {
  if (!up()) return;
  const Nanoseconds early_ns =
      plan_.early_stamps && random_.chance(0.2) ? random_.spread(kMillisecond, kSecond) : 0;
  port_.arrive(std::move(packet), time_.ticks() - static_cast<std::uint64_t>(early_ns));
  plan_turn(events_.now_ns() + random_.between(kMicrosecond, 20 * kMicrosecond));
}

// The clock thread stops with the rest of a frozen node; a crash of the daemon it survives no more
// than anything else, but starts again before the lcore does.
void SimNode::publish_clock() {
  if (events_.now_ns() >= frozen_until_ns_) time_.publish();
}

void SimNode::plan_turn(Nanoseconds when_ns) {
  if (when_ns >= next_turn_ns_) return;
  next_turn_ns_ = when_ns;
  const std::uint64_t life = life_;
  events_.at(when_ns, [this, life, when_ns] {
    if (life != life_ || when_ns != next_turn_ns_) return;
    turn();
  });
}

bool SimNode::notice_step(const ClockReading& now) {
  if (now.state == ClockState::kLost) return false;
  const Nanoseconds true_ns = time_.off_ns() - std::exchange(true_off_ns_, time_.off_ns());
  const Nanoseconds counted_ns =
      now.jumped_ahead_ns - std::exchange(seen_off_ns_, now.jumped_ahead_ns);
  if (counted_ns == 0 && (plan_.clustered || true_ns == 0)) return false;
  // The count errs forward. A cluster's node may publish its peers' time instead of its own.
  const Nanoseconds by_ns = plan_.clustered ? counted_ns : true_ns;
  events_.step_is_counted = true;
  trace("finds its clock set by " + std::to_string(by_ns / kMicrosecond) + " us");
  monitor_.clock_set_ahead(by_ns);  // what it knows by the node's clock
  return true;
}

void SimNode::follow_clock() {
  if (const ClockReading now = time_.read(); notice_step(now)) engine_->advance(now);
}

void SimNode::turn() {
  next_turn_ns_ = kNever;
  if (events_.now_ns() < frozen_until_ns_) return;
  const ClockReading now = time_.read();
  if (now.state == ClockState::kLost) monitor_.excuse();
  notice_step(now);
  monitor_.turn_begins(now);
  // The monitor judges a turn's grants together, and their pushes may take several bursts.
  constexpr int kBurstsMax = 64;
  for (int burst = 0; burst < kBurstsMax && (burst == 0 || engine_->has_push()); ++burst)
    static_cast<void>(fast_path_->poll());
  grant_in_advance(now);
  predict(now);
  for (const SimPort::Sent& sent : port_.sent) {
    if (sent.request.empty()) {
      monitor_.pushed(sent.packet.bytes);
    } else {
      monitor_.replied(sent.request, sent.packet.bytes, sent.request_tampered);
      check_open(sent);
    }
  }
  // A single node's disk covers only the sessions that hold something.
  if (!plan_.clustered) check_holders();
  monitor_.turn_over(
      {now, plan_.clustered
                ? saturating_add(std::min(disk_horizon(), horizon_cap_ns_), seen_off_ns_)
                : kNever});
  if (plan_.switches_over) switch_over(now);
  turned_();
  if (!held_back_) flush();
  look_at_horizon();
  plan_turn(port_.waiting() || backlog_->waiting() || engine_->has_push()
                ? events_.now_ns() + kMicrosecond
                : events_.now_ns() + plan_.poll_ns);
}

void SimNode::check_open(const SimPort::Sent& sent) {
  if (sent.packet.bytes.size() < wire::datagram_bytes(1)) return;
  const auto reply = wire::load<wire::OpenReply>(wire::record(sent.packet.bytes.data(), 0));
  if (reply.op != wire::Op::kOpen || reply.status != wire::Status::kOk) return;
  const auto open = wire::load<Mac>(&sent.request[sent.request.size() - wire::kMacBytes]);
  if (!sessions_.insert(std::uint64_t{reply.session_id}).second || opens_.insert(open).second)
    return;
  events_.violate("replay", "one open has begun two sessions");
}

// No model: to any of those who asked lately, for any time.
void SimNode::grant_in_advance(const ClockReading& now) {
  // Those that another owner has made were not seen here.
  if (plan_.clustered && engine_->gauges().advances.read() != 0) monitor_.excuse_tries();
  LockEvent event;
  while (engine_->next_event(event)) {
    if (event.kind == LockEvent::Kind::kAsked) askers_[asked_++ % askers_.size()] = event.session;
    if (event.kind == LockEvent::Kind::kUsed) monitor_.used_in_advance();
    if (event.kind != LockEvent::Kind::kFreed || !advances_) continue;
    if (!advance_random_.chance(0.7)) continue;
    const std::uint32_t session = askers_[advance_random_.below(askers_.size())];
    const Nanoseconds term_ns = advance_random_.spread(5 * kMillisecond, 2 * kSecond);
    const LockKey name{event.namespace_id, {event.key.data(), event.key_length}};
    static_cast<void>(engine_->grant_in_advance(event.key_hash, name, session, term_ns, now));
  }
}

// Orders and outcomes go by the rings, as in the daemon. Who is called failing gives way to others
// that came later.
void SimNode::predict(const ClockReading& now) {
  if (now.state == ClockState::kLost) return;
  OrderOutcome outcome;
  while (fast_path_->next_outcome(outcome)) {
    predictor_.take_outcome(outcome, now.tai.middle());
    monitor_.obeyed();
  }
  predictor_.turn(now.tai.middle(), [this](const SessionOrder& order) {
    if (order.kind == OrderKind::kFail || order.kind == OrderKind::kStepDown)
      monitor_.gives_way(order.session_id);
    return fast_path_->order(order);
  });
}

void SimNode::switch_over(const ClockReading& now) {
  if (engine_->has_push() || !random_.chance(0.01)) return;
  monitor_.choose_a_waiter(random_.next(), [&](const LockKey& name, std::uint64_t session) {
    Nanoseconds lease_end_ns = kLongAgo;
    return engine_->choose_next(name, session, lease_end_ns, now) == Engine::Candidacy::kChosen;
  });
}

void SimNode::flush() {
  for (SimPort::Sent& sent : port_.sent) {
    sent.packet.node = plan_.index;
    network_.send(std::move(sent.packet));
  }
  port_.sent.clear();
}

// Until when the clients of this incarnation count on what they hold.
void SimNode::note_holders() {
  each_hold(*engine_, [this](const Session& session, const LockKey& name) {
    if (session.state == SessionState::kEnding) return;  // the next turn would pass its locks on
    monitor_.was_held(name, {engine_->sessions().origin(session).client_life,
                             session.lease_end_ns - kStartTai - true_off_ns_});
  });
}

void SimNode::check_holders() {
  each_hold(*engine_, [this](const Session& session, const LockKey& name) {
    const Nanoseconds covered_ns = std::max(written_.horizon.of(slot_of(name)), horizon_cap_ns_);
    const Nanoseconds past_ns = saturating_add(session.lease_end_ns - seen_off_ns_, -covered_ns);
    if (past_ns > 0)
      events_.violate("horizon", "a holder's lease ends " + std::to_string(past_ns) +
                                     " ns past the horizon on disk");
  });
}

std::optional<SimNode::Written> SimNode::next_record() {
  const ClockReading reading = time_.read();
  if (steady_.read(reading, 0).state == ClockState::kLost) return std::nullopt;
  const ClockNow now(reading);
  SteadyInstant needed = now.latest() + Duration(plan_.engine.term_default_ns);
  if (plan_.clustered)
    needed = {std::max({needed.ns, engine_->lease_end_wanted(), horizon_of_peers_ns_})};
  const auto due = horizon_->look(now, needed, steady_.recent() != written_.time.steps);
  if (!due) return std::nullopt;
  return Written{{reading.tai.earliest, reading.tai.latest, uptime().ns, steady_.recent()},
                 reading.jumped_ahead_ns,
                 *due};
}

void SimNode::store(const Written& written, bool is_finished) {
  written_ = written;
  cluster::LifeRecord record = machine_.record();
  record.cover(written.horizon.later_by(written.jumped_ns), written.time);
  machine_.store(std::move(record), is_finished);
}

void SimNode::finish_writing(Duration took) {
  store(*std::exchange(writing_, std::nullopt), true);
  if (events_.tracing()) {
    const Nanoseconds ahead_ns =
        written_.horizon.last() + written_.jumped_ns - written_.time.earliest_ns;
    trace("has a horizon on disk, " + std::to_string(ahead_ns / kMillisecond) + " ms ahead");
  }
  horizon_->written(took, [this](SteadyInstant until) { engine_->set_long_renewals(until.ns); });
}

// Another thread of the daemon sees to the horizon (HorizonThread). Writing takes a while.
void SimNode::look_at_horizon() {
  if (writing_ || !(writing_ = next_record())) return;
  events_.after(disk_stalls_for() + random_.spread(100 * kMicrosecond, 50 * kMillisecond),
                [this, life = life_, began_ns = events_.now_ns()] {
                  if (life != life_) return;
                  if (!disk_fails()) return finish_writing(Duration(events_.now_ns() - began_ns));
                  if (random_.chance(0.3))
                    store(*writing_, false);  // only the last sync has failed
                  writing_.reset();
                });
}

}  // namespace driftlock::sim
