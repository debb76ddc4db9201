// The faults of a seed. Swarm testing (A. Groce et al., ISSTA 2012): each seed leaves some kinds
// out, because what one fault provokes another may hide.
#include <algorithm>

#include "src/base/random.hpp"
#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {
namespace {

struct Kind {
  FaultKind kind;
  const char* name;
  double per_second;  // mean number, where the kind is in
  Nanoseconds shortest_ns;
  Nanoseconds longest_ns;
  bool of_client;
};
constexpr auto kFirstOfCluster = FaultKind::kStoreDown;

constexpr std::array<Kind, kFaultKinds> kKinds{{
    {FaultKind::kLoss, "loss", 0.3, 100 * kMillisecond, 5 * kSecond, true},
    {FaultKind::kDuplication, "dup", 0.2, 100 * kMillisecond, 5 * kSecond, true},
    {FaultKind::kReordering, "reorder", 0.3, 100 * kMillisecond, 5 * kSecond, true},
    {FaultKind::kDelay, "delay", 0.4, 100 * kMillisecond, 4 * kSecond, true},
    {FaultKind::kCorruption, "corrupt", 0.2, 100 * kMillisecond, 5 * kSecond, true},
    {FaultKind::kReplay, "replay", 0.2, 100 * kMillisecond, 5 * kSecond, true},
    {FaultKind::kPartition, "partition", 0.4, 50 * kMillisecond, 4 * kSecond, true},
    {FaultKind::kOneWay, "oneway", 0.4, 50 * kMillisecond, 4 * kSecond, true},
    {FaultKind::kNodeCrash, "node-crash", 0.08, 10 * kMillisecond, 2 * kSecond, false},
    {FaultKind::kNodeFreeze, "node-freeze", 0.15, 10 * kMillisecond, 2 * kSecond, false},
    {FaultKind::kNodeSuspect, "node-suspect", 0.25, 200 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kNodeHoldover, "node-holdover", 0.15, 500 * kMillisecond, 6 * kSecond, false},
    {FaultKind::kNodeLost, "node-lost", 0.12, 50 * kMillisecond, 3 * kSecond, false},
    {FaultKind::kClientCrash, "client-crash", 0.2, 10 * kMillisecond, 2 * kSecond, true},
    {FaultKind::kClientPause, "client-pause", 0.5, 50 * kMillisecond, 4 * kSecond, true},
    {FaultKind::kClockOffset, "clock-offset", 0.2, kSecond, 10 * kSecond, true},
    {FaultKind::kClockStep, "clock-step", 0.2, kMillisecond, kMillisecond, true},
    {FaultKind::kClockDrift, "clock-drift", 0.4, kSecond, 10 * kSecond, true},
    {FaultKind::kClockWalk, "clock-walk", 0.2, kSecond, 10 * kSecond, true},
    {FaultKind::kStoreDown, "etcd-down", 0.1, 100 * kMillisecond, 6 * kSecond, false},
    {FaultKind::kStoreElection, "etcd-election", 0.15, 50 * kMillisecond, 2 * kSecond, false},
    {FaultKind::kStoreCut, "etcd-cut", 0.25, 50 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kStoreOneWay, "etcd-oneway", 0.25, 50 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kStoreDelay, "etcd-delay", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kStoreLost, "etcd-lost", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kStoreLate, "etcd-late", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kStoreDouble, "etcd-double", 0.1, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kWatchLost, "watch-lost", 0.15, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kWatchLag, "watch-lag", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kPeerCut, "peer-cut", 0.3, 50 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kPeerOneWay, "peer-oneway", 0.3, 50 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kPeerLoss, "peer-loss", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kPeerDelay, "peer-delay", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kNodeCut, "node-cut", 0.15, 50 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kNodeLies, "node-lies", 0.15, kSecond, 10 * kSecond, false},
    {FaultKind::kNodeRestart, "node-restart", 0.1, 500 * kMillisecond, 4 * kSecond, false},
    {FaultKind::kDrain, "drain", 0.1, 500 * kMillisecond, 6 * kSecond, false},
    {FaultKind::kMove, "move", 0.4, kMillisecond, 10 * kMillisecond, false},
    {FaultKind::kStoreHeld, "etcd-held", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kStorePutBack, "etcd-put-back", 0.03, 10 * kMillisecond, 10 * kSecond, false},
    {FaultKind::kThreadStall, "thread-stall", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kNodeCopied, "node-copied", 0.05, 500 * kMillisecond, 10 * kSecond, false},
    {FaultKind::kNodeSetBack, "node-set-back", 0.05, 500 * kMillisecond, 10 * kSecond, false},
    {FaultKind::kEavesdropper, "eavesdropper", 0.05, 2 * kSecond, 20 * kSecond, false},
    {FaultKind::kGrantMoved, "grant-moved", 0.1, 100 * kMillisecond, 3 * kSecond, false},
    {FaultKind::kPeerHeld, "peer-held", 0.2, 100 * kMillisecond, 1500 * kMillisecond, false},
    {FaultKind::kBusyThread, "busy-thread", 0.2, 100 * kMillisecond, 5 * kSecond, false},
    {FaultKind::kStoreSlow, "etcd-slow", 0.1, kSecond, 10 * kSecond, false},
    {FaultKind::kDiskStall, "disk-stall", 0.05, kSecond, 10 * kSecond, false},
    {FaultKind::kNodeMute, "node-mute", 0.05, 500 * kMillisecond, 6 * kSecond, false},
    {FaultKind::kAllStop, "all-stop", 0.03, 500 * kMillisecond, 3 * kSecond, false},
    {FaultKind::kCrossing, "crossing", 0.1, 500 * kMillisecond, 3 * kSecond, false},
    {FaultKind::kSourceStep, "source-step", 0.04, 100 * kMillisecond, 12 * kSecond, false},
    {FaultKind::kLeapSecond, "leap-second", 0.01, kMillisecond, 200 * kMillisecond, false},
}};

double size_of(FaultKind kind, Random& random) {
  switch (kind) {
    case FaultKind::kLoss:
      return random.chance(0.3) ? random.uniform() : random.uniform() * 0.3;
    case FaultKind::kDuplication:
    case FaultKind::kCorruption:
    case FaultKind::kReplay:
    case FaultKind::kEavesdropper:
    case FaultKind::kStoreDouble:
    case FaultKind::kGrantMoved:
      return random.uniform() * 0.3;
    case FaultKind::kReordering:  // extra delay, ns
      return static_cast<double>(random.spread(100 * kMicrosecond, 200 * kMillisecond));
    case FaultKind::kDelay:
    case FaultKind::kPeerDelay:
      return static_cast<double>(random.spread(kMillisecond, 1500 * kMillisecond));
    case FaultKind::kNodeSuspect:  // half width, ns
      return static_cast<double>(random.spread(kMillisecond, 400 * kMillisecond));
    case FaultKind::kClockOffset:
    case FaultKind::kClockStep:
      return random.both_ways() *
             static_cast<double>(random.spread(kMillisecond, 100'000 * kSecond));
    case FaultKind::kNodeLies:
      return (random.chance(0.5) ? 1.0 : -1.0) *
             static_cast<double>(random.spread(10 * kMicrosecond, 10 * kSecond));
    case FaultKind::kSourceStep:
      return (random.chance(0.5) ? 1.0 : -1.0) *
             static_cast<double>(random.spread(kMillisecond, 86'400 * kSecond));
    case FaultKind::kLeapSecond:
      return static_cast<double>(random.chance(0.8) ? -kSecond : kSecond);
    case FaultKind::kStoreSlow:  // ns
      return static_cast<double>(random.spread(50 * kMillisecond, 2 * kSecond));
    case FaultKind::kStoreDelay:  // ns
      return static_cast<double>(random.spread(kMillisecond, 400 * kMillisecond));
    case FaultKind::kStoreLost:
    case FaultKind::kStoreLate:
    case FaultKind::kStoreHeld:
    case FaultKind::kThreadStall:
    case FaultKind::kBusyThread:
    case FaultKind::kStorePutBack:  // below a third: emptied
    case FaultKind::kWatchLost:
    case FaultKind::kWatchLag:
    case FaultKind::kPeerLoss:
      return random.uniform();
    case FaultKind::kMove:  // slots
      return static_cast<double>(1 + random.below(300));
    case FaultKind::kClockDrift:  // of the bound
      return random.chance(0.5) ? 1.0 : -1.0;
    default:
      return 0;
  }
}

// Which node it strikes; of the network's and of what stands between nodes, often all.
void choose_node(Fault& fault, std::uint32_t nodes, Random& random) {
  const auto any = [&] { return static_cast<int>(random.below(nodes)); };
  if (fault.kind <= FaultKind::kOneWay) {
    if (random.chance(0.5)) fault.node = any();
  } else if (fault.kind >= FaultKind::kNodeCrash && fault.kind <= FaultKind::kNodeLost) {
    fault.node = random.chance(0.05) ? -1 : any();
  } else if (fault.kind == FaultKind::kNodeLies) {
    fault.node = static_cast<int>(random.below(std::max(nodes / 3, 1U)));
  } else if (fault.kind == FaultKind::kNodeCopied) {
    fault.node = any();
    fault.target = static_cast<int>(
        (static_cast<std::uint32_t>(fault.node) + 1 + random.below(nodes - 1)) % nodes);
  } else if (fault.kind == FaultKind::kBusyThread || fault.kind == FaultKind::kDiskStall ||
             fault.kind == FaultKind::kNodeMute || fault.kind == FaultKind::kCrossing) {
    fault.node = any();
  } else if (fault.kind == FaultKind::kStorePutBack || fault.kind >= FaultKind::kEavesdropper) {
    fault.node = -1;
  } else if (fault.kind >= kFirstOfCluster) {
    const bool all = fault.kind == FaultKind::kStoreDown ||
                     fault.kind == FaultKind::kStoreElection || random.chance(0.15);
    fault.node = all && fault.kind < FaultKind::kNodeCut ? -1 : any();
    if (fault.kind >= FaultKind::kPeerCut && fault.kind <= FaultKind::kPeerDelay) {
      fault.target = random.chance(0.5) ? -1 : any();
    }
  }
}

// Moves a crash to most steps of the time source. The node then leaves records in the former time.
void crash_during_steps(std::vector<Fault>& plan, Random& random) {
  auto crash = plan.begin();
  for (const Fault& step : plan) {
    if (step.kind != FaultKind::kSourceStep || random.chance(0.3)) continue;
    crash = std::ranges::find(crash, plan.end(), FaultKind::kNodeCrash, &Fault::kind);
    if (crash == plan.end()) return;
    crash->from_ns = step.from_ns;
    crash++->until_ns = std::min(step.until_ns, step.from_ns + 2 * kSecond);
  }
}

}  // namespace

const char* to_string(FaultKind kind) {
  return kKinds[static_cast<std::size_t>(kind)].name;
}

bool can_happen(FaultKind kind, const SimOptions& options) {
  const bool of_cluster = kind >= kFirstOfCluster && kind != FaultKind::kNodeSetBack;
  const bool of_any =
      kind < kFirstOfCluster || kind >= FaultKind::kSourceStep || kind == FaultKind::kDiskStall;
  return of_any || of_cluster == (options.nodes > 1);
}

std::vector<Fault> plan_faults(const SimOptions& options, std::uint32_t clients) {
  if (options.confines) return plan_confined_faults(options, clients);
  if (options.compare) return plan_compared_faults(options);
  if (options.survive) return plan_survived_faults(options);
  std::vector<Fault> plan;
  Random random(options.seed, 2);
  Random of_nodes(options.seed, 7);
  const double seconds = static_cast<double>(options.duration_ns) / 1e9;
  for (const Kind& kind : kKinds) {
    if (!can_happen(kind.kind, options)) continue;
    const bool in = random.chance(0.6) || options.often > 1;
    if (!options.faults[static_cast<std::size_t>(kind.kind)] || !in) continue;
    if (kind.kind == FaultKind::kNodeLies && options.nodes < 3) continue;  // nobody could tell
    if (options.loses_state && (sets_clocks(kind.kind) || kind.kind == FaultKind::kNodeLies ||
                                kind.kind == FaultKind::kNodeCopied))
      continue;
    // A clock that lies would speak as two of the cluster's; and who had another's id cannot be
    // told by the others what the coordinator has forgotten.
    const bool alone = std::none_of(plan.begin(), plan.end(), [](const Fault& fault) {
      return fault.kind == FaultKind::kNodeLies || fault.kind == FaultKind::kStorePutBack;
    });
    if (kind.kind == FaultKind::kNodeCopied && !alone) continue;
    const double scale = (0.5 + random.uniform()) * options.often;
    const auto count =
        static_cast<std::uint32_t>(kind.per_second * seconds * scale + random.uniform());
    for (std::uint32_t i = 0; i < count; ++i) {
      Fault fault;
      fault.kind = kind.kind;
      fault.from_ns = random.between(0, options.duration_ns);
      fault.until_ns = std::min(fault.from_ns + random.spread(kind.shortest_ns, kind.longest_ns),
                                options.duration_ns);
      if (kind.of_client && !random.chance(0.2))
        fault.target = static_cast<int>(random.below(clients));
      if (kind.kind == FaultKind::kClientCrash || kind.kind == FaultKind::kClientPause) {
        fault.target = static_cast<int>(random.below(clients));
      }
      fault.size = size_of(kind.kind, random);
      fault.way = random.chance(0.5);
      if (options.nodes > 1) choose_node(fault, options.nodes, of_nodes);
      plan.push_back(fault);
    }
  }
  if (options.often > 1) crash_during_steps(plan, random);
  std::sort(plan.begin(), plan.end(),
            [](const Fault& a, const Fault& b) { return a.from_ns < b.from_ns; });
  return plan;
}

}  // namespace driftlock::sim
