#include "tests/sim/simulator/cluster.hpp"

#include <algorithm>

#include "src/gossip/fusion.hpp"

namespace driftlock::sim {
namespace {

// The same between two nodes, as the network between them knows it.
std::vector<Fault> between_nodes(const Fault& fault) {
  Fault there = fault;
  Fault back = fault;
  std::swap(back.target, back.node);
  switch (fault.kind) {
    case FaultKind::kPeerCut:
    case FaultKind::kNodeCut:
      there.kind = back.kind = FaultKind::kPartition;
      return {there, back};
    case FaultKind::kEavesdropper:
    case FaultKind::kPeerHeld:
      return {there};
    case FaultKind::kPeerOneWay:
      there.kind = FaultKind::kPartition;
      return {there};
    case FaultKind::kPeerLoss:
      there.kind = back.kind = fault.way ? FaultKind::kLoss : FaultKind::kDuplication;
      return {there, back};
    case FaultKind::kPeerDelay:
      there.kind = back.kind = fault.way ? FaultKind::kDelay : FaultKind::kReordering;
      return {there, back};
    default:
      return {};
  }
}

constexpr Nanoseconds kFusedNs = 200 * kMillisecond;
constexpr Nanoseconds kStartedAgainNs = kSecond;

}  // namespace

Cluster::Cluster(Events& events, const SimOptions& options, std::vector<Place> places,
                 std::vector<std::uint16_t> slots, Network& to_clients, SimTotals& totals)
    : events_(events),
      random_(options.seed, 11),
      returns_(options.seed, 14),
      places_(std::move(places)),
      slots_(slots),
      to_clients_(to_clients),
      store_(events, Random(options.seed, 12), options.nodes, totals),
      peers_(events, Random(options.seed, 13), options.nodes, options.nodes, totals),
      gossip_(events, Random(options.seed, 15), options.nodes, options.nodes, totals),
      ownership_(events, slots, options.nodes, options.has_standbys(),
                 [this](std::uint32_t node, bool with_clock) {
                   return members_[node]->view(with_clock);
                 }) {
  MemberPlan plan = member_plan(std::move(slots), options.survive);
  plan.options.encrypts = options.seed % 16 == 0;
  plan.options.has_safeguards = options.has_safeguards;
  plan.options.member.has_standbys = options.has_standbys();
  for (std::uint32_t i = 0; i < places_.size(); ++i) {
    plan.index = i;
    clocks_.push_back(
        std::make_unique<SimGossip>(events, *places_[i].node, gossip_,
                                    SimGossip::Plan{.index = i,
                                                    .key = plan.options.keys.front(),
                                                    .liars_max = options.nodes / 3,
                                                    .seed = options.seed * 1000 + i}));
    members_.push_back(std::make_unique<SimMember>(events, *places_[i].node, *places_[i].monitor,
                                                   store_, peers_, *clocks_[i], plan,
                                                   Random(options.seed, 5000 + i)));
    members_[i]->on_end([this, i] {  // by its service manager
      events_.after(kStartedAgainNs, [this, i] {
        if (!places_[i].node->up()) start_again(i);
      });
    });
    watch(i);
  }
  const cluster::MemberOptions& member = plan.options.member;
  store_.set_outage(member.grace_ns + member.ownership_ns + 500 * kMillisecond);
  // In the other runs it fails a request at its first timeout, as an etcd without a leader may.
  if (options.survive || options.seed % 3 == 1) store_.be_patient(member.grace_ns, options.survive);
  store_.connect([this](std::uint32_t node, std::uint64_t life, cluster::CoordinatorAnswer answer) {
    members_[node]->answered(life, std::move(answer));
  });
  if (options.faults[static_cast<std::size_t>(FaultKind::kNodeFreeze)]) {
    store_.on_swap_held([this](std::uint32_t node) { freeze_next_owner(node); });
  }
  peers_.connect([this](Packet packet) { members_[packet.node]->receive(std::move(packet)); },
                 [](const Packet&) {});
  gossip_.connect([this](Packet packet) { clocks_[packet.node]->receive(std::move(packet)); },
                  [](const Packet&) {});
}

MemberPlan Cluster::member_plan(std::vector<std::uint16_t> slots, bool has_defaults) {
  MemberPlan plan;
  plan.slots = std::move(slots);
  plan.options.keys = {SecretKey{{random_.next(), random_.next(), random_.next(), random_.next()}}};
  plan.options.slicing = {.records = 3, .slices = 1, .kept_page = 2};
  plan.options.member.widest_bound_ns = 2 * NodeTime::kLostNs;
  if (has_defaults) return plan;
  cluster::MemberOptions& options = plan.options.member;
  options.ownership_ns = random_.spread(100 * kMillisecond, kSecond);
  options.renew_ns = options.ownership_ns / 3;
  options.grace_ns = random_.spread(500 * kMillisecond, 5 * kSecond);
  options.term_default_ns = kSecond;
  options.rebalance = random_.chance(0.8);
  options.rebalance_after_ns = random_.spread(200 * kMillisecond, 2 * kSecond);
  options.move_slots_max = random_.chance(0.5) ? 128 : kSlotCount;
  plan.options.silence_ns = random_.spread(50 * kMillisecond, kSecond);
  plan.options.drain_ns = random_.spread(500 * kMillisecond, 5 * kSecond);
  return plan;
}

void Cluster::watch(std::uint32_t node) {
  const Place place = places_[node];
  place.node->on_turn([this, node, place] {
    ownership_.turned(node, place.monitor->promised_last_turn());
    members_[node]->lcore_turned();
  });
  place.monitor->on_grant([this, node](std::uint32_t key, std::uint64_t token) {
    ownership_.granted(node, key, token);
    if (grants_moved_ != 0 && returns_.chance(grants_moved_)) move_granted(node, key);
  });
}

template <typename Each>
void Cluster::each_member(const Fault& fault, Each&& each) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    if (fault.node < 0 || static_cast<std::size_t>(fault.node) == i) each(*members_[i]);
  }
}

void Cluster::move_by_hand(const Fault& fault) {
  for (std::uint32_t i = 0; i < members_.size(); ++i) {
    if (fault.node >= 0 && static_cast<std::uint32_t>(fault.node) != i) continue;
    auto first = static_cast<std::uint16_t>(random_.below(kSlotCount));
    if (returns_.chance(0.7)) first = slots_[returns_.below(slots_.size())];  // some lock's
    move_slots(i, first, static_cast<std::uint32_t>(fault.size));
  }
}

// Away and soon back, as often as not: who hears late of the first finds its slots under a newer
// epoch and has never seen them go.
void Cluster::move_slots(std::uint32_t from, std::uint16_t first, std::uint32_t count) {
  const std::size_t to = random_.below(members_.size());
  members_[from]->move(first, count, static_cast<cluster::NodeId>(to + 1));
  if (!returns_.chance(0.5)) return;
  events_.after(returns_.spread(5 * kMillisecond, 500 * kMillisecond),
                [this, first, count, to, from] {
                  members_[to]->move(first, count, static_cast<cluster::NodeId>(from + 1));
                });
}

void Cluster::move_granted(std::uint32_t node, std::uint32_t key) {
  events_.trace("the slot of k" + std::to_string(key) + " is moved behind its grant");
  move_slots(node, slots_[key], 1);
  const Fault held{.kind = FaultKind::kGrantMoved,
                   .from_ns = events_.now_ns(),
                   .until_ns = events_.now_ns() + returns_.spread(10 * kMillisecond, kSecond),
                   .node = static_cast<int>(node)};
  to_clients_.begin(held);
  events_.at(held.until_ns, [this, held] { to_clients_.end(held); });
}

// Chance alone seldom silences a node just while slots are on their way to it.
void Cluster::freeze_next_owner(std::uint32_t giver) {
  const cluster::MoveOrder* move = members_[giver]->member()->moving();
  if (move == nullptr) return;
  SimNode& next = *places_[move->to.node - 1].node;
  if (next.frozen() || returns_.chance(0.5)) return;
  next.freeze(events_.now_ns() + returns_.between(0, 2 * kSecond));
}

// The node whose counter is behind renews until both are equal: a drain that is undone at once
// makes it do so. Then each gives the other slots.
void Cluster::cross(std::uint32_t node, Nanoseconds until_ns) {
  if (events_.now_ns() >= until_ns) return;
  SimMember& one = *members_[node];
  SimMember& other = *members_[(node + 1) % members_.size()];
  if (one.last_request() == other.last_request()) {
    events_.trace("two nodes with equal counters hand over to each other");
    one.move(0, kSlotCount / 2, other.id());
    return other.move(kSlotCount / 2, kSlotCount / 2, one.id());
  }
  SimMember& behind = one.last_request() < other.last_request() ? one : other;
  behind.drain(true);
  behind.drain(false);
  events_.after(2 * kMillisecond, [this, node, until_ns] { cross(node, until_ns); });
}

void Cluster::start_again(std::uint32_t node) {
  if (places_[node].node->up()) {
    places_[node].node->crash();
    crashed(node);
  }
  places_[node].node->decide_start();
  places_[node].node->start();
  started(node);
}

// Where that node is down just now, it will come back under the other's id.
void Cluster::copy(const Fault& fault) {
  const auto copy = static_cast<std::uint32_t>(fault.target);
  members_[copy]->configure(static_cast<cluster::NodeId>(fault.node + 1));
  if (places_[copy].node->up()) start_again(copy);
}

std::function<void()> Cluster::snapshot() {
  std::vector<std::function<void()>> parts{store_.snapshot()};
  for (const auto& member : members_) parts.push_back(member->snapshot());
  return [this, parts] {
    for (const auto& put_back : parts) put_back();
    ownership_.forget_epochs();
  };
}

void Cluster::begin(const Fault& fault) {
  for (const Fault& each : between_nodes(fault)) {
    peers_.begin(each);
    gossip_.begin(each);
  }
  switch (fault.kind) {
    case FaultKind::kDrain:
      return each_member(fault, [](SimMember& member) { member.drain(true); });
    case FaultKind::kMove:
      return move_by_hand(fault);
    case FaultKind::kCrossing:
      return cross(static_cast<std::uint32_t>(fault.node), fault.until_ns);
    case FaultKind::kAllStop:
    case FaultKind::kNodeRestart:
      return each_member(fault, [](SimMember& member) { member.stop(); });
    case FaultKind::kThreadStall:
      return each_member(fault, [&fault](SimMember& member) {
        member.stall(fault.way ? fault.size : 0);
        member.stall_at_lease_end(true);
      });
    case FaultKind::kBusyThread:
      return each_member(fault, [&fault](SimMember& member) { member.be_busy(fault.size); });
    case FaultKind::kNodeCopied:
      return copy(fault);
    case FaultKind::kGrantMoved:
      grants_moved_ = fault.size;
      return;
    default:
      return store_.begin(fault);
  }
}

void Cluster::end(const Fault& fault) {
  for (const Fault& each : between_nodes(fault)) {
    peers_.end(each);
    gossip_.end(each);
  }
  if (fault.kind == FaultKind::kDrain) {
    return each_member(fault, [](SimMember& member) { member.drain(false); });
  }
  if (fault.kind == FaultKind::kThreadStall) {
    return each_member(fault, [](SimMember& member) {
      member.stall(0);
      member.stall_at_lease_end(false);
    });
  }
  if (fault.kind == FaultKind::kBusyThread)
    return each_member(fault, [](SimMember& member) { member.be_busy(0); });
  if (fault.kind == FaultKind::kGrantMoved) grants_moved_ = 0;
  if (fault.kind == FaultKind::kNodeCopied) {
    const auto copy = static_cast<std::uint32_t>(fault.target);
    members_[copy]->configure(static_cast<cluster::NodeId>(copy + 1));
    return start_again(copy);
  }
  store_.end(fault);
}

void Cluster::watch_clocks() {
  if (events_.source_has_stepped) return;
  fuse_clocks();
  events_.after(kFusedNs, [this] { watch_clocks(); });
}

// Up to a third of them lie: their bounds are as narrow as the others' and miss the truth.
void Cluster::fuse_clocks() {
  std::vector<FusionSource> sources;
  std::size_t voters = 0;
  for (std::uint32_t i = 0; i < places_.size(); ++i) {
    if (!places_[i].node->up()) continue;
    const ClockReading now = places_[i].node->read();
    FusionSource source;
    source.id = i + 1;
    source.hard = now.state == ClockState::kLost ? Interval{kLongAgo, kNever} : now.tai;
    source.estimate_ns = now.tai.middle();
    source.sigma_ns = static_cast<double>(now.tai.half_width()) / 3.0 + 1.0;
    voters += now.state == ClockState::kLost ? 0 : 1;
    sources.push_back(source);
  }
  const std::size_t liars = voters == 0 ? 0 : (voters - 1) / 3;
  std::size_t lying = 0;
  for (FusionSource& source : sources) {
    const bool states = source.hard.earliest != kLongAgo;
    if (!states || lying == liars || !random_.chance(0.5)) continue;
    ++lying;
    const Nanoseconds off =
        random_.spread(2 * source.hard.half_width() + kMicrosecond, 10 * kSecond);
    const Nanoseconds way = random_.chance(0.5) ? off : -off;
    source.hard = {source.hard.earliest + way, source.hard.latest + way};
    source.estimate_ns += way;
  }
  const Fused fused = fuse(sources, liars);
  if (voters == 0 || fused.hard.contains(events_.true_tai())) return;
  events_.violate("fusion", "the fused bound of " + std::to_string(voters) + " clocks, " +
                                std::to_string(lying) + " of them lying, misses the truth");
}

bool Cluster::whole() const {
  std::uint32_t served = 0;
  for (const auto& member : members_) {
    const cluster::Member* in = member->member();
    if (in == nullptr || in->phase() != cluster::MemberPhase::kMember) return false;
    if (in->tenure().lease().lapsed() || in->self().state != cluster::NodeState::kUp) return false;
    const NodeView view = member->view();
    if (view.duties == nullptr || view.now.tai.latest >= view.serve_until_tai_ns) continue;
    served += static_cast<std::uint32_t>(
        std::count_if(view.duties->slots.begin(), view.duties->slots.end(),
                      [](const SlotDuty& duty) { return duty.state == DutyState::kServed; }));
  }
  return served == kSlotCount;
}

std::string Cluster::describe() const {
  std::string text;
  for (const auto& member : members_) text += " [" + member->describe() + "]";
  return text;
}

}  // namespace driftlock::sim
