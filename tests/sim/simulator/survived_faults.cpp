// The incidents of a run at the daemon's default settings. --survive has one of those that
// docs/failures.md says a cluster survives without losing a lock. --compare has one that may
// mislead a safeguard. With --confine, teams die with a node.
#include <array>

#include "src/base/random.hpp"
#include "tests/sim/simulator/options.hpp"
#include "tests/sim/simulator/teams.hpp"

namespace driftlock::sim {
namespace {

// The first nodes have settled and balanced their slots by then.
constexpr Nanoseconds kBeginsNs = 8 * kSecond;
constexpr Nanoseconds kLongNs = 9 * kSecond;  // longer than a lease
constexpr int kAll = -1;

class Script {
 public:
  explicit Script(const SimOptions& options)
      : random_(options.seed, 16),
        node_(static_cast<int>(random_.below(options.nodes))),
        at_ns_(kBeginsNs + random_.between(0, 2 * kSecond)) {}

  [[nodiscard]] Nanoseconds ms(Nanoseconds least, Nanoseconds most) {
    return random_.spread(least * kMillisecond, most * kMillisecond);
  }
  void wait(Nanoseconds span_ns) { at_ns_ += span_ns; }
  void choose_node(std::uint32_t nodes) { node_ = static_cast<int>(random_.below(nodes)); }
  void choose_first_node() { node_ = 0; }
  void choose_next_node(std::uint32_t nodes) { node_ = (node_ + 1) % static_cast<int>(nodes); }
  template <std::size_t Count>
  [[nodiscard]] FaultKind any_of(const std::array<FaultKind, Count>& kinds) {
    return kinds[random_.below(Count)];
  }
  // The error of a wrong clock, in either direction.
  [[nodiscard]] Nanoseconds clock_error() { return (random_.chance(0.5) ? 1 : -1) * ms(1, 10'000); }
  void at_one(FaultKind kind, Nanoseconds span_ns, Nanoseconds size = 0) {
    add(kind, span_ns, node_, size);
  }
  // Half of the nodes that are cut off from their peers cannot reach the coordinator either,
  // at once or soon after.
  void vary_cut() {
    if (faults_.back().kind != FaultKind::kPeerCut || !random_.chance(0.5)) return;
    if (random_.chance(0.7)) wait(ms(50, 3000));
    at_one(FaultKind::kStoreCut, kLongNs);
  }
  // Half of the nodes that die take client 0 with them: it dies too, or ends in order just then.
  // Other nodes may be restarted at once.
  void vary_crash() {
    if (faults_.back().kind != FaultKind::kNodeCrash) return;
    if (random_.chance(0.5)) {
      const bool closes = faults_.size() == 1 && random_.chance(0.5);
      at_all(FaultKind::kClientCrash, kMillisecond, closes ? kEndsInOrder : 0);
      limit_last_to_client(0);
    } else if (faults_.size() == 1 && random_.chance(0.5)) {
      faults_.back().until_ns = at_ns_ + ms(10, 500);
    }
  }
  void limit_last_to_client(int client) { faults_.back().target = client; }
  void at_all(FaultKind kind, Nanoseconds span_ns, Nanoseconds size = 0) {
    add(kind, span_ns, kAll, size);
  }
  [[nodiscard]] const std::vector<Fault>& faults() const { return faults_; }

 private:
  void add(FaultKind kind, Nanoseconds span_ns, int node, Nanoseconds size) {
    faults_.push_back({.kind = kind,
                       .from_ns = at_ns_,
                       .until_ns = at_ns_ + span_ns,
                       .node = node,
                       .size = static_cast<double>(size),
                       .way = random_.chance(0.5)});
  }

  Random random_;
  int node_;
  Nanoseconds at_ns_;
  std::vector<Fault> faults_;
};

constexpr std::array kOfOneNode{
    FaultKind::kNodeCrash, FaultKind::kNodeFreeze, FaultKind::kNodeRestart, FaultKind::kNodeCut,
    FaultKind::kNodeMute,  FaultKind::kPartition,  FaultKind::kDiskStall,   FaultKind::kStoreCut,
    FaultKind::kPeerCut,   FaultKind::kDrain,      FaultKind::kCrossing};
constexpr std::array kMovingSlots{FaultKind::kDrain, FaultKind::kDiskStall, FaultKind::kCrossing};
constexpr std::array kEndsOfANode{FaultKind::kNodeCrash, FaultKind::kNodeRestart,
                                  FaultKind::kNodeFreeze};

// Client 0 reaches one node only, and the other clients pause.
void plan_firewall(Script& script, std::uint32_t nodes) {
  for (std::uint32_t i = 1; i < nodes; ++i) {
    script.choose_next_node(nodes);
    script.at_one(FaultKind::kPartition, kLongNs);
    script.limit_last_to_client(0);
  }
  script.wait(script.ms(500, 7000));
  const Nanoseconds pause_ns = script.ms(100, 2000);
  for (const int client : {1, 2}) {
    script.at_all(FaultKind::kClientPause, pause_ns);
    script.limit_last_to_client(client);
  }
}

// One clock is wrong, and before or after that a node with a right clock may end.
void plan_wrong_clock(Script& script, std::uint32_t nodes, std::uint64_t variant) {
  if (variant == 1) {
    script.at_one(script.any_of(kEndsOfANode), kLongNs);
    script.wait(script.ms(100, 4000));
    script.choose_next_node(nodes);
  }
  script.at_one(FaultKind::kNodeLies, 6 * kSecond, script.clock_error());
  if (variant != 2) return;
  script.wait(script.ms(100, 4000));
  script.choose_next_node(nodes);
  script.at_one(script.any_of(kEndsOfANode), 6 * kSecond);
}

}  // namespace

std::vector<Fault> plan_survived_faults(const SimOptions& options) {
  Script script(options);
  if (options.reboots) {
    script.choose_first_node();
    script.at_one(options.seed % 4 == 0 ? FaultKind::kNodeRestart : FaultKind::kNodeCrash,
                  script.ms(10, 7000));
    return script.faults();
  }
  switch (options.seed % 7) {
    case 0:  // a slow coordinator, and one node pauses
      script.at_all(FaultKind::kStoreSlow, kLongNs, script.ms(100, 2400));
      script.wait(script.ms(100, 4000));
      script.at_one(FaultKind::kNodeFreeze, script.ms(100, 600));
      break;
    case 1:  // a slow coordinator, and one node dies
      script.at_all(FaultKind::kStoreSlow, kLongNs, script.ms(50, 500));
      script.wait(script.ms(100, 2000));
      script.at_one(FaultKind::kNodeCrash, 7 * kSecond);
      break;
    case 2:  // the machine of one node and of the coordinator's leader dies
      script.at_all(FaultKind::kStoreElection, script.ms(500, 1500));
      script.at_one(FaultKind::kNodeCrash, kLongNs);
      break;
    case 3:  // the time source of all nodes steps, or their host pauses
      if (options.seed / 7 % 2 == 1) {
        script.at_all(FaultKind::kSourceStep, kLongNs, script.clock_error() * 1000);
        break;
      }
      script.at_all(FaultKind::kNodeFreeze, script.ms(100, 2000));
      break;
    case 4:  // slots move from or to a node that is cut off from the coordinator
      script.at_one(options.seed % 2 == 0 ? FaultKind::kStoreCut : FaultKind::kStoreOneWay,
                    kLongNs);
      script.wait(script.ms(1, 3000));
      if (options.nodes > 2) script.choose_node(options.nodes);
      script.at_one(kMovingSlots[options.seed / 7 % kMovingSlots.size()], kLongNs);
      break;
    case 5:  // the coordinator is down for longer than the grace
      if (options.seed / 7 % 2 == 0) {
        script.at_all(FaultKind::kStoreDown, kLongNs);
        break;
      }
      [[fallthrough]];
    default:
      script.at_one(kOfOneNode[options.seed / 7 % kOfOneNode.size()], kLongNs);
  }
  script.vary_cut();
  script.vary_crash();
  return script.faults();
}

// Then a single node crashes up to three more times, or a cluster loses more nodes.
std::vector<Fault> plan_confined_faults(const SimOptions& options, std::uint32_t clients) {
  Script script(options);
  for (std::uint32_t client = kSteadyClients; client < clients; ++client) {
    script.at_all(FaultKind::kClientCrash, kLongNs);
    script.limit_last_to_client(static_cast<int>(client));
  }
  const bool is_single = options.nodes == 1;
  for (std::uint64_t left = 1 + options.seed % (is_single ? 4 : options.nodes - 1); left > 0;
       --left) {
    script.at_one(FaultKind::kNodeCrash, is_single ? script.ms(10, 100) : 6 * kSecond);
    script.wait(is_single ? script.ms(150, 400) : script.ms(800, 1200));
    script.choose_next_node(options.nodes);
  }
  return script.faults();
}

std::vector<Fault> plan_compared_faults(const SimOptions& options) {
  Script script(options);
  switch (options.seed % 6) {
    case 0:  // two nodes cannot tell which of their clocks is wrong
      if (options.nodes > 2) {
        plan_wrong_clock(script, options.nodes, options.seed / 6 % 3);
        break;
      }
      [[fallthrough]];
    case 1:
      plan_firewall(script, options.nodes);
      break;
    case 2:  // distant sites, and one node dies
      script.at_all(FaultKind::kDelay, kLongNs, script.ms(5, 40));
      script.wait(script.ms(100, 4000));
      script.at_one(FaultKind::kNodeCrash, 6 * kSecond);
      break;
    case 3:  // a disk is slow for a moment, and another node ends
      script.at_one(FaultKind::kDiskStall, script.ms(100, 3000));
      script.wait(script.ms(100, 4000));
      script.choose_next_node(options.nodes);
      script.at_one(script.any_of(kEndsOfANode), 6 * kSecond);
      break;
    case 4:  // the coordinator is down, and one node has a short fault
      script.at_all(FaultKind::kStoreDown, kLongNs);
      script.wait(script.ms(100, 6000));
      script.at_one(script.any_of(kOfOneNode), script.ms(100, 2000));
      break;
    default:  // all clients pause while one node has a short fault
      script.at_all(FaultKind::kClientPause, script.ms(100, 2000));
      script.at_one(script.any_of(kOfOneNode), script.ms(100, 2000));
  }
  return script.faults();
}

}  // namespace driftlock::sim
