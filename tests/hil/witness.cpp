// Sees for the lab what no guest can see alone, through memory that all of them have (QEMU's
// ivshmem).
//
// How a guest's published clock and another's PHC differ: guests count ticks of one and the same
// processor, each from its own start. Two of them find the constant between their counts by as many
// exchanges as it takes to bracket it within some hundred nanoseconds.
//
//   witness lead MEMORY              answers who follows, until it is killed
//   witness follow MEMORY COUNT      prints bounds of the leader's ticks less the own ones
//   witness now                      prints the own ticks
//   witness time                     until it is killed, ten times a second: ticks before and
//                                    after, and this machine's CLOCK_REALTIME
//   witness watch SEGMENT PERIOD_US  until it is killed, a line for each look at a node's clock:
//                                    ticks before and after, earliest, latest, state
//
// Whether a lock excludes:
//
//   witness alone MEMORY             stays 20 ms; fails where another is in here, in any guest
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <limits>
#include <utility>

#include "hw/os/tick_counter.hpp"
#include "src/api/driftlock_clock.h"

namespace {

struct Exchange {
  alignas(64) std::atomic<std::uint64_t> asked;     // writer: who follows
  alignas(64) std::atomic<std::uint64_t> answered;  // writer: the leader, after `ticks`
  std::atomic<std::uint64_t> ticks;
  alignas(64) std::atomic<std::uint64_t> inside;  // writers: those who hold the lock that is tested
  std::atomic<std::uint64_t> entered;
};

Exchange* map_memory(const char* path) {
  const int file = open(path, O_RDWR | O_CLOEXEC);
  void* const memory =
      file < 0 ? MAP_FAILED
               : mmap(nullptr, sizeof(Exchange), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) {
    std::perror(path);
    std::exit(2);
  }
  return static_cast<Exchange*>(memory);
}

// QEMU leaves a guest's load fence out, so the host's processor may read its counter ahead of the
// load before it. It cannot run ahead by as many instructions as this loop has.
std::uint64_t ticks_after_load() {
  for (int i = 0; i < 256; ++i) asm volatile("" ::: "memory");
  return driftlock::read_ticks();
}

int lead(Exchange& exchange) {
  while (true) {
    const std::uint64_t asked = exchange.asked.load();
    if (asked == exchange.answered.load()) continue;
    exchange.ticks.store(ticks_after_load());
    exchange.answered.store(asked);
  }
}

int follow(Exchange& exchange, int count) {
  std::int64_t least = std::numeric_limits<std::int64_t>::min();
  std::int64_t most = std::numeric_limits<std::int64_t>::max();
  std::uint64_t number = exchange.asked.load();
  for (int i = 0; i < count; ++i) {
    const std::uint64_t before = driftlock::read_ticks();
    exchange.asked.store(++number);
    while (exchange.answered.load() != number) {
    }
    const std::uint64_t after = ticks_after_load();
    const std::uint64_t leader = exchange.ticks.load();
    least = std::max(least, static_cast<std::int64_t>(leader - after));
    most = std::min(most, static_cast<std::int64_t>(leader - before));
  }
  std::printf("%lld %lld %.12g\n", static_cast<long long>(least), static_cast<long long>(most),
              driftlock::nominal_ns_per_tick());
  return 0;
}

int stay_alone(Exchange& exchange) {
  const std::uint64_t others = exchange.inside.fetch_add(1);
  const timespec stay{0, 20'000'000};
  nanosleep(&stay, nullptr);
  const std::uint64_t number = exchange.entered.fetch_add(1) + 1;
  const std::uint64_t left = exchange.inside.fetch_sub(1) - 1;
  std::printf("%s %llu\n", others + left == 0 ? "alone" : "NOT ALONE",
              static_cast<unsigned long long>(number));
  return others + left == 0 ? 0 : 1;
}

int tell_time() {
  constexpr double kWidestNs = 2000.0;  // else it was off its processor in between
  while (true) {
    timespec now{};
    const unsigned long long before = driftlock::read_ticks();
    clock_gettime(CLOCK_REALTIME, &now);
    const unsigned long long after = driftlock::read_ticks();
    if (static_cast<double>(after - before) * driftlock::nominal_ns_per_tick() > kWidestNs)
      continue;
    std::printf("%llu %llu %ld%09ld\n", before, after, now.tv_sec, now.tv_nsec);
    std::fflush(stdout);
    usleep(100'000);
  }
}

struct Look {
  std::uint64_t before = 0;
  std::uint64_t after = std::numeric_limits<std::uint64_t>::max();
  driftlock_clock_reading reading{};
};

// The tightest of a few: the guest may be off its processor in the middle of one.
Look look_at(const driftlock_clock* clock) {
  Look best;
  for (int i = 0; i < 5; ++i) {
    Look look;
    look.before = driftlock::read_ticks();
    driftlock_clock_now(clock, &look.reading);
    look.after = driftlock::read_ticks();
    if (look.after - look.before < best.after - best.before) best = look;
  }
  return best;
}

int watch(const char* segment, long period_us) {
  std::array<char, 256> error{};
  driftlock_clock* clock = driftlock_clock_open(segment, error.data(), error.size());
  if (clock == nullptr) {
    std::fprintf(stderr, "witness: %s\n", error.data());
    return 2;
  }
  while (true) {
    const Look look = look_at(clock);
    std::printf("%llu %llu %lld %lld %d\n", static_cast<unsigned long long>(look.before),
                static_cast<unsigned long long>(look.after),
                static_cast<long long>(look.reading.earliest_ns),
                static_cast<long long>(look.reading.latest_ns), look.reading.state);
    std::fflush(stdout);
    // A node that starts makes a new segment.
    if (look.reading.state == DRIFTLOCK_CLOCK_LOST) {
      if (driftlock_clock* const next = driftlock_clock_open(segment, error.data(), error.size()))
        driftlock_clock_close(std::exchange(clock, next));
    }
    const timespec pause{period_us / 1'000'000, period_us % 1'000'000 * 1000};
    nanosleep(&pause, nullptr);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::strcmp(argv[1], "now") == 0) {
    std::printf("%llu\n", static_cast<unsigned long long>(driftlock::read_ticks()));
    return 0;
  }
  if (argc == 2 && std::strcmp(argv[1], "time") == 0) return tell_time();
  if (argc == 3 && std::strcmp(argv[1], "alone") == 0) return stay_alone(*map_memory(argv[2]));
  if (argc == 3 && std::strcmp(argv[1], "lead") == 0) return lead(*map_memory(argv[2]));
  if (argc == 4 && std::strcmp(argv[1], "follow") == 0) {
    return follow(*map_memory(argv[2]), std::atoi(argv[3]));
  }
  if (argc == 4 && std::strcmp(argv[1], "watch") == 0) {
    return watch(argv[2], std::atol(argv[3]));
  }
  std::fprintf(
      stderr,
      "usage: witness now | time | alone MEMORY | lead MEMORY | follow MEMORY COUNT | watch "
      "SEGMENT PERIOD_US\n");
  return 2;
}
