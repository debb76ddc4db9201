// Other lock servers on the same frames, for a per-core comparison: a simple hash table under
// mutexes, and NetLock's queues (Z. Yu et al., "NetLock: Fast, Centralized Lock Management Using
// Programmable Switches", SIGCOMM 2020, section 4). Neither authenticates, keeps sessions or
// repeats' answers, or has leases. One thread.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "hw/os/table_memory.hpp"
#include "src/lock/tables/key_index.hpp"
#include "tools/bench/memory_rig.hpp"

namespace driftlock::bench {

// Sharded by the name's hash. A held lock has an entry, and a free one has none.
class MutexTable {
 public:
  MutexTable(MemoryPort& port, const Population& population);
  void poll();
  [[nodiscard]] std::size_t locks_in_use() const;

 private:
  static constexpr std::size_t kShards = 4096;
  struct Shard {
    std::mutex mutex;
    std::unordered_map<std::string, std::uint64_t> owners;
  };
  void serve(const wire::Header& header, std::uint8_t* record);

  MemoryPort& port_;
  std::unique_ptr<std::array<Shard, kShards>> shards_;
  std::uint64_t newest_token_ = 0;
  std::array<Datagram, kBurst> burst_{};
};

// A lock is a number with a queue of its own in a pool of registers. Every request enters its
// queue; it is granted if the queue was empty, or all in it share. A release takes the head out,
// whoever sends it, and grants to those who come next. The load does not contend, so nobody is told
// later.
class NetLock {
 public:
  NetLock(MemoryPort& port, const Population& population);
  void poll();
  [[nodiscard]] std::size_t locks_in_use() const { return in_use_; }
  // Computes the MACs of request and answer and an acquire's ticket, and does nothing with them.
  void pay_for_cryptography(bool pays) { pays_ = pays; }

 private:
  static constexpr std::uint32_t kQueueMax = 4;  // of a lock
  struct Entry {
    std::uint64_t client = 0;
    std::uint32_t since = 0;
    bool shared = false;
  };
  struct alignas(64) Queue {
    std::uint64_t lock = 0;
    std::uint32_t head = 0;  // both only rise
    std::uint32_t tail = 0;
    std::uint32_t exclusive = 0;  // in the queue
    std::array<Entry, kQueueMax> entries;
  };
  [[nodiscard]] std::uint32_t find(std::uint64_t lock) const;
  [[nodiscard]] wire::Status acquire(std::uint64_t lock, std::uint64_t client, bool shared);
  [[nodiscard]] wire::Status release(std::uint64_t lock);
  void compute_macs_of(std::size_t datagrams);

  MemoryPort& port_;
  TableMemory memory_;
  KeyIndex index_;
  std::pmr::vector<Queue> queues_;
  std::size_t in_use_ = 0;
  std::uint32_t now_ = 0;
  bool pays_ = false;
  std::uint64_t paid_ = 0;  // all that was computed, folded
  std::array<Datagram, kBurst> burst_{};
  std::array<std::uint64_t, kBurst> numbers_{};
};

}  // namespace driftlock::bench
