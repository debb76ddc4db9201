// HoldTrail: the beginnings and ends of holds, and failed waits, for the node's history. One lcore
// writes it, and one control thread reads it. No decision rests on it.
//
// The lcore never waits for the reader. It drops what does not fit, and counts that. The last
// two fifths of the ring are for ends only, and the last fifth for the ends of holds that were long
// or were not released.
#pragma once

#include <array>
#include <atomic>
#include <memory_resource>
#include <vector>

#include "src/base/counter.hpp"
#include "src/base/time.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {

// Nodes send these numbers to each other.
enum class HoldStep : std::uint8_t {
  kGranted = 0,
  kResumed = 1,   // handed over or reclaimed: the hold began earlier
  kReissued = 2,  // follows kUpgraded, under a new token
  // Ends.
  kUnknown = 3,  // the end was not recorded
  kMoved = 4,
  kReleased = 5,
  kDied = 6,
  kExpired = 7,
  kForced = 8,
  kUpgraded = 9,
  kSteppedDown = 10,  // released after the node had asked for that
  kOverlong = 11,     // released at the end of its longest hold
  kWithdrawn = 12,    // expired because its key was no longer accepted
  kNotServed = 13,    // expired at a node that could not renew leases
  kNotResumed = 14,   // expired, and was suspended until now
  kFailed = 15,       // released because its work had failed
  kTakenBack = 16,    // released at an operator's request
  // Ends of waits that were not granted.
  kWaitTimedOut = 17,
  kWaitCancelled = 18,
  kWaitAbandoned = 19,  // its session has ended
  kWaitRefused = 20,
  // Further ends of holds.
  kGivenUp = 21,      // its holder had stopped, because it could not renew the lease
  kYielded = 22,      // released for a waiter of a higher priority
  kCheckFailed = 23,  // released by a leader whose check had failed
  // No ends, and only in the trail.
  kAskedToYield = 253,     // its reader turns the next release into kYielded
  kAfterSuspension = 254,  // its reader counts a suspension, and records kResumed
  kAskedToStepDown = 255,  // its reader turns the next release into kSteppedDown
};

[[nodiscard]] constexpr bool is_end(HoldStep step) {
  return step >= HoldStep::kUnknown && step < HoldStep::kAskedToYield;
}

[[nodiscard]] constexpr bool is_failed_wait(HoldStep step) {
  return step >= HoldStep::kWaitTimedOut && step <= HoldStep::kWaitRefused;
}

struct HoldEvent {
  Interval at;  // `latest` is kNever while the clock is LOST
  std::uint64_t token = 0;
  std::uint64_t session_id = 0;
  std::uint64_t client_id = 0;
  std::uint32_t since_us = 0;  // see Claim
  std::uint32_t waited_us = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  HoldStep step = HoldStep::kGranted;
  std::uint8_t priority = 0;
  KeyRecord name;
  std::array<std::uint8_t, wire::kKeyBytesMax> long_key{};  // if `name` has only a part of it

  [[nodiscard]] std::span<const std::uint8_t> key() const {
    return {name.length > KeyRecord::kInlineBytes ? long_key.data() : name.head.data(),
            name.length};
  }
};

class HoldTrail {
 public:
  static constexpr std::uint32_t kEvents = 10'240;
  static constexpr Nanoseconds kLongHoldNs = kSecond;

  HoldTrail(bool is_on, std::pmr::memory_resource* memory)
      : is_on_(is_on), ring_(is_on ? kEvents : 0, memory) {}

  // Call at the start of each turn.
  void turn(const ClockReading& now) {
    now_ = now.state == ClockState::kLost ? Interval{now_.earliest, kNever} : now.tai;
    full_at_ = read_.load(std::memory_order_acquire) + kEvents - 2 * kReserve;
  }

  void note(HoldStep step, const LockTable& locks, std::uint32_t claim, const Session& session,
            std::uint32_t waited_us = 0, std::uint8_t priority = 0) {
    if (!is_on_) return;
    const Claim& holder = locks.claim(claim);
    const std::uint64_t place = written_.load(std::memory_order_relaxed);
    if (place >= full_at_ && place >= full_at_ + reserve_for(step, holder)) return dropped_.add();
    if (!is_end(step)) newest_since_us_ = holder.since_us;
    const std::uint32_t lock = locks.lock_of(claim);
    const LockRecord& record = locks.lock(lock);
    HoldEvent& event = ring_[place % kEvents];
    event.at = now_;
    event.token = holder.token;
    event.session_id = session.id;
    event.client_id = session.client_id;
    event.since_us = holder.since_us;
    event.waited_us = waited_us;
    event.permits = holder.permits;
    event.permits_max = record.permits_max;
    event.step = step;
    event.priority = priority;
    event.name = record.name;
    if (record.name.length > KeyRecord::kInlineBytes) locks.copy_key(lock, event.long_key);
    written_.store(place + 1, std::memory_order_release);
  }

  // caller: the reader. Appends the new events to `events`.
  void take(std::vector<HoldEvent>& events) {
    const std::uint64_t end = written_.load(std::memory_order_acquire);
    for (std::uint64_t i = read_.load(std::memory_order_relaxed); i < end; ++i)
      events.push_back(ring_[i % kEvents]);
    read_.store(end, std::memory_order_release);
  }
  [[nodiscard]] std::uint64_t dropped() const { return dropped_.read(); }

 private:
  static constexpr std::uint64_t kReserve = 2048;

  // A hold whose beginning is recorded needs its end, or it would seem to last.
  [[nodiscard]] std::uint64_t reserve_for(HoldStep step, const Claim& holder) const {
    if (step != HoldStep::kReleased)
      return is_end(step) && !is_failed_wait(step) ? 2 * kReserve : 0;
    const std::uint32_t held_us = wrapped_us(now_.latest) - holder.since_us;
    if (held_us >= kLongHoldNs / kMicrosecond) return 2 * kReserve;
    return held_us >= wrapped_us(now_.latest) - newest_since_us_ ? kReserve : 0;
  }

  const bool is_on_;
  std::pmr::vector<HoldEvent> ring_;
  Interval now_{0, kNever};
  std::uint64_t full_at_ = 0;
  std::uint32_t newest_since_us_ = 0;  // of the last recorded beginning
  std::atomic<std::uint64_t> written_{0};
  std::atomic<std::uint64_t> read_{0};
  Counter dropped_;
};

}  // namespace driftlock
