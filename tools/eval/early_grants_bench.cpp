// bench_early_grants DRIFTLOCKD [SEED]: how long driftlock_acquire() takes over UDP on loopback,
// with early grants and with prediction off. Four clients, driven by one thread; rounds alternate.
// Prints the medians of the rounds' p50 and p99, and of their ratios.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "src/api/driftlock.h"
#include "src/base/random.hpp"
#include "tools/eval/methods/evaluation.hpp"
#include "tools/eval/node_process.hpp"

namespace driftlock::eval {
namespace {

constexpr int kRounds = 11;
constexpr int kBlocks = 10;  // of each mode in a round, by turns
constexpr int kTurns = 500;  // in a block
using Clients = std::array<driftlock_client*, 4>;

struct Workload {
  const char* name;
  std::uint64_t clients;
  std::uint64_t locks;
  double affinity;  // share of the turns that go to the lock's own client; the rest to anyone
};
constexpr std::array<Workload, 5> kWorkloads{{{"sticky", 4, 64, 1.0},
                                              {"sticky_99%", 4, 64, 0.99},
                                              {"job_queue", 4, 256, 0.0},
                                              {"cron", 4, 8, 0.0},
                                              {"two_rivals", 2, 1, 0.0}}};

void check(int outcome) {
  if (outcome == DRIFTLOCK_OK) return;
  std::fprintf(stderr, "%s: %s\n", driftlock_outcome_name(outcome), driftlock_last_error());
  std::exit(1);
}

Clients connect_all(const NodeProcess& node, bool early) {
  const std::string key_file = node.key_file();
  driftlock_options options{};
  options.size = sizeof(options);
  options.server = node.address().c_str();
  options.key_file = key_file.c_str();
  options.early_grants = early ? 1 : 0;
  Clients clients{};
  for (driftlock_client*& client : clients) check(driftlock_connect(&options, &client));
  return clients;
}

void take_turns(const Workload& load, const std::string& prefix, const Clients& clients,
                Random& random, std::vector<double>& times_us) {
  driftlock_lock_options options{};
  options.size = sizeof(options);
  options.wait_ns = DRIFTLOCK_FOREVER;
  for (int turn = 0; turn < kTurns; ++turn) {
    const std::uint64_t number = random.below(load.locks);
    const std::uint64_t who =
        random.uniform() < load.affinity ? number : random.below(load.clients);
    const std::string name = prefix + std::to_string(number);
    driftlock_lock* lock = nullptr;
    const auto begin = std::chrono::steady_clock::now();
    check(
        driftlock_acquire(clients[who % load.clients], name.data(), name.size(), &options, &lock));
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - begin;
    times_us.push_back(took.count());
    check(driftlock_release(lock));
  }
}

// One node serves both, so that they meet the same scheduler. Its mode changes with each block.
void measure(const Workload& load, const NodeProcess& node, Random& random) {
  const std::array<Clients, 2> clients{connect_all(node, false), connect_all(node, true)};
  std::array<std::vector<double>, 6> figures;  // p50 off, on, ratio; p99 likewise
  for (int round = 0; round < kRounds; ++round) {
    std::array<std::vector<double>, 2> times_us;
    for (int block = 0; block < 2 * kBlocks; ++block) {
      const std::size_t on = (block + round) % 2;
      const std::string mode = on != 0 ? "act" : "off";
      static_cast<void>(node.ask(R"({"command":"predict","mode":")" + mode + "\"}"));
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      take_turns(load, mode + load.name[0], clients[on], random, times_us[on]);
    }
    for (const std::size_t at : {0, 3}) {
      const double off = quantile_of(times_us[0], at == 0 ? 0.5 : 0.99);
      const double on = quantile_of(times_us[1], at == 0 ? 0.5 : 0.99);
      figures[at].push_back(off);
      figures[at + 1].push_back(on);
      figures[at + 2].push_back(on / off);
    }
  }
  const auto median = [&figures](std::size_t at) { return quantile_of(figures[at], 0.5); };
  std::printf(
      "workload=%s p50_off_us=%.2f p50_us=%.2f p50_ratio=%.3f p99_off_us=%.1f p99_us=%.1f "
      "p99_ratio=%.3f\n",
      load.name, median(0), median(1), median(2), median(3), median(4), median(5));
  std::fflush(stdout);
  for (const Clients& some : clients) std::ranges::for_each(some, driftlock_disconnect);
}

}  // namespace
}  // namespace driftlock::eval

int main(int argc, char** argv) {
  using namespace driftlock;
  if (argc < 2 || argc > 3) {
    std::fprintf(stderr, "usage: bench_early_grants DRIFTLOCKD [SEED]\n");
    return 2;
  }
  Random random(argc == 3 ? std::strtoull(argv[2], nullptr, 10) : 1);
  for (const eval::Workload& load : eval::kWorkloads) {
    const Result<eval::NodeProcess> node =
        eval::NodeProcess::start(argv[1], {"predict.look_ms=2", "log.level=warning"});
    if (!node.ok()) {
      std::fprintf(stderr, "%s\n", node.error().message.c_str());
      return 1;
    }
    eval::measure(load, node.value(), random);
  }
  return 0;
}
