// EventLog: lock events for the forecast of contention, drained after each turn. A full log drops
// the newest and counts them. Only locks with waiters are logged, unless a namespace has
// pushed early grants, which need all. Owned by one lcore.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/engine_gauges.hpp"
#include "src/lock/lock_event.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {

class EventLog {
 public:
  EventLog(std::uint32_t events_max, const Ledger& ledger, EngineGauges& gauges,
           std::pmr::memory_resource* memory)
      : ledger_(ledger),
        gauges_(gauges),
        ring_(events_max == 0 ? 0 : std::bit_ceil(events_max), memory),
        logs_all_(events_max != 0 &&
                  std::ranges::any_of(ledger.options.namespaces, [](const auto& each) {
                    return each.advance_hit_min > 0.0;
                  })) {}

  struct Spans {
    Nanoseconds span_ns = 0;
    Nanoseconds called_back_ns = 0;
    bool after_early = false;
  };
  void add(LockEvent::Kind kind, std::uint64_t key_hash, std::uint32_t session,
           const ClockReading& now) {
    if (logs_all_) append(kind, key_hash, session, now, Spans{});
  }
  void add(LockEvent::Kind kind, std::uint64_t key_hash, std::uint32_t session,
           const ClockReading& now, const Spans& spans) {
    if (logs_all_) append(kind, key_hash, session, now, spans);
  }
  // Logs a request that has to wait, unless add() has logged it.
  void add_queued(std::uint64_t key_hash, std::uint32_t session, const ClockReading& now) {
    if (!logs_all_ && !ring_.empty())
      append(LockEvent::Kind::kAsked, key_hash, session, now, Spans{});
  }
  // Logs the end of a hold.
  void add_released(std::uint64_t key_hash, const Claim& holder, const ClockReading& now,
                    bool after_early, bool has_waiters) {
    if (!logs_all_ && (!has_waiters || ring_.empty())) return;
    const Nanoseconds held_ns =
        Nanoseconds{wrapped_us(now.tai.middle()) - holder.since_us} * kMicrosecond;
    append(LockEvent::Kind::kReleased, key_hash, holder.session, now,
           {.span_ns = held_ns, .after_early = after_early});
  }
  // Logs a grant to a waiter. called_back_ns: when its recall began, if there was one.
  void add_granted(std::uint64_t key_hash, const Claim& waiter, const ClockReading& now,
                   Nanoseconds called_back_ns, bool after_early) {
    if (ring_.empty()) return;
    const Nanoseconds now_ns = now.tai.middle();
    const Nanoseconds wait_ns = Nanoseconds{wrapped_us(now_ns) - waiter.since_us} * kMicrosecond;
    const Nanoseconds of_that_ns =
        called_back_ns == kLongAgo ? 0
                                   : std::clamp<Nanoseconds>(now_ns - called_back_ns, 0, wait_ns);
    append(LockEvent::Kind::kGranted, key_hash, waiter.session, now,
           {wait_ns, of_that_ns, after_early});
  }
  // Logs a lock, with its name, just before it is erased.
  void add_freed(std::uint32_t lock, const ClockReading& now, bool after_early) {
    const LockTable& locks = ledger_.locks;
    if (!logs_all_ || locks.lock(lock).permits_max != kRwPermits ||
        ledger_.namespaces.advance_hit_min(locks.namespace_of(lock)) <= 0.0 ||
        tail_ - head_ == ring_.size()) {
      return;
    }
    append(LockEvent::Kind::kFreed, locks.hash_of(lock), kNil, now, {.after_early = after_early});
    LockEvent& event = ring_[(tail_ - 1) & (ring_.size() - 1)];
    event.namespace_id = locks.namespace_of(lock);
    event.key_length = static_cast<std::uint8_t>(locks.copy_key(lock, event.key));
  }

  [[nodiscard]] bool logs_all() const { return logs_all_; }
  [[nodiscard]] bool next(LockEvent& event) {
    if (head_ == tail_) return false;
    event = ring_[head_++ & (ring_.size() - 1)];
    return true;
  }

 private:
  void append(LockEvent::Kind kind, std::uint64_t key_hash, std::uint32_t session,
              const ClockReading& now, const Spans& spans) {
    if (tail_ - head_ == ring_.size()) {
      gauges_.lock_events_lost.add();
      return;
    }
    LockEvent& event = ring_[tail_++ & (ring_.size() - 1)];
    event.kind = kind;
    event.after_used = spans.after_early;
    event.session = session;
    event.key_hash = key_hash;
    event.at_ns = now.tai.middle();
    event.span_ns = spans.span_ns;
    event.recall_ns = spans.called_back_ns;
  }

  const Ledger& ledger_;
  EngineGauges& gauges_;
  std::pmr::vector<LockEvent> ring_;
  const bool logs_all_;
  std::uint64_t head_ = 0;
  std::uint64_t tail_ = 0;
};

}  // namespace driftlock
