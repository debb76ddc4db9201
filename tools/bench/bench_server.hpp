// BenchServer: a node's fast path on an lcore of its own, over any port, with the profiles that a
// node keeps; or in its place a bare echo, the floor of what the port costs. Turned from one to the
// other while it runs.
#pragma once

#include <array>
#include <atomic>
#include <thread>

#include "hw/clock/node_clock.hpp"
#include "hw/os/table_memory.hpp"
#include "src/datapath/backlog.hpp"
#include "src/datapath/fast_path_impl.hpp"
#include "src/node/lcore/shard_observer.hpp"
#include "tools/bench/fixed_clock.hpp"
#include "tools/bench/rig.hpp"

namespace driftlock::bench {

inline constexpr SecretKey kClientKey{{1, 2, 3, 4}};
inline constexpr std::uint64_t kClientId = 1;

// kEchoWithMacs: the least that any node does. It computes a MAC of the request and one of the
// answer.
enum class Mode : int { kEcho, kEchoWithMacs, kLock, kUnprofiled, kStop };

// Ticks that the server spent in turns that found something, and on how much. writer: server.
struct Busy {
  Counter ticks;
  Counter datagrams;
};

// What an lcore of a node works with; `path` is polled by one thread.
template <Port P>
struct BenchNode {
  BenchNode(P& port, const EngineOptions& options)
      : engine(with_secret(options), keyring, &memory),
        backlog(port, {.patience_ticks = ticks_of_ms(30)}),
        path(backlog, clock, engine, observer, counters) {
    published.store(fixed_snapshot());
    if (!options.clustered) return;
    duties.slots.fill({.state = DutyState::kServed, .epoch = 1});
    engine.set_duties(&duties);
    engine.set_serve_until(kNever);
  }
  // Acknowledges the roster in place of the other nodes. Sessions are listed with their namespace
  // as they open, because the load generator cannot handle "queued".
  void confirm_roster() {
    Roster& roster = engine.roster();
    for (; listed < engine.sessions().used(); ++listed) {
      for (std::size_t name = 0; name <= kAskedMax; ++name)
        static_cast<void>(roster.admit(listed, name, {}));
      engine.advance(clock.view().at(clock.ticks()));
    }
    if (confirmed == roster.news_told()) return;
    for (RosterNews news; roster.next_news(news);) roster.confirm(++confirmed);
  }
  static EngineOptions with_secret(EngineOptions options) {
    options.node_secret = {{5, 6, 7, 8}};
    return options;
  }

  Keyring keyring{{{kClientId, "bench", kClientKey}}};
  TableMemory memory;
  Engine engine;
  Seqlock<ClockSnapshot> published;
  NodeClock clock{published};
  ProfileTable profiles{engine.options().sessions.sessions_max};
  Speculator speculator{ContentionOptions{}, true, &memory};
  ShardObserver observer{&profiles, engine.options().lock_events_max != 0 ? &speculator : nullptr};
  FastPathCounters counters;
  Backlog<P> backlog;
  FastPath<Backlog<P>, NodeClock, ShardObserver> path;
  Duties duties;
  std::uint32_t listed = 0;
  std::uint64_t confirmed = 0;
};

template <Port P>
class BenchServer {
 public:
  BenchServer(P& port, const EngineOptions& options) : port_(port), node_(port, options) {
    thread_ = std::thread([this] { run(); });
  }
  ~BenchServer() {
    turn_to(Mode::kStop);
    thread_.join();
  }
  BenchServer(const BenchServer&) = delete;
  BenchServer& operator=(const BenchServer&) = delete;

  void turn_to(Mode mode) {
    node_.profiles.set_recording(mode != Mode::kUnprofiled);
    mode_ = mode;
  }

  [[nodiscard]] const BacklogCounters& backlog() const { return node_.backlog.counters(); }

  Busy busy;

 private:
  void sign(std::size_t count) {
    MacBatch batch([this](std::size_t index, const Mac& mac) {
      wire::store(burst_[index].payload + burst_[index].length - wire::kMacBytes, mac);
    });
    for (std::size_t i = 0; i < count; ++i) {
      batch.add(i, kClientKey, burst_[i].payload, burst_[i].length);
    }
    batch.flush();
  }
  std::size_t echo(bool with_macs) {
    const std::size_t count = port_.receive(burst_);
    if (count == 0) return 0;
    if (with_macs) {
      sign(count);
      sign(count);
    }
    port_.send({burst_.data(), count});
    return count;
  }

  void run() {
    const PollingThread<P> thread(kServerCpu);
    Idling<P> idling;
    while (mode_.load(std::memory_order_relaxed) != Mode::kStop) {
      const Mode now = mode_.load(std::memory_order_relaxed);
      const std::uint64_t begin = read_ticks();
      const bool echoes = now == Mode::kEcho || now == Mode::kEchoWithMacs;
      const std::size_t count = echoes ? echo(now == Mode::kEchoWithMacs) : node_.path.poll();
      if (node_.engine.options().has_standby) node_.confirm_roster();
      idling.found(port_, count);
      if (count == 0) continue;
      busy.ticks.add(read_ticks() - begin);
      busy.datagrams.add(count);
    }
  }

  std::atomic<Mode> mode_{Mode::kLock};
  P& port_;
  BenchNode<P> node_;
  std::array<Datagram, kBurst> burst_;
  std::thread thread_;
};

}  // namespace driftlock::bench
