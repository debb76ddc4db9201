// SimOptions: all that a run depends on. The same options and the same program give the same run,
// to the byte of its trace.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/base/time.hpp"
#include "src/lock/namespaces.hpp"

namespace driftlock::sim {

enum class FaultKind : std::uint8_t {
  kLoss,
  kDuplication,
  kReordering,
  kDelay,
  kCorruption,
  kReplay,     // a datagram comes again, seconds later
  kPartition,  // both ways
  kOneWay,     // one way
  kNodeCrash,
  kNodeFreeze,
  kNodeSuspect,   // the node's bound is wide
  kNodeHoldover,  // its source is gone: the bound grows
  kNodeLost,      // it does not know the time
  kClientCrash,
  kClientPause,  // SIGSTOP, or a virtual machine moved
  kClockOffset,  // the client's system clock is wrong
  kClockStep,    // ... and jumps
  kClockDrift,   // the client's counter runs as fast or slow as its bound allows
  kClockWalk,    // ... and wanders between
  // Of a cluster.
  kStoreDown,      // the coordinator does nothing
  kStoreElection,  // it has no leader: what is asked may be applied later all the same
  kStoreCut,       // a node does not reach it
  kStoreOneWay,    // ... or does not hear it
  kStoreDelay,
  kStoreLost,    // an answer is lost, what was asked is applied
  kStoreLate,    // what is asked is applied long after
  kStoreDouble,  // an answer comes twice
  kWatchLost,
  kWatchLag,
  kPeerCut,     // two nodes, or one and all others, do not reach each other
  kPeerOneWay,  // ... one way
  kPeerLoss,    // between nodes datagrams are lost, or doubled
  kPeerDelay,   // ... late, or in another order
  kNodeCut,     // a node reaches nobody and nothing
  kNodeLies,    // its clock is off, and does not know; at most a third of the nodes in a run
  // What operators do.
  kNodeRestart,  // ends in order, and starts again
  kDrain,
  kMove,
  // What only shows where two things come together.
  kStoreHeld,     // what is asked is applied after its node has given it up
  kStorePutBack,  // the coordinator is emptied, or put back to what it was when the fault began
  kThreadStall,   // a node's cluster thread stands still between two steps of a turn
  kNodeCopied,    // a node runs with the configuration of another, node id and all
  kNodeSetBack,   // the clock of a node that is alone is set back by an hour, and ahead again
  kEavesdropper,  // somebody without a key hears all datagrams, and sends any of them again
  kGrantMoved,    // a lock's slot is moved while the answer that grants it is on its way
  kPeerHeld,      // between nodes datagrams are held up, and arrive together when that ends
  kBusyThread,    // as kThreadStall, at random steps only
  kStoreSlow,     // every answer of the coordinator is late by the same time
  kDiskStall,     // no write of a node finishes
  kNodeMute,      // a node hears its clients, and nothing that it sends them arrives
  kAllStop,       // all nodes end in order at once, and start again
  kCrossing,      // two nodes hand over to each other at once, under the same number
  kSourceStep,    // the nodes' common time source steps, and their clocks follow one by one
  kLeapSecond,    // the same by one second, within a moment, and for good
};
inline constexpr std::size_t kFaultKinds = 54;

[[nodiscard]] constexpr bool sets_clocks(FaultKind kind) {
  return kind == FaultKind::kNodeSetBack || kind == FaultKind::kSourceStep ||
         kind == FaultKind::kLeapSecond;
}

const char* to_string(FaultKind kind);

// One thing that goes wrong for a time.
struct Fault {
  FaultKind kind = FaultKind::kLoss;
  Nanoseconds from_ns = 0;  // true time since the run began
  Nanoseconds until_ns = 0;
  int target = -1;   // client, or -1: all; the second node where two are meant
  int node = -1;     // node, or -1: all; where there is one, that one
  double size = 0;   // its meaning is the kind's
  bool way = false;  // one-way partition: from the node
};

// The size of a kClientCrash in which the program closes its client.
inline constexpr Nanoseconds kEndsInOrder = -1;

struct SimOptions {
  std::uint64_t seed = 1;
  std::array<bool, kFaultKinds> faults{};
  std::uint32_t often = 1;    // times as many faults of each kind; above 1 no kind is left out
  std::uint32_t clients = 0;  // 0: the seed's choice
  std::uint32_t keys = 0;     // 0: the seed's choice
  std::uint32_t nodes = 1;    // more than one: a cluster
  Nanoseconds duration_ns = 20 * kSecond;
  bool is_mix = false;  // the seed draws the faults, the nodes and the modes: see draw_mix()
  bool trace = false;
  bool copies = false;    // see copies/copy_world.hpp
  bool runs_job = false;  // instead of nodes and clients: see run/run_world.hpp
  // Default settings, one incident that a cluster survives, and the check of availability.
  bool survive = false;
  // With `survive`: the incident is one that a cluster need not survive. A loss of availability
  // counts only if the same seed has none without the safeguards.
  bool compare = false;
  bool confines = false;  // with `survive`: see teams.hpp
  bool has_safeguards = true;
  // Nodes reboot, and the first node's clock is then wrong by up to a day, and does not know it.
  bool reboots = false;
  // A few times, all disks and the coordinator are emptied or rolled back together. All bounds of
  // the nodes' clocks are true, except with `reboots`.
  bool loses_state = false;
  bool advances = false;      // locks are granted in advance, to anyone who takes that
  bool resumes = false;       // most programs may resume their locks
  bool maps_at_open = false;  // clients fetch the slot map with their first open
  bool early_stamps = false;  // some receive stamps are up to a second early
  bool keeps_locks = false;   // programs also use kept locks, values and groups over several nodes
  bool ranks = false;         // priorities, yields and switch-overs; in most runs also a pool
  // Renewal policy; in `act` it gives wanton orders as well.
  PredictionMode predict = PredictionMode::kOff;
  // Of the seed's faults, only those at these places are injected.
  std::optional<std::vector<std::uint32_t>> kept;
  std::string core;     // a command that runs the core of every second client; see piped_core.hpp
  std::string history;  // file for the recorded operations; empty: none

  // One cluster in four waits for all earlier leases after a failure.
  [[nodiscard]] bool has_standbys() const { return nodes > 1 && (survive || seed % 4 != 0); }
};

struct SimTotals {
  std::uint64_t operations = 0;  // answered by the node
  std::uint64_t grants = 0;
  std::uint64_t datagrams = 0;
  std::uint64_t sessions_lost = 0;
  std::uint64_t histories = 0;       // of locks, looked at for linearizability
  std::uint64_t undecided = 0;       // of these, given up
  std::uint64_t advances = 0;        // grants in advance
  std::uint64_t advances_used = 0;   // of these, without a question
  std::uint64_t orders = 0;          // of the predictor's
  std::uint64_t resumed = 0;         // holds, after a suspension
  std::uint64_t kept = 0;            // confirmations of kept locks
  std::uint64_t split_groups = 0;    // granted by several nodes
  std::uint64_t passes = 0;          // grants before an earlier wait of a lower priority
  std::uint64_t yields = 0;          // requests to a holder
  std::uint64_t switch_overs = 0;    // waiters that were named as the next
  std::uint64_t items = 0;           // granted from a pool
  std::uint64_t harmed_anyway = 0;   // compared runs that lose availability without safeguards too
  std::uint64_t tokens_excused = 0;  // runs in which a token fell, outside the guarantee
  Nanoseconds simulated_ns = 0;
  std::array<std::uint64_t, kFaultKinds> injected{};

  void add(const SimTotals& other) {
    operations += other.operations;
    grants += other.grants;
    datagrams += other.datagrams;
    sessions_lost += other.sessions_lost;
    histories += other.histories;
    undecided += other.undecided;
    advances += other.advances;
    advances_used += other.advances_used;
    orders += other.orders;
    kept += other.kept;
    resumed += other.resumed;
    split_groups += other.split_groups;
    passes += other.passes;
    yields += other.yields;
    switch_overs += other.switch_overs;
    items += other.items;
    harmed_anyway += other.harmed_anyway;
    tokens_excused += other.tokens_excused;
    simulated_ns += other.simulated_ns;
    for (std::size_t i = 0; i < kFaultKinds; ++i) injected[i] += other.injected[i];
  }
};

// The first broken promise ends a run.
struct Verdict {
  bool ok = true;
  std::string check;    // which promise: "exclusion", "order", ...
  std::string message;  // how it was broken
  Nanoseconds at_ns = 0;
  std::uint32_t faults_planned = 0;
  SimTotals totals;
};

// The options that the seed stands for under `is_mix`.
[[nodiscard]] SimOptions draw_mix(const SimOptions& options);
[[nodiscard]] bool can_happen(FaultKind kind, const SimOptions& options);

// Chosen by the seed in a stream of its own, so that leaving some out changes nothing else.
[[nodiscard]] std::vector<Fault> plan_faults(const SimOptions& options, std::uint32_t clients);

[[nodiscard]] std::vector<Fault> plan_survived_faults(const SimOptions& options);
[[nodiscard]] std::vector<Fault> plan_confined_faults(const SimOptions& options,
                                                      std::uint32_t clients);
[[nodiscard]] std::vector<Fault> plan_compared_faults(const SimOptions& options);

[[nodiscard]] Verdict run_seed(const SimOptions& options);

}  // namespace driftlock::sim
