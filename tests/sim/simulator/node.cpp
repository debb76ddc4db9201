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
      advance_random_(plan.engine.locks.hash_seed, 77),
      horizon_(plan_horizon({})) {}

SimNode::~SimNode() = default;

void SimNode::trace(const std::string& line) const {
  events_.trace("node " + std::to_string(plan_.index + 1) + " " + line);
}

// As the daemon does: the epoch and a first horizon are on disk before anything is promised.
void SimNode::start(bool awaits_kept) {
  ++life_;
  ++epoch_;
  leases_before_ = on_disk_.later_by(std::exchange(written_.jumped_ns, 0));
  if (plan_.clustered) {
    steady_ = cluster::SteadyTime(written_.steps);
    seen_off_ns_ = 0;
    horizon_of_peers_ns_ = kLongAgo;
    written_before_boot_ns_ =
        written_.boot == boot_ ? 0 : std::max<Nanoseconds>(written_.tai_ns, 0);
    time_.restart([this, then = written_] {
      if (then.boot != boot_) return Interval{then.tai_ns, kNever};
      return after_uptime({then.tai_ns, then.latest_ns},
                          static_cast<Nanoseconds>(time_.ticks()) - then.local_ns);
    });
  }
  clock_in_doubt_ = !plan_.clustered && leases_before_.last() != kLongAgo;
  horizon_ = plan_horizon(leases_before_);
  if (!clock_in_doubt_) write_first_horizon();
  held_back_ = false;
  frozen_until_ns_ = kLongAgo;
  EngineOptions options = plan_.engine;
  options.epoch = epoch_;
  options.node_secret = SecretKey{{random_.next(), random_.next(), random_.next(), epoch_}};
  options.horizon_only_rises = plan_.clustered;
  options.ready_after_tai_ns = plan_.clustered ? leases_before_.last() : leases_before_.of_all();
  options.clock_in_doubt = clock_in_doubt_;
  options.awaits_kept = awaits_kept;
  options.slots_ready_after.assign(leases_before_.longer().begin(), leases_before_.longer().end());
  counters_ = std::make_unique<FastPathCounters>();
  engine_ = std::make_unique<Engine>(options, plan_.keyring, std::pmr::new_delete_resource());
  horizon_cap_ns_ = plan_.clustered ? kLongAgo : kNever;
  publish_horizon();
  backlog_ = std::make_unique<Backlog<SimPort>>(port_, kBacklog);
  fast_path_ = std::make_unique<Fast>(*backlog_, time_, *engine_, predictor_, *counters_);
  predictor_.restart();
  if (plan_.engine.lock_events_max != 0) {
    engine_->set_grants_again(advance_random_.chance(0.7) ? GrantsAgain::kAll
                                                          : GrantsAgain::kSticky);
  }
  monitor_.restarted();
  monitor_.excuse();
  trace("starts, epoch " + std::to_string(epoch_));
  next_turn_ns_ = kNever;
  look_at_horizon();
  plan_turn(events_.now_ns());
}

void SimNode::crash() {
  if (engine_) note_held_until(engine_->sessions());
  ++life_;
  trace("crashes");
  fast_path_.reset();
  backlog_.reset();
  engine_.reset();
  port_.forget();
  port_.sent.clear();
  writing_ = false;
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
  port_.arrive(std::move(packet), time_.ticks());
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
  if (now.state == ClockState::kLost || now.jumped_ahead_ns == seen_off_ns_) return false;
  const Nanoseconds by_ns = now.jumped_ahead_ns - std::exchange(seen_off_ns_, now.jumped_ahead_ns);
  events_.step_is_counted = true;
  trace("finds its clock set by " + std::to_string(by_ns / kMicrosecond) + " us");
  monitor_.clock_set_ahead(by_ns);  // what it knows by the node's clock
  return true;
}

void SimNode::follow_clock() {
  if (const ClockReading now = time_.read(); notice_step(now)) engine_->advance(now, false);
}

void SimNode::turn() {
  next_turn_ns_ = kNever;
  if (events_.now_ns() < frozen_until_ns_) return;
  const ClockReading now = time_.read();
  if (now.state == ClockState::kLost) monitor_.excuse();
  notice_step(now);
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
  // In a cluster the leases of the life before are a matter of slots: cluster.hpp.
  // What is on disk counts from the clock as it was then.
  const Nanoseconds set_ns =
      plan_.clustered ? seen_off_ns_ : std::max<Nanoseconds>(0, time_.off_ns() - written_.off_ns);
  const LeaseHorizon covered = plan_.clustered ? promised_horizon() : on_disk_;
  monitor_.turn_over(
      {now, covered.later_by(set_ns), plan_.clustered ? LeaseHorizon() : held_until_});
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

void SimNode::flush() {
  for (SimPort::Sent& sent : port_.sent) {
    sent.packet.node = plan_.index;
    network_.send(std::move(sent.packet));
  }
  port_.sent.clear();
}

// Until when the clients of this incarnation count on what they hold.
void SimNode::note_held_until(const SessionTable& sessions) {
  for (std::uint32_t i = 0; i < sessions.used(); ++i) {
    const Session& session = sessions.at(i);
    const bool over =
        session.state == SessionState::kFree || session.state == SessionState::kLingering;
    if (over || session.state == SessionState::kKeeper || session.claims.empty()) continue;
    const LockTable& locks = engine_->locks();
    for (std::uint32_t claim = locks.last_of_session(session.claims); claim != kNil;
         claim = locks.next_of_session(claim)) {
      if (!locks.claim(claim).holds()) continue;
      std::array<std::uint8_t, wire::kKeyBytesMax> key;
      const std::uint32_t lock = locks.lock_of(claim);
      const std::size_t length = locks.copy_key(lock, key);
      held_until_.raise(slot_of({locks.namespace_of(lock), {key.data(), length}}),
                        session.lease_end_ns - kStartTai - seen_off_ns_);
    }
  }
}

void SimNode::write_first_horizon() {
  LeaseHorizon first = horizon_.on_disk();
  if (const ClockReading now = read_for_horizon(); now.state != ClockState::kLost) {
    first.raise_all(now.tai.latest + plan_.horizon_step_ns);
  }
  write_horizon(first, read_for_writing());
}

void SimNode::write_horizon(const LeaseHorizon& horizon, const Written& when) {
  if (events_.tracing()) {
    trace("has a horizon on disk, " +
          std::to_string(saturating_add(horizon.last(), -when.tai_ns) / kMillisecond) +
          " ms ahead");
  }
  horizon_.written(horizon);
  on_disk_ = horizon;
  written_ = when;
}

ClockReading SimNode::read_for_horizon() {
  return plan_.clustered ? steady_.read(time_.read(), 0) : time_.read();
}

SimNode::Written SimNode::read_for_writing() {
  const ClockReading now = time_.read();
  if (now.state == ClockState::kLost) return written_;
  return {now.tai.earliest,
          static_cast<Nanoseconds>(time_.ticks()),
          time_.off_ns(),
          now.tai.latest,
          steady_.jumped(),
          steady_.recent(),
          boot_};
}

HorizonPlan SimNode::plan_horizon(const LeaseHorizon& on_disk) const {
  return {{.ahead_ns = plan_.horizon_step_ns,
           .least_ns = plan_.horizon_step_ns / 2,
           .worth_ns = plan_.horizon_step_ns},
          on_disk,
          !plan_.clustered};
}

// Another thread of the daemon sees to the horizon (HorizonThread). Writing takes a while.
void SimNode::look_at_horizon() {
  const ClockReading now = read_for_horizon();
  if (writing_ || now.state == ClockState::kLost) return;
  if (std::exchange(clock_in_doubt_, false)) {
    // As Life::clock_set_ahead(), by a counter that no crash stops.
    const auto passed_ns = static_cast<Nanoseconds>(time_.ticks()) - written_.local_ns;
    const Nanoseconds ahead_ns = now.tai.latest - written_.tai_ns - (passed_ns - passed_ns / 1000);
    engine_->set_clock_ahead(ahead_ns - now.jumped_ahead_ns);
    horizon_ = plan_horizon(horizon_.on_disk().later_by(ahead_ns));
    write_first_horizon();
  }
  const Nanoseconds least_ns = std::max(
      horizon_of_peers_ns_, now.tai.latest + (plan_.clustered ? plan_.engine.term_default_ns : 0));
  const Nanoseconds wanted_ns = std::max(engine_->lease_end_wanted(), least_ns);
  const bool has_news = steady_.recent() != written_.steps;
  if (plan_.clustered && !has_news &&
      wanted_ns + plan_.horizon_step_ns / 2 <= horizon_.on_disk().of_all())
    return;
  const std::uint64_t surveys = engine_->lease_surveys();
  if (!plan_.clustered) horizon_.follow_clock(now.jumped_ahead_ns, surveys);
  LeaseHorizon needed =
      plan_.clustered ? LeaseHorizon(engine_->lease_end_wanted()) : engine_->leases_needed();
  needed.raise_all(least_ns);
  std::optional<LeaseHorizon> due = horizon_.look(needed, surveys);
  if (has_news && !due) due = horizon_.on_disk();
  publish_horizon();
  if (!due) return;
  if (!has_news && horizon_.on_disk().covers(*due)) {
    // A crash while it is written finds either: the lower one is the worse.
    write_horizon(*due, read_for_writing());
    return;
  }
  writing_ = true;
  const std::uint64_t life = life_;
  const Nanoseconds begins_ns = std::max(events_.now_ns(), disk_stalls_ns_);
  events_.at(begins_ns + random_.spread(100 * kMicrosecond, 50 * kMillisecond),
             [this, life, due, when = read_for_writing()] {
               if (life != life_)
                 return;  // it may or may not have reached the disk: take the worse
               writing_ = false;
               write_horizon(*due, when);
               publish_horizon();
             });
}

// In a cluster the ClusterNode does that.
void SimNode::publish_horizon() {
  if (plan_.clustered) return;
  engine_->set_lease_horizon(horizon_.promised());
  engine_->date_lease_horizon(horizon_.jumped());
}

}  // namespace driftlock::sim
