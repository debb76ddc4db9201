// StandingNode: an lcore's engine and fast path with profiles and history, as a node has them by
// default, over a port in memory and a clock that stands still. One thread at a time.
#pragma once

#include <memory>

#include "src/clock/snapshot.hpp"
#include "src/datapath/fast_path_impl.hpp"
#include "src/node/lcore/shard_observer.hpp"
#include "tests/budget/counted.hpp"
#include "tools/bench/memory_rig.hpp"

namespace driftlock::budget {

inline constexpr Nanoseconds kNowNs = 1'800'000'000 * kSecond;

enum class Node : std::uint8_t { kSigned, kEncrypted, kInCluster };

struct StandingClock {
  struct View {
    ClockSnapshot snapshot;
    std::uint64_t mask = 0;  // not a constant, so that a reading costs what a real one does
    [[nodiscard]] ClockReading at(std::uint64_t ticks) const {
      return read_clock(snapshot, ticks & mask);
    }
  };
  View standing{{.anchor_tai_ns = kNowNs,
                 .hard_earliest_ns = kNowNs - kMicrosecond,
                 .hard_latest_ns = kNowNs + kMicrosecond,
                 .lost_ns = kSecond,
                 .state = ClockState::kSync}};

  [[nodiscard]] std::uint64_t ticks() const { return standing.mask; }
  [[nodiscard]] View view() const { return standing; }
  [[nodiscard]] Nanoseconds nanoseconds(std::uint64_t ticks) const {
    return static_cast<Nanoseconds>(ticks & standing.mask);
  }
};

class StandingNode {
 public:
  StandingNode(bench::MemoryPort& port, const bench::Population& /*population*/, Node kind)
      : engine_(options(kind), keyring_, std::pmr::new_delete_resource()),
        path_(port, clock_, engine_, observer_, counters_) {
    duties_->slots.fill({DutyState::kServed, false, 1, kLongAgo, 0});
    if (kind == Node::kInCluster) {
      duties_->version = 1;
      duties_->slots.back().leases_until_tai_ns = 0;  // a cluster's slots differ
    }
    engine_.set_duties(duties_.get());
    engine_.set_serve_until(kind == Node::kInCluster ? kNever - 1 : kNever, 0);
    port.start(0);
    poll();  // the engine learns the time
  }

  void poll() {
    run_counting(is_counted_, [this] { static_cast<void>(path_.poll()); });
  }
  void begin_counting() { is_counted_ = true; }
  [[nodiscard]] std::size_t locks_in_use() const { return engine_.locks().locks_in_use(); }

 private:
  static constexpr std::uint32_t kSessions = 256;

  EngineOptions options(Node kind) {
    EngineOptions options;
    options.clustered = options.has_peers = kind == Node::kInCluster;
    if (kind != Node::kInCluster) options.roster_copy = &roster_;
    options.term_default_ns = options.term_max_ns;  // so no session of the load is long
    options.has_trail = true;
    options.sessions = {kSessions, wire::kSlotsMax};
    options.locks.locks_max = options.locks.claims_max = 4 * bench::kSampleOperations;
    return options;
  }

  Keyring keyring_{{{1, "budget", bench::kClientKey}}};
  std::unique_ptr<Duties> duties_ = std::make_unique<Duties>();
  std::vector<std::byte> memory_{RosterCopy::bytes_for(kSessions)};
  RosterCopy roster_{{1, 1}, [this](std::size_t) { return std::span(memory_); }};
  Engine engine_;
  StandingClock clock_;
  ProfileTable profiles_{kSessions};
  ShardObserver observer_{&profiles_, nullptr};
  FastPathCounters counters_;
  FastPath<bench::MemoryPort, StandingClock, ShardObserver> path_;
  bool is_counted_ = false;
};

}  // namespace driftlock::budget
