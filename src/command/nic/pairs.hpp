// What a lock service did in one run: pairs of acquire and release, and how long its clients waited
// for the answers to acquires.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <future>
#include <vector>

namespace driftlock::bench {

struct Pairs {
  std::uint64_t count = 0;
  double seconds = 0.0;
  double processor_seconds = 0.0;            // of all threads of the client; 0: not measured
  std::vector<std::uint64_t> acquire_ticks;  // one per answer; a batch of acquires counts once
};

// How the load is offered: 1 and 1 is one client, one operation at a time.
struct Pressure {
  std::size_t connections = 1;  // each with one batch under way
  std::size_t batch = 1;        // acquires sent together, then their releases
  double seconds = 1.0;
  bool threads = false;  // each connection is a thread that blocks
};

// Runs work(number) in a thread for each connection, and adds up what they did.
template <typename Work>
Pairs in_threads(const Pressure& pressure, const Work& work) {
  const std::clock_t begin = std::clock();
  std::vector<std::future<Pairs>> running;
  running.reserve(pressure.connections);
  for (std::size_t i = 0; i < pressure.connections; ++i)
    running.push_back(std::async(std::launch::async, work, i));
  Pairs sum;
  for (std::future<Pairs>& each : running) {
    const Pairs pairs = each.get();
    sum.count += pairs.count;
    sum.seconds = std::max(sum.seconds, pairs.seconds);
    sum.acquire_ticks.insert(sum.acquire_ticks.end(), pairs.acquire_ticks.begin(),
                             pairs.acquire_ticks.end());
  }
  sum.processor_seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
  return sum;
}

}  // namespace driftlock::bench
