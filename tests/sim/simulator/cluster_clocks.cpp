// Follows src/node/threads/gossip_thread.cpp; what is judged is judged in src/cluster.
#include "tests/sim/simulator/cluster_clocks.hpp"

#include <algorithm>

namespace driftlock::sim {
namespace {

constexpr std::size_t kQueueMax = 64;

std::string in_us(Nanoseconds ns) {
  return std::to_string(ns / kMicrosecond) + " us";
}

}  // namespace

SimGossip::SimGossip(Events& events, SimNode& node, Network& network, const Plan& plan)
    : events_(events),
      node_(node),
      network_(network),
      plan_(plan),
      thread_(events, node, Random(plan.seed, 21)),
      send_([this](Outgoing& out) {
        Packet packet;
        packet.client = plan_.index;
        packet.node = node_at({out.to.ipv4, out.to.udp_port, {}});
        packet.to_node = true;
        const auto bytes = out.finish(plan_.key, ensemble_->scale().at(node_.time().ticks()));
        packet.bytes.assign(bytes.begin(), bytes.end());
        network_.send(std::move(packet));
      }) {
  node_.time().adjust_by([this](ClockSnapshot& snapshot) { return widen(snapshot); });
}

void SimGossip::started(std::uint32_t id) {
  thread_.begin_life();
  ClockEnsembleOptions options;
  options.gossip.self = id;
  options.gossip.epoch = node_.epoch();
  options.gossip.key = plan_.key;
  options.gossip.interval_ns = plan_.interval_ns;
  options.gossip.exchanges = 1;
  // As in the daemon, no two lives have the same nonces, even if a lost state repeats an epoch.
  life_ = std::max(life_ + 1, node_.epoch());
  options.gossip.seed = plan_.seed + life_;
  ensemble_.emplace(options, PeerList{}, LocalScale{.ticks_begin = node_.time().ticks()});
  arrivals_.clear();
  owns_ = covered_ = false;
  next_turn_ns_ = kNever;
  plan_turn(events_.now_ns());
}

void SimGossip::crashed() {
  thread_.begin_life();
  ensemble_.reset();
}

void SimGossip::receive(Packet packet) {
  if (!ensemble_ || arrivals_.size() >= kQueueMax) return;
  arrivals_.push_back({std::move(packet), node_.time().ticks()});
  plan_turn(events_.now_ns() + 20 * kMicrosecond);
}

void SimGossip::plan_turn(Nanoseconds when_ns) {
  if (when_ns >= next_turn_ns_) return;
  next_turn_ns_ = when_ns;
  thread_.after(when_ns - events_.now_ns(), [this, when_ns] {
    if (when_ns == next_turn_ns_) turn();
  });
}

LocalNow SimGossip::now() const {
  return ensemble_->now(node_.time().own(), node_.time().ticks());
}

void SimGossip::turn() {
  next_turn_ns_ = kNever;
  ensemble_->step(now(), send_);
  for (const Arrival& arrival : std::exchange(arrivals_, {})) {
    ensemble_->receive(arrival.packet.bytes, ensemble_->scale().at(arrival.ticks), now(), send_);
  }
  const ClockEnsemble::Look& look = ensemble_->look(now(), {}, owns_, send_);
  if (ensemble_->margin().ticks == ensemble_->scale().ticks_at(look.now.local_ns)) {
    covered_ = look.fused.voters >= 2 && look.fused.faulty_allowed >= plan_.liars_max;
  }
  AdjustmentChange change;
  while (ensemble_->next_change(change)) {
    events_.trace("node " + std::to_string(plan_.index + 1) + " clock: " +
                  gossip::to_string(change.from) + " -> " + gossip::to_string(change.to) + ", " +
                  gossip::to_string(change.reason) + ", off by " + in_us(change.offset_ns));
  }
  PeerFinding ignored;
  while (ensemble_->next_finding(ignored)) {
  }
  const Nanoseconds due_ns = ensemble_->due_local_ns() - look.now.local_ns;
  plan_turn(events_.now_ns() + std::clamp(due_ns, kMillisecond, plan_.interval_ns));
}

// What the cluster says together is true as long as no more clocks lie than may. A node that has
// not heard the others of late is on its own, and cannot know that its source lies: false is
// answered.
bool SimGossip::widen(ClockSnapshot& snapshot) const {
  if (snapshot.state == ClockState::kLost) return true;  // it states no bound
  const Interval own{snapshot.hard_earliest_ns, snapshot.hard_latest_ns};
  if (ensemble_) apply_margin(ensemble_->margin(), snapshot);
  const Interval bound{snapshot.hard_earliest_ns, snapshot.hard_latest_ns};
  if (events_.source_has_stepped || bound.contains(events_.true_tai())) return true;
  const bool heard =
      ensemble_ && covered_ && ensemble_->margin().known &&
      ensemble_->margin().age_ns(snapshot.anchor_ticks, 1.0) < ClockMargin::kAgeMax * 0.99;
  if (heard) {
    events_.violate(
        "clock",
        "node " + std::to_string(plan_.index + 1) + "'s bound misses the truth by " +
            in_us(
                std::max(bound.earliest - events_.true_tai(), events_.true_tai() - bound.latest)) +
            ", its source by " +
            in_us(std::max(own.earliest - events_.true_tai(), events_.true_tai() - own.latest)));
  }
  return false;
}

std::string SimGossip::describe() const {
  return ensemble_ ? gossip::to_string(ensemble_->adjustment().stage()) : "down";
}

}  // namespace driftlock::sim
