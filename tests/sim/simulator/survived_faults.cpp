// The incidents that docs/cluster.md says a cluster survives without losing a lock. A run with
// --survive has one of them, at the daemon's default settings.
#include <array>

#include "src/base/random.hpp"
#include "tests/sim/simulator/options.hpp"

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
  void at_one(FaultKind kind, Nanoseconds span_ns) { add(kind, span_ns, node_, 0); }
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

}  // namespace

std::vector<Fault> plan_survived_faults(const SimOptions& options) {
  Script script(options);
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
    case 3:  // the host of all nodes pauses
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
  return script.faults();
}

}  // namespace driftlock::sim
