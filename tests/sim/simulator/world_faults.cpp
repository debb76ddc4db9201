// World: what goes wrong in a run, and when.
#include <algorithm>

#include "tests/sim/simulator/world.hpp"

namespace driftlock::sim {
namespace {

// Longer than any lease with its lock delay.
constexpr Nanoseconds kRebuildNs = 6 * kSecond;

bool of_network(FaultKind kind) {
  return kind <= FaultKind::kOneWay;
}

bool of_cluster(FaultKind kind) {
  return kind >= FaultKind::kStoreDown && kind != FaultKind::kNodeLies && !sets_clocks(kind);
}

// The fault on the clients' network for a node that is mute, or cut off from everything.
Fault cut_from_clients(const Fault& fault) {
  Fault cut = fault;
  cut.kind = fault.kind == FaultKind::kNodeMute ? FaultKind::kOneWay : FaultKind::kPartition;
  cut.way = true;
  return cut;
}

template <typename Each>
void each_target(std::vector<std::unique_ptr<SimClient>>& clients, const Fault& fault,
                 Each&& each) {
  for (std::size_t i = 0; i < clients.size(); ++i) {
    if (fault.target < 0 || static_cast<std::size_t>(fault.target) == i) each(*clients[i]);
  }
}

template <typename Place, typename Each>
void each_node(std::vector<Place>& nodes, const Fault& fault, Each&& each) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (fault.node < 0 || static_cast<std::size_t>(fault.node) == i) each(nodes[i]);
  }
}

}  // namespace

void World::plan_injections() {
  for (std::uint32_t i = 0; i < faults_.size(); ++i) {
    if (options_.kept) {
      const auto& kept = *options_.kept;
      if (std::find(kept.begin(), kept.end(), i) == kept.end()) continue;
    }
    const Fault& fault = faults_[i];
    events_.at(fault.from_ns, [this, &fault, i] {
      events_.trace("fault " + std::to_string(i) + " begins: " + to_string(fault.kind) +
                    " target " + std::to_string(fault.target) + " node " +
                    std::to_string(fault.node + 1) + " size " + std::to_string(fault.size));
      if (!of_network(fault.kind)) ++totals_.injected[static_cast<std::size_t>(fault.kind)];
      inject(fault);
    });
    events_.at(fault.until_ns, [this, &fault, i] {
      events_.trace("fault " + std::to_string(i) + " ends: " + to_string(fault.kind));
      end(fault);
    });
  }
}

// Called before any node has started.
void World::plan_losses() {
  Random random(options_.seed, 16);
  for (std::uint64_t left = 1 + random.below(3); left > 0; --left) {
    const Nanoseconds at_ns =
        random.between(0, std::max(options_.duration_ns - kRebuildNs, kSecond));
    const auto put_back = std::make_shared<PutBack>(snapshot());
    if (random.chance(0.5))
      events_.at(random.between(0, at_ns + 1), [this, put_back] { *put_back = snapshot(); });
    const SimMachine::Loss loss{.trace = static_cast<SimMachine::Loss::Trace>(random.below(3)),
                                .is_copied = random.chance(0.4),
                                .reboots = random.chance(0.3)};
    // A single node that can notice the loss must wait for the earlier leases by itself.
    const bool returns_soon = loss.shows() && options_.nodes == 1 && random.chance(0.7);
    const Nanoseconds down_ns = returns_soon ? random.spread(kMillisecond, kSecond) : kRebuildNs;
    events_.at(at_ns + 1,
               [this, put_back, loss, down_ns] { lose_state(*put_back, loss, down_ns); });
  }
}

World::PutBack World::snapshot() {
  std::vector<std::function<void()>> parts;
  std::vector<cluster::LifeRecord> records;
  if (cluster_ != nullptr) parts.push_back(cluster_->snapshot());
  for (const Place& place : nodes_) {
    records.push_back(place.node->machine().record());
    if (place.single != nullptr) parts.push_back(place.single->snapshot());
  }
  return [this, parts, records](const SimMachine::Loss& loss) {
    for (const auto& put_back : parts) put_back();
    for (Place& place : nodes_) place.node->machine().put_back(records[place.index], loss);
  };
}

void World::lose_state(const PutBack& put_back, const SimMachine::Loss& loss, Nanoseconds down_ns) {
  events_.trace("all state is lost");
  has_lost_state_ = true;
  for (Place& place : nodes_) {
    if (place.node->up()) crash(place);
    if (loss.reboots) place.single != nullptr ? place.single->reboot() : place.node->reboot();
  }
  put_back(loss);
  down_until_ns_ = std::max(down_until_ns_, events_.now_ns() + down_ns);
  oracle_.kept().lose_stored(down_until_ns_);
  events_.at(down_until_ns_, [this] {
    for (Place& place : nodes_) {
      if (!place.node->up()) start(place);
    }
  });
}

void World::inject(const Fault& fault, Place& place) {
  SimNode& node = *place.node;
  switch (fault.kind) {
    case FaultKind::kNodeCrash:
      if (node.up()) crash(place);
      return;
    case FaultKind::kNodeFreeze:
      return node.freeze(fault.until_ns);
    case FaultKind::kNodeSuspect:
      ++place.suspects;
      node.time().suspect_ns = static_cast<Nanoseconds>(fault.size);
      return node.time().publish();
    case FaultKind::kNodeHoldover:
      ++place.holdovers;
      node.time().holdover = true;
      return;
    case FaultKind::kNodeLies:
      node.time().lies = {static_cast<Nanoseconds>(fault.size), fault.from_ns,
                          fault.way ? (fault.until_ns - fault.from_ns) / 2 : 0};
      return node.time().publish();
    case FaultKind::kNodeSetBack:
      return node.time().step(std::exchange(place.is_set_back, true) ? 0 : -3600 * kSecond);
    case FaultKind::kNodeLost:
      ++place.losts;
      node.time().lost = true;
      return node.time().publish();
    default:
      return;
  }
}

// Each clock follows within the first third of the fault. If the source returns, each follows again
// within the last third.
void World::step_source(const Fault& fault) {
  events_.source_has_stepped = true;
  Random random(options_.seed, static_cast<std::uint64_t>(fault.from_ns));
  const Nanoseconds apart_ns = random.chance(0.3) ? 0 : (fault.until_ns - fault.from_ns) / 3;
  const Nanoseconds doubt_ns = random.chance(0.3) ? 0 : 8 * 100 * kMillisecond;  // eight samples
  const auto follow = [&](NodeTime& time, Nanoseconds from_ns, Nanoseconds by_ns) {
    const Nanoseconds at_ns = from_ns + random.between(0, apart_ns + 1);
    events_.at(at_ns, [&time, by_ns] { time.doubted_ns += by_ns; });
    events_.at(at_ns + doubt_ns, [&time, by_ns] {
      time.doubted_ns -= by_ns;
      time.step(by_ns);
    });
  };
  for (Place& place : nodes_) {
    const auto by_ns = static_cast<Nanoseconds>(fault.size);
    follow(place.node->time(), fault.from_ns, by_ns);
    if (fault.way && fault.kind == FaultKind::kSourceStep)
      follow(place.node->time(), fault.until_ns - apart_ns, -by_ns);
  }
}

// A single node's disk may fail instead.
void World::harm_disk(const Fault& fault) {
  each_node(nodes_, fault, [&](Place& place) {
    if (place.single != nullptr && fault.way) return place.node->fail_disk(fault.until_ns);
    place.node->stall_disk(fault.until_ns);
  });
}

bool World::sets_any_clock() const {
  return std::ranges::any_of(faults_, sets_clocks, &Fault::kind);
}

void World::inject(const Fault& fault) {
  const auto offset_ns = static_cast<Nanoseconds>(fault.size);
  switch (fault.kind) {
    case FaultKind::kSourceStep:
    case FaultKind::kLeapSecond:
      return step_source(fault);
    case FaultKind::kNodeCrash:
    case FaultKind::kNodeFreeze:
    case FaultKind::kNodeSuspect:
    case FaultKind::kNodeHoldover:
    case FaultKind::kNodeLost:
    case FaultKind::kNodeLies:
    case FaultKind::kNodeSetBack:
      return each_node(nodes_, fault, [&](Place& place) { inject(fault, place); });
    case FaultKind::kClientCrash:
      return each_target(clients_, fault, [&](SimClient& client) {
        fault.size == kEndsInOrder ? client.close_session() : client.crash();
      });
    case FaultKind::kClientPause:
      return each_target(clients_, fault, [&](SimClient& client) { client.pause(fault.until_ns); });
    case FaultKind::kClockOffset:
      return each_target(clients_, fault, [&](SimClient& client) { client.set_offset(offset_ns); });
    case FaultKind::kClockStep:
      return each_target(clients_, fault, [&](SimClient& client) { client.step(offset_ns); });
    case FaultKind::kClockDrift:
      return each_target(clients_, fault, [&](SimClient& client) { client.set_drift(fault.size); });
    case FaultKind::kClockWalk:
      return each_target(clients_, fault,
                         [&](SimClient& client) { client.walk(fault_random_, true); });
    case FaultKind::kDiskStall:
      return harm_disk(fault);
    case FaultKind::kEavesdropper:
      network_.begin(fault);
      return cluster_->begin(fault);
    case FaultKind::kNodeMute:
    case FaultKind::kNodeCut:
      network_.begin(cut_from_clients(fault));
      return cluster_->begin(fault);
    default:
      return of_cluster(fault.kind) ? cluster_->begin(fault) : network_.begin(fault);
  }
}

// The wrong clock is corrected by a step, at the latest when the faults are over.
void World::start_after(const Fault& fault, Place& place) {
  Random random(options_.seed, static_cast<std::uint64_t>(fault.until_ns) + place.index);
  // After a reboot, only the time of day tells a single node when its kept locks end.
  const bool needs_time = (options_.keeps_locks || options_.resumes) && sets_any_clock();
  if (place.single != nullptr && !needs_time && random.chance(0.15) && !options_.confines)
    place.single->reboot();
  const bool spares_single = place.single != nullptr && (options_.keeps_locks || options_.resumes);
  if (!options_.reboots || spares_single || (place.index != 0 && random.chance(0.5)))
    return start(place);
  const auto correct = [&place] { place.node->time().step(-std::exchange(place.wrong_ns, 0)); };
  correct();
  if (place.index == 0 && events_.now_ns() < options_.duration_ns) {
    events_.source_has_stepped = events_.step_is_counted = had_wrong_clock_ = true;
    place.wrong_ns = (random.chance(0.5) ? 1 : -1) * random.spread(kSecond / 2, 86'400 * kSecond);
    place.node->time().step(place.wrong_ns);
    events_.trace("node 1 reboots, off by " + std::to_string(place.wrong_ns / kMillisecond) +
                  " ms");
    events_.at(
        std::min(events_.now_ns() + random.spread(kSecond, 60 * kSecond), options_.duration_ns),
        correct);
  }
  if (place.single != nullptr) {
    place.single->reboot(random.chance(0.7));
  } else {
    place.node->reboot();
  }
  start(place);
}

void World::end(const Fault& fault, Place& place) {
  SimNode& node = *place.node;
  switch (fault.kind) {
    case FaultKind::kAllStop:
    case FaultKind::kNodeRestart:
      if (node.up()) crash(place);  // it did not end in time
      return start_after(fault, place);
    case FaultKind::kNodeCrash:
      if (!node.up()) start_after(fault, place);
      return;
    case FaultKind::kNodeSuspect:
      if (--place.suspects == 0) node.time().suspect_ns = 0;
      return;
    case FaultKind::kNodeHoldover:
      if (--place.holdovers == 0) node.time().holdover = false;
      return node.time().publish();
    case FaultKind::kNodeLies:
      node.time().lies = {};
      return;
    case FaultKind::kNodeSetBack:
      return node.time().step(std::exchange(place.is_set_back, false) ? 3600 * kSecond : 0);
    case FaultKind::kNodeLost:
      if (--place.losts == 0) node.time().lost = false;
      return node.time().publish();
    default:
      return;
  }
}

void World::end(const Fault& fault) {
  switch (fault.kind) {
    case FaultKind::kStorePutBack:
      oracle_.kept().lose_stored(events_.now_ns());
      return cluster_->end(fault);
    case FaultKind::kDiskStall:
      return;
    case FaultKind::kEavesdropper:
      network_.end(fault);
      return cluster_->end(fault);
    case FaultKind::kNodeMute:
    case FaultKind::kNodeCut:
      network_.end(cut_from_clients(fault));
      return cluster_->end(fault);
    case FaultKind::kNodeCrash:
    case FaultKind::kAllStop:
    case FaultKind::kNodeRestart:
    case FaultKind::kNodeFreeze:
    case FaultKind::kNodeSuspect:
    case FaultKind::kNodeHoldover:
    case FaultKind::kNodeLost:
    case FaultKind::kNodeLies:
    case FaultKind::kNodeSetBack:
      return each_node(nodes_, fault, [&](Place& place) { end(fault, place); });
    case FaultKind::kClientCrash:
      return each_target(clients_, fault, [](SimClient& client) {
        if (client.down()) client.start();
      });
    case FaultKind::kClockDrift:
      return each_target(clients_, fault, [](SimClient& client) { client.set_drift(0.1); });
    case FaultKind::kClockWalk:
      return each_target(clients_, fault,
                         [&](SimClient& client) { client.walk(fault_random_, false); });
    default:
      if (of_network(fault.kind)) network_.end(fault);
      if (of_cluster(fault.kind)) cluster_->end(fault);
      return;
  }
}

}  // namespace driftlock::sim
