#include "tools/bench/other_servers.hpp"

#define XXH_INLINE_ALL  // short keys: the call would cost more than the hash
#include <xxhash.h>

#include "src/lock/failover/ticket.hpp"
#include "src/wire/mac_batch.hpp"

namespace driftlock::bench {
namespace {

std::uint64_t number_of(const wire::Request& request) {
  return XXH3_64bits(request.key.data(), request.key_length);
}

// The load wants a session before it asks for locks.
bool serve_open(std::uint8_t* record) {
  if (static_cast<wire::Op>(*record) != wire::Op::kOpen) return false;
  static std::uint64_t last = 0;
  const auto request = wire::load<wire::OpenRequest>(record);
  wire::OpenReply reply;
  reply.slots = request.slots;
  reply.features = wire::kRequiredFeatures;
  reply.session_id = ++last;
  wire::store(record, reply);
  return true;
}

void answer(std::uint8_t* record, const wire::Request& request, wire::Status status,
            std::uint64_t token) {
  wire::Reply reply;
  reply.op = request.op;
  reply.status = status;
  reply.slot = request.slot;
  reply.sequence = request.sequence;
  reply.token = token;
  wire::store(record, reply);
}

}  // namespace

MutexTable::MutexTable(MemoryPort& port, const Population& population)
    : port_(port), shards_(std::make_unique<std::array<Shard, kShards>>()) {
  for (Shard& shard : *shards_) shard.owners.reserve(population.locks / kShards + 1);
}

std::size_t MutexTable::locks_in_use() const {
  std::size_t sum = 0;
  for (const Shard& shard : *shards_) sum += shard.owners.size();
  return sum;
}

void MutexTable::serve(const wire::Header& header, std::uint8_t* record) {
  const auto request = wire::load<wire::Request>(record);
  const std::string key(reinterpret_cast<const char*>(request.key.data()), request.key_length);
  Shard& shard = (*shards_)[std::hash<std::string>{}(key) % kShards];
  wire::Status status = wire::Status::kOk;
  {
    const std::lock_guard held(shard.mutex);
    if (request.op == wire::Op::kAcquire) {
      const bool free = shard.owners.emplace(key, header.session_id).second;
      if (!free) status = wire::Status::kBusy;
    } else {
      const auto owner = shard.owners.find(key);
      const bool own = owner != shard.owners.end() && owner->second == header.session_id;
      if (own) shard.owners.erase(owner);
      if (!own) status = wire::Status::kNotHeld;
    }
  }
  answer(record, request, status, ++newest_token_);
}

void MutexTable::poll() {
  const std::size_t received = port_.receive(burst_);
  for (std::size_t i = 0; i < received; ++i) {
    std::uint8_t* payload = burst_[i].payload;
    if (!serve_open(wire::record(payload, 0))) {
      serve(wire::load<wire::Header>(payload), wire::record(payload, 0));
    }
    wire::overlay<wire::Header>(payload).kind = wire::Kind::kReply;
  }
  port_.send({burst_.data(), received});
}

NetLock::NetLock(MemoryPort& port, const Population& population)
    : port_(port),
      index_(static_cast<std::uint32_t>(std::max(population.locks, population.lanes())), &memory_),
      queues_(std::max(population.locks, population.lanes()), &memory_) {}

std::uint32_t NetLock::find(std::uint64_t lock) const {
  return index_.find(lock, [&](std::uint32_t at) { return queues_[at].lock == lock; });
}

wire::Status NetLock::acquire(std::uint64_t lock, std::uint64_t client, bool shared) {
  std::uint32_t at = find(lock);
  if (at == kNil) {
    if (in_use_ == queues_.size()) return wire::Status::kFull;
    at = static_cast<std::uint32_t>(in_use_++);
    queues_[at].lock = lock;
    if (!index_.insert(lock, at)) return wire::Status::kFull;
  }
  Queue& queue = queues_[at];
  if (queue.tail - queue.head == kQueueMax) return wire::Status::kFull;
  const bool granted = queue.head == queue.tail || (shared && queue.exclusive == 0);
  queue.entries[queue.tail++ % kQueueMax] = {client, ++now_, shared};
  queue.exclusive += shared ? 0 : 1;
  return granted ? wire::Status::kOk : wire::Status::kQueued;
}

wire::Status NetLock::release(std::uint64_t lock) {
  const std::uint32_t at = find(lock);
  if (at == kNil || queues_[at].head == queues_[at].tail) return wire::Status::kNotHeld;
  Queue& queue = queues_[at];
  queue.exclusive -= queue.entries[queue.head++ % kQueueMax].shared ? 0 : 1;
  return wire::Status::kOk;
}

void NetLock::compute_macs_of(std::size_t datagrams) {
  MacBatch batch([this](std::size_t, const Mac& mac) { paid_ ^= mac[0]; });
  for (std::size_t i = 0; i < datagrams; ++i)
    batch.add(i, kClientKey, burst_[i].payload, burst_[i].length);
  batch.flush();
}

void NetLock::poll() {
  const std::size_t received = port_.receive(burst_);
  // In stages, as the lock path that it is compared with.
  for (std::size_t i = 0; i < received; ++i) {
    numbers_[i] = number_of(wire::load<wire::Request>(wire::record(burst_[i].payload, 0)));
    index_.prefetch(numbers_[i]);
  }
  if (pays_) compute_macs_of(received);
  for (std::size_t i = 0; i < received; ++i) {
    const std::uint32_t at = index_.find(numbers_[i], [](std::uint32_t) { return true; });
    __builtin_prefetch(&queues_[at != kNil ? at : std::min(in_use_, queues_.size() - 1)], 1);
  }
  for (std::size_t i = 0; i < received; ++i) {
    std::uint8_t* payload = burst_[i].payload;
    std::uint8_t* record = wire::record(payload, 0);
    wire::Header& header = wire::overlay<wire::Header>(payload);
    if (!serve_open(record)) {
      const auto request = wire::load<wire::Request>(record);
      const wire::Status status =
          request.op == wire::Op::kAcquire
              ? acquire(numbers_[i], header.session_id, request.mode == wire::Mode::kShared)
              : release(numbers_[i]);
      answer(record, request, status, now_);
      if (pays_ && request.op == wire::Op::kAcquire)
        paid_ ^= make_ticket(kClientKey, header.session_id, numbers_[i], now_, 1);
    }
    header.kind = wire::Kind::kReply;
  }
  if (pays_) compute_macs_of(received);
  port_.send({burst_.data(), received});
}

}  // namespace driftlock::bench
