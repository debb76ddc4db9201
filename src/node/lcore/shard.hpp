// Shard: the thread of one lcore, with the port and the fast path that it owns outright. The
// control threads see only what is here: start, stop, questions, counters. Built by the main
// thread.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "hw/os/bell.hpp"
#include "src/base/seqlock.hpp"
#include "src/clock/snapshot.hpp"
#include "src/datapath/fast_path.hpp"
#include "src/node/config/options.hpp"
#include "src/node/lcore/port_watch.hpp"
#include "src/node/lcore/refused_open.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/speculator.hpp"

namespace driftlock {

// The port's counters, for metrics.
struct PortFigures {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
  std::uint64_t send_drops = 0;
  std::uint64_t receive_drops = 0;
  std::uint64_t no_buffer = 0;
  std::uint64_t stamps_out_of_range = 0;
  std::uint64_t neighbour_answers = 0;
  std::uint64_t hops = 0;           // datagrams that had come to another lcore's queue
  std::uint64_t hop_drops = 0;      // to another lcore, which did not keep up
  std::uint64_t shed_upkeep = 0;    // of the backlog: renewals, releases and the like
  std::uint64_t shed_new_work = 0;  // of the backlog: the rest
  std::vector<std::pair<std::string, std::uint64_t>> refused;  // frames not served, by reason

  void add(const PortFigures& other);
};

// What a shard works with. All of it outlives the shard.
struct ShardParts {
  Engine& engine;
  const Seqlock<ClockSnapshot>& clock;
  ProfileTable* profiles;  // null: profiling is off
  FastPathCounters& counters;
  Speculator* speculator;  // null: contention is not predicted
  RefusedOpens* refused = nullptr;
  const Bell* news = nullptr;  // see news_of()
};

// Rises when the engine's roster or its kept locks have changed, for which clients wait. An lcore
// on a socket then rings ShardParts::news, at most once in kNewsIntervalNs. An lcore on DPDK makes
// no system call, so the thread that stores the news must check this number at that interval.
[[nodiscard]] inline std::uint64_t news_of(Engine& engine) {
  return engine.roster().news_told() + engine.kept().changes();
}
inline constexpr Nanoseconds kNewsIntervalNs = kMillisecond;

class Shard {
 public:
  virtual ~Shard() = default;

  [[nodiscard]] virtual Status start() = 0;
  // Returns when the thread has ended; the engine is the caller's then.
  virtual void stop() = 0;
  // Has the lcore work on the task between bursts, and returns when it is done. caller: any control
  // thread, while the shard runs; calls are serialized.
  virtual void ask(EngineTask& task) = 0;
  // Ends a sleep of the lcore, which then grants what has waited for the roster. Any thread.
  virtual void wake() {}
  // Like ask(), for a long task: the cluster thread can use the lcore in between.
  void ask_in_slices(EngineTask& task);
  // The predictor's orders to the lcore, and what came of them; false if the ring is full, or
  // empty. caller: the predictor thread.
  [[nodiscard]] virtual bool order(const SessionOrder& order) = 0;
  [[nodiscard]] virtual bool next_outcome(OrderOutcome& outcome) = 0;
  // Called periodically by a control thread.
  virtual void calibrate() = 0;

  [[nodiscard]] virtual PortFigures figures() const = 0;
  [[nodiscard]] virtual std::string address() const = 0;  // "10.0.0.1:4780"
  [[nodiscard]] virtual const char* stamp_source() const = 0;
};

// Where port.cpu binds the thread of that lcore; -1: nowhere.
[[nodiscard]] inline std::int64_t cpu_of(const Options::Port& options, std::size_t lcore) {
  return options.cpu < 0 ? -1 : options.cpu + static_cast<std::int64_t>(lcore);
}

[[nodiscard]] inline std::uint8_t traffic_class_of(const Options::Port& options) {
  return static_cast<std::uint8_t>(options.dscp << 2);
}

// A shard for each of `parts`, on UDP ports in a row.
struct OpenPort {
  std::vector<std::unique_ptr<Shard>> shards;
  std::unique_ptr<PortWatch> watch;
};
[[nodiscard]] Result<OpenPort> make_socket_shards(const Options::Port& options,
                                                  std::span<const ShardParts> parts);
[[nodiscard]] bool has_dpdk();
// Starts DPDK in this process, too.
[[nodiscard]] Result<OpenPort> make_dpdk_shards(const Options::Port& options,
                                                std::span<const ShardParts> parts);

}  // namespace driftlock
