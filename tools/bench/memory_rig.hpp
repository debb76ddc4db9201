// MemoryRig: a lock server under LockLoad without a network. Only the server's turns are timed; the
// frames are written, and the replies checked, between the samples. One thread.
#pragma once

#include <algorithm>
#include <vector>

#include "tools/bench/lock_load.hpp"
#include "tools/bench/memory_port.hpp"

namespace driftlock::bench {

inline constexpr SecretKey kClientKey{{1, 2, 3, 4}};
inline constexpr std::size_t kSampleOperations = 1024;

struct Population {
  std::size_t locks = 1000;
  std::size_t sessions = kSampleOperations / LockLoad::kSlotsPerSession;  // or 1024 and more
  std::size_t batch = 1;  // operations in a datagram; a power of two, 8 at most
  bool encrypts = false;

  [[nodiscard]] std::size_t datagrams() const { return kSampleOperations / batch; }  // of a sample
  [[nodiscard]] std::size_t lanes() const { return std::max(sessions, datagrams()); }
  [[nodiscard]] std::size_t operations() const { return lanes() * batch; }  // at the same time
};

// `Server` is made from a MemoryPort& and a Population; poll() serves one burst of kBurst datagrams
// of it, locks_in_use() tells how many locks there are.
template <typename Server>
class MemoryRig {
 public:
  template <typename... More>
  explicit MemoryRig(const Population& population, More&&... more)
      : population_(population),
        load_({.lanes = population.lanes(),
               .batch = population.batch,
               .keys = std::max(population.locks, population.operations()),
               .client_key = kClientKey,
               .lanes_per_session = population.lanes() / population.sessions,
               .encrypt = population.encrypts}),
        server_(port_, population, std::forward<More>(more)...) {
    for (std::size_t i = 0; i < load_.sessions(); ++i) {
      while (!load_.is_open(i)) {  // the first answer may be a cookie
        port_.deliver(0, load_.write_open(i, port_.payload(0)));
        port_.start(1);
        server_.poll();
        load_.take_open_reply(i, port_.payload(0), wire::datagram_bytes(1));
      }
    }
    while (!load_.filled()) static_cast<void>(sample());
    DRIFTLOCK_ASSERT(server_.locks_in_use() + population.operations() >= population.locks);
  }

  // The ticks that kSampleOperations operations take on the next lanes.
  std::uint64_t sample() {
    const std::size_t datagrams = population_.datagrams();
    for (std::size_t i = 0; i < datagrams; ++i) {
      port_.deliver(i, load_.write_request(lane_at(i), port_.payload(i)));
    }
    port_.start(datagrams);
    const std::uint64_t begin = read_ticks();
    for (std::size_t i = 0; i < datagrams / kBurst; ++i) server_.poll();
    const std::uint64_t end = read_ticks();
    DRIFTLOCK_ASSERT(port_.sent() == datagrams);
    for (std::size_t i = 0; i < datagrams; ++i) {
      const std::size_t lane =
          load_.take(port_.payload(i), wire::datagram_bytes(population_.batch));
      DRIFTLOCK_ASSERT(lane == lane_at(i));
    }
    first_lane_ = lane_at(datagrams);
    return end - begin;
  }

  [[nodiscard]] Server& server() { return server_; }

 private:
  [[nodiscard]] std::size_t lane_at(std::size_t i) const {
    return (first_lane_ + i) % load_.lanes();
  }

  Population population_;
  LockLoad load_;
  MemoryPort port_{kSampleOperations};
  Server server_;
  std::size_t first_lane_ = 0;
};

// Cycles (TSC ticks) per operation of many samples.
class Samples {
 public:
  void add(std::uint64_t ticks) {
    cycles_.push_back(static_cast<double>(ticks) / kSampleOperations);
    sorted_ = false;
  }
  double quantile(double share) {
    if (!sorted_) std::sort(cycles_.begin(), cycles_.end());
    sorted_ = true;
    return cycles_[static_cast<std::size_t>(share * static_cast<double>(cycles_.size() - 1))];
  }

 private:
  std::vector<double> cycles_;
  bool sorted_ = false;
};

}  // namespace driftlock::bench
