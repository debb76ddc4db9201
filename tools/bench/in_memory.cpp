// The lock path without a network: frames in memory through the real FastPath and Engine, headers
// and both MACs included, in bursts of 32; and other servers' algorithms on the same frames.
// Reports cycles per operation (TSC ticks): the median over samples of 1024 operations, and its
// spread.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "hw/clock/node_clock.hpp"
#include "hw/os/table_memory.hpp"
#include "src/datapath/fast_path_impl.hpp"
#include "src/datapath/frame.hpp"
#include "src/node/lcore/shard_observer.hpp"
#include "tools/bench/fixed_clock.hpp"
#include "tools/bench/memory_rig.hpp"
#include "tools/bench/other_servers.hpp"

namespace driftlock::bench {
namespace {

enum class Learning { kClients, kLocksToo, kHistory };

// One for all lcores, as in a node.
const Seqlock<ClockSnapshot>& published_clock() {
  static Seqlock<ClockSnapshot> published;
  static std::mutex one_writer;
  const std::lock_guard held(one_writer);
  published.store(fixed_snapshot());
  return published;
}

class Node {
 public:
  Node(MemoryPort& port, const Population& population, Learning learning = Learning::kClients)
      : keyring_({{1, "bench", kClientKey}}),
        engine_(options(population, learning), keyring_, &memory_),
        profiles_(sessions_max(population)),
        observer_(&profiles_, learning == Learning::kLocksToo ? &speculator_ : nullptr),
        path_(port, clock_, engine_, observer_, counters_) {
    profile(false);
    port.start(0);
    poll();  // the engine learns the time
  }

  void profile(bool on) { profiles_.set_recording(on); }
  [[nodiscard]] HoldTrail& trail() { return engine_.trail(); }
  void poll() { static_cast<void>(path_.poll()); }
  [[nodiscard]] std::size_t locks_in_use() const { return engine_.locks().locks_in_use(); }

 private:
  static std::uint32_t sessions_max(const Population& population) {
    return static_cast<std::uint32_t>(std::max(population.sessions, kSampleOperations));
  }
  static EngineOptions options(const Population& population, Learning learning) {
    EngineOptions options;
    if (learning == Learning::kLocksToo) options.lock_events_max = 4 * kBurst;
    options.has_trail = learning == Learning::kHistory;
    options.sessions = {sessions_max(population), LockLoad::kSlotsPerSession};
    options.locks.locks_max =
        static_cast<std::uint32_t>(std::max(population.locks, population.operations()));
    options.locks.claims_max = 1U << 16;
    options.node_secret = {{5, 6, 7, 8}};
    return options;
  }

  Keyring keyring_;
  TableMemory memory_;
  Engine engine_;
  NodeClock clock_{published_clock()};
  ProfileTable profiles_;
  Speculator speculator_{ContentionOptions{}, false, &memory_};
  ShardObserver observer_;
  FastPathCounters counters_;
  FastPath<MemoryPort, NodeClock, ShardObserver> path_;
};

template <typename Server>
void lock_path(benchmark::State& state) {
  const auto rig = std::make_unique<MemoryRig<Server>>(
      Population{.locks = static_cast<std::size_t>(state.range(0)),
                 .sessions = static_cast<std::size_t>(state.range(1)),
                 .batch = static_cast<std::size_t>(state.range(2))});
  Samples samples;
  for (auto _ : state) {
    const std::uint64_t ticks = rig->sample();
    state.SetIterationTime(static_cast<double>(ticks) * nominal_ns_per_tick() * 1e-9);
    samples.add(ticks);
  }
  state.SetItemsProcessed(static_cast<std::int64_t>(state.iterations() * kSampleOperations));
  state.counters["cycles_per_op"] = {samples.quantile(0.5), benchmark::Counter::kAvgThreads};
  state.counters["p1"] = {samples.quantile(0.01),
                          benchmark::Counter::kAvgThreads};  // what an undisturbed core does
  state.counters["p10"] = {samples.quantile(0.1), benchmark::Counter::kAvgThreads};
  state.counters["p90"] = {samples.quantile(0.9), benchmark::Counter::kAvgThreads};
}

void sizes(benchmark::internal::Benchmark* of) {
  // So many at once: to find a number by itself the library would fill the tables several times.
  of->ArgNames({"locks", "sessions", "batch"})->UseManualTime()->Iterations(1000);
  for (const std::int64_t locks : {1'000 + 24, 1'000'000, 16'000'000}) of->Args({locks, 128, 1});
}
void batches(benchmark::internal::Benchmark* of) {
  for (const std::int64_t locks : {1'000 + 24, 1'000'000, 16'000'000}) of->Args({locks, 128, 8});
}
BENCHMARK(lock_path<Node>)
    ->Name("lock_path")
    ->Apply(sizes)
    ->Args({1'000'000, 1'000'000, 1})
    ->Apply(batches);
// Each thread is an lcore with an engine of its own.
BENCHMARK(lock_path<Node>)
    ->Name("lcores")
    ->ArgNames({"locks", "sessions", "batch"})
    ->Args({1'000 + 24, 128, 1})
    ->Args({1'000'000, 128, 1})
    ->UseManualTime()
    ->Iterations(1000)
    ->ThreadRange(1, static_cast<int>(std::thread::hardware_concurrency()));
BENCHMARK(lock_path<MutexTable>)->Name("mutex_table")->Apply(sizes);
BENCHMARK(lock_path<NetLock>)->Name("netlock")->Apply(sizes);

// The lock path by turns with the bare queues, and with those behind the protocol's two MACs and
// its tickets: the median of the ratios of neighbouring samples.
void beside_bare_queues(benchmark::State& state) {
  const Population population{.locks = static_cast<std::size_t>(state.range(0))};
  const auto node = std::make_unique<MemoryRig<Node>>(population);
  const auto queues = std::make_unique<MemoryRig<NetLock>>(population);
  const auto warm = [](auto& rig) {
    static_cast<void>(rig->sample());  // the other one has had the caches
    return static_cast<double>(rig->sample());
  };
  std::vector<double> ratios;
  std::vector<double> floors;
  for (auto _ : state) {
    queues->server().pay_for_cryptography(false);
    const double bare = warm(queues);
    ratios.push_back(warm(node) / bare);
    queues->server().pay_for_cryptography(true);
    floors.push_back(warm(queues) / bare);
  }
  std::ranges::sort(ratios);
  std::ranges::sort(floors);
  state.counters["ratio"] = ratios[ratios.size() / 2];
  state.counters["ratio_p25"] = ratios[ratios.size() / 4];
  state.counters["ratio_p75"] = ratios[ratios.size() * 3 / 4];
  state.counters["cryptography_alone"] = floors[floors.size() / 2];
}
BENCHMARK(beside_bare_queues)
    ->ArgName("locks")
    ->Arg(1'000 + 24)
    ->Arg(1'000'000)
    ->Arg(16'000'000)
    ->Iterations(500);

// What is learnt of clients, and of locks, by turns with nothing learnt: neighbouring samples are
// comparable whatever else the machine does.
void learning(benchmark::State& state) {
  const Population population{.locks = static_cast<std::size_t>(state.range(0))};
  const auto clients = std::make_unique<MemoryRig<Node>>(population, Learning::kClients);
  const auto locks = std::make_unique<MemoryRig<Node>>(population, Learning::kLocksToo);
  locks->server().profile(true);
  Samples off;
  Samples profile;
  Samples contention;
  for (auto _ : state) {
    clients->server().profile(false);
    off.add(clients->sample());
    clients->server().profile(true);
    profile.add(clients->sample());
    contention.add(locks->sample());
  }
  state.counters["off"] = off.quantile(0.5);
  state.counters["profile"] = profile.quantile(0.5);
  state.counters["contention"] = contention.quantile(0.5);
  state.counters["off_p1"] = off.quantile(0.01);
  state.counters["profile_p1"] = profile.quantile(0.01);
  state.counters["contention_p1"] = contention.quantile(0.01);
}
BENCHMARK(learning)->ArgName("locks")->Arg(1'000 + 24)->Arg(1'000'000);

// The lock path with the history of holds by turns with none: the median of the ratios. Read after
// each sample, the trail records every hold. After 200, about 50 ms, it overflows as in a node.
void history(benchmark::State& state) {
  const Population population{.locks = static_cast<std::size_t>(state.range(0))};
  const auto without = std::make_unique<MemoryRig<Node>>(population, Learning::kClients);
  const auto with = std::make_unique<MemoryRig<Node>>(population, Learning::kHistory);
  without->server().profile(true);
  with->server().profile(true);
  std::vector<HoldEvent> events;
  const auto warm = [](auto& rig) {
    static_cast<void>(rig->sample());
    return static_cast<double>(rig->sample());
  };
  std::vector<double> ratios;
  for (auto _ : state) {
    events.clear();
    if (std::ssize(ratios) % state.range(1) == 0) with->server().trail().take(events);
    const double bare = warm(without);
    ratios.push_back(warm(with) / bare);
  }
  std::ranges::sort(ratios);
  state.counters["ratio"] = ratios[ratios.size() / 2];
}
BENCHMARK(history)
    ->ArgNames({"locks", "read_every"})
    ->ArgsProduct({{1'000 + 24, 1'000'000}, {1, 200}})
    ->Iterations(2000);

// What the path is made of, on one datagram in the first-level cache.
template <typename Work>
void component(benchmark::State& state, Work&& work) {
  const std::uint64_t begin = read_ticks();
  for (auto _ : state) work();
  state.counters["cycles"] =
      static_cast<double>(read_ticks() - begin) / static_cast<double>(state.iterations());
}

void mac_of_one_operation(benchmark::State& state) {
  alignas(64) std::array<std::uint8_t, wire::datagram_bytes(1)> datagram{};
  component(state, [&] {
    sign_datagram(kClientKey, datagram);
    benchmark::DoNotOptimize(datagram);
  });
}
BENCHMARK(mac_of_one_operation);

void frame_parse(benchmark::State& state) {
  std::array<std::uint8_t, 256> buffer{};
  const frame::HeaderWriter writer(kUser);
  std::uint8_t* const begin =
      writer.write(buffer.data() + 64, wire::datagram_bytes(1),
                   {kNode.ipv4, kNode.udp_port, kNode.mac}, frame::Checksums::kCompute);
  component(state, [&] {
    frame::View view;
    benchmark::DoNotOptimize(frame::parse(kNode, {begin, writer.size() + wire::datagram_bytes(1)},
                                          frame::Ipv4Checksum::kVerify, view));
  });
}
BENCHMARK(frame_parse);

void frame_write(benchmark::State& state) {
  std::array<std::uint8_t, 256> buffer{};
  const frame::HeaderWriter writer(kNode);
  component(state, [&] {
    benchmark::DoNotOptimize(writer.write(buffer.data() + 64, wire::datagram_bytes(1),
                                          {kUser.ipv4, kUser.udp_port, kUser.mac},
                                          frame::Checksums::kCompute));
    benchmark::ClobberMemory();
  });
}
BENCHMARK(frame_write);

}  // namespace
}  // namespace driftlock::bench

BENCHMARK_MAIN();
