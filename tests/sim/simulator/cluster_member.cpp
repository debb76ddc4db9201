#include "tests/sim/simulator/cluster_member.hpp"

#include <algorithm>

namespace driftlock::sim {
namespace {

using cluster::ClusterNode;
using cluster::MemberPhase;

constexpr std::size_t kInboxMax = 256;

cluster::NodeRecord record_of(cluster::NodeId id, const MemberPlan& plan, const SimNode& node) {
  const Endpoint endpoint = node_endpoint(plan.index);
  cluster::NodeRecord record;
  record.id = id;
  record.name = "n" + std::to_string(plan.index + 1);
  record.ipv4 = record.peer_ipv4 = endpoint.ipv4;
  record.udp_port = endpoint.udp_port;
  record.peer_port = 4782;
  record.gossip_ipv4 = endpoint.ipv4;
  record.gossip_port = 4781;
  record.incarnation = node.epoch();
  record.horizon_tai_ns = node.started().leases.horizon.last();
  return record;
}

}  // namespace

SimMember::SimMember(Events& events, SimNode& node, Monitor& monitor, SimStore& store,
                     Network& peers, SimGossip& clocks, const MemberPlan& plan, Random random)
    : events_(events),
      node_(node),
      monitor_(monitor),
      store_(store),
      peers_(peers),
      clocks_(clocks),
      plan_(plan),
      random_(random),
      id_(static_cast<cluster::NodeId>(plan.index + 1)),
      identities_(Random(random_).next(), 2),  // of a copy: the seed's other choices stay
      thread_(events, node, Random(random_.next(), 1)) {}

void SimMember::trace(const std::string& line) const {
  events_.trace("node " + std::to_string(plan_.index + 1) + " cluster: " + line);
}

std::string SimMember::describe() const {
  const cluster::Member* in = member();
  if (in == nullptr) return "down";
  return "clock " + clocks_.describe() + " phase " + std::to_string(static_cast<int>(in->phase())) +
         " slots " + std::to_string(in->map().count_of(in->self().id)) + " of map " +
         std::to_string(in->map().version) + (in->tenure().lease().lapsed() ? " lapsed" : "") +
         " promises " +
         std::to_string(saturating_add(in->horizon(), -events_.true_tai()) / kMillisecond) +
         " ms ahead";
}

void SimMember::started() {
  thread_.begin_life();
  duties_.reset();
  seen_duties_ = nullptr;
  const cluster::Start& start = node_.started();
  const cluster::Identity identity{start.record.home, identities_.next()};
  const cluster::EngineAccess lcore{node_.engine(), &node_.counters(), &duties_,
                                    [this](EngineTask& task) { run_on_lcore(task); }};
  ClusterHost& host = *this;
  cluster_node_.emplace(
      plan_.options,
      cluster::Incarnation{record_of(id_, plan_, node_), identity, start.epoch - 1,
                           start.record.map_version, start.record.tokens_end,
                           start.unknown_leases.count(), voters_, start.record.written.steps,
                           start.written_before_boot(), start.record.may_be_outdated, false,
                           service_},
      std::vector{lcore}, host);
  store_.watch(plan_.index, thread_.life());
  blocked_ = false;
  news_seen_ = last_request_ = 0;
  next_turn_ns_ = kNever;
  commands_.clear();
  answers_.clear();
  packets_.clear();
  plan_turn(events_.now_ns());
}

void SimMember::crashed() {
  thread_.begin_life();
  store_.watch(plan_.index, thread_.life());
  cluster_node_.reset();
}

NodeView SimMember::view(bool with_clock) const {
  NodeView view;
  view.runs = node_.up() && !node_.frozen();
  view.duties = duties_.get();
  view.monitor = &monitor_;
  if (with_clock) view.now = node_.read();
  if (cluster_node_) view.serve_until_tai_ns = node_.engine()->ownership().serve_until(view.now);
  return view;
}

ClockReading SimMember::now() const {
  return node_.read();
}

void SimMember::send(const Endpoint& to, std::vector<std::uint8_t> datagram) {
  peers_.send(
      {.client = plan_.index, .node = node_at(to), .to_node = true, .bytes = std::move(datagram)});
}

void SimMember::ask_coordinator(const cluster::CoordinatorRequest& request) {
  if (request.id < cluster::KeptLoader::kIdBit) last_request_ = request.id;
  store_.begin(plan_.index, thread_.life(), request);
}

void SimMember::remember(const cluster::Remembered& past, Nanoseconds horizon_of_peers_ns) {
  node_.need_horizon(horizon_of_peers_ns);
  node_.remember(past);
  service_ = member()->service().number();
  if (voters_ != member()->tenure().quorum().voters())
    voters_ = member()->tenure().quorum().voters();
}

cluster::ClusterHost::ClockVerdict SimMember::judge_clock(bool owns_slots) {
  clocks_.tell_owned(owns_slots);
  return {clocks_.take_over_allowed(), clocks_.hand_over_wanted()};
}

void SimMember::run_on_lcore(EngineTask& task) {
  node_.follow_clock();
  while (!task.run(*node_.engine(), node_.read())) {
  }
  node_.wake();
}

void SimMember::receive(Packet packet) {
  if (!cluster_node_ || packets_.size() >= kInboxMax) return;
  packets_.push_back(std::move(packet));
  plan_turn(events_.now_ns() + random_.between(kMicrosecond, 100 * kMicrosecond));
}

void SimMember::lcore_turned() {
  const std::uint64_t told =
      node_.engine()->roster().news_told() + node_.engine()->kept().changes();
  if (!cluster_node_ || std::exchange(news_seen_, told) == told) return;
  plan_turn(events_.now_ns() + random_.between(kMicrosecond, kMillisecond));
}

void SimMember::answered(std::uint64_t life, cluster::CoordinatorAnswer answer) {
  if (!cluster_node_ || life != thread_.life()) return;
  answers_.push_back(std::move(answer));
  plan_turn(events_.now_ns() + random_.between(kMicrosecond, 100 * kMicrosecond));
}

void SimMember::command(std::function<void()> order) {
  if (!cluster_node_) return;
  commands_.push_back(std::move(order));
  plan_turn(events_.now_ns());
}

void SimMember::drain(bool draining) {
  command([this, draining] { cluster_node_->drain(draining); });
}

void SimMember::move(std::uint16_t first, std::uint32_t count, cluster::NodeId to) {
  command([this, first, count, to] {
    for (std::uint32_t i = 0; i < count; ++i)
      cluster_node_->move(static_cast<std::uint16_t>((first + i) % kSlotCount), to);
  });
}

void SimMember::stop() {
  command([this] { cluster_node_->stop(); });
}

void SimMember::plan_turn(Nanoseconds when_ns) {
  if (blocked_ || when_ns >= next_turn_ns_) return;
  next_turn_ns_ = when_ns;
  thread_.after(when_ns - events_.now_ns(), [this, when_ns] {
    if (when_ns == next_turn_ns_ && !blocked_) turn();
  });
}

void SimMember::turn() {
  next_turn_ns_ = kNever;
  turn_began_ = node_.read();
  for (const auto& order : std::exchange(commands_, {})) order();
  const Nanoseconds until_ns = node_.engine()->ownership().serve_until(turn_began_);
  const bool lease_ends = turn_began_.tai.latest < until_ns &&
                          until_ns - turn_began_.tai.latest <= ClusterNode::kLongestWaitNs;
  if (!lease_ends || !stalls_at_lease_end_) return hear();
  block(identities_.between(kMillisecond, 2 * plan_.options.member.renew_ns), [this] { hear(); });
}

// Whatever a thread has read or decided may be old by the time it goes on.
bool SimMember::stand_still(std::function<void()> then) {
  const double chance = std::max(stalls_, busy_);
  if (chance == 0 || !identities_.chance(0.1 * chance)) return false;
  block(identities_.spread(kMillisecond, 500 * kMillisecond), std::move(then));
  return true;
}

void SimMember::block(Nanoseconds span_ns, std::function<void()> then) {
  blocked_ = true;
  thread_.after(span_ns, [this, then = std::move(then)] {
    blocked_ = false;
    then();
  });
}

// What arrives while it stands still is heard in the same turn.
void SimMember::hear() {
  while (!answers_.empty() || !packets_.empty()) {
    if (!answers_.empty()) {
      cluster_node_->answered(answers_.front());
      answers_.pop_front();
    } else {
      listen(std::move(packets_.front()));
      packets_.pop_front();
    }
    if (stand_still([this] { hear(); })) return;
  }
  step();
}

void SimMember::listen(Packet packet) {
  const cluster::Arrival arrival =
      cluster_node_->received(packet.bytes, node_endpoint(packet.client));
  if (packet.tampered && arrival != cluster::Arrival::kForged) {
    events_.violate("forgery", "a node took what no node has signed");
  }
  if (arrival != cluster::Arrival::kFresh) return;
  taken_.resize(std::max(taken_.size(), packet.number + 1));
  if (taken_[packet.number]) events_.violate("replay", "a node took another's datagram twice");
  taken_[packet.number] = true;
}

void SimMember::step() {
  while (cluster_node_->step()) {
    node_.expect_horizon(member()->phase() == MemberPhase::kOusted ? kNever : member()->horizon());
    if (duties_.get() != seen_duties_) {
      follow_duties();
      return block(random_.spread(kMicrosecond, kMillisecond), [this] { step(); });
    }
    if (stand_still([this] { step(); })) return;
  }
  end_turn();
}

void SimMember::follow_duties() {
  const bool had_duties = std::exchange(seen_duties_, duties_.get()) != nullptr;
  monitor_.forget([&](std::uint32_t key) {
    const SlotDuty& duty = duties_->slots[plan_.slots[key]];
    if (duty.state == DutyState::kForeign) return Monitor::Tenure::kOver;
    const bool same = had_duties && seen_epochs_[key] == duty.epoch;
    return same ? Monitor::Tenure::kGoesOn : Monitor::Tenure::kBegins;
  });
  seen_epochs_.clear();
  for (const std::uint16_t slot : plan_.slots) seen_epochs_.push_back(duties_->slots[slot].epoch);
}

void SimMember::end_turn() {
  const bool is_ousted = member()->phase() == MemberPhase::kOusted;
  if (is_ousted || cluster_node_->has_stopped()) {
    trace(is_ousted ? "ends: " + member()->trouble() : "ends in order");
    node_.crash();
    crashed();
    clocks_.crashed();
    if (is_ousted) ended_();
    return;
  }
  const bool has_input = !answers_.empty() || !packets_.empty() || !commands_.empty();
  plan_turn(events_.now_ns() +
            (has_input ? kMicrosecond : std::max(cluster_node_->wait_ns(), 50 * kMicrosecond)));
}

}  // namespace driftlock::sim
