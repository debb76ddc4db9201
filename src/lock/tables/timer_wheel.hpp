// TimerWheel: deadlines of a fixed set of timers, each named by a dense number, in O(1) per
// operation whatever their count. Hierarchical: four levels of 256 buckets, a tick being 2^20 ns
// (about 1 ms). Owned by one lcore. A timer fires at or after its instant, never before. Source: G.
// Varghese, T. Lauck, "Hashed and hierarchical timing wheels", SOSP 1987, scheme 7.
//
// The wheel only turns forward. If time is set back, it is shifted against time instead, so that
// what is scheduled from then on fires when it is due.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/time.hpp"

namespace driftlock {

class TimerWheel {
 public:
  TimerWheel(std::uint32_t capacity, std::pmr::memory_resource* memory)
      : timers_(capacity, memory) {
    heads_.fill(kNone);
  }

  // Whether the wheel has been advanced with a valid time.
  [[nodiscard]] bool has_begun() const { return current_ != 0; }

  // Sets or moves timer `id` to fire once the wheel has passed `when_ns`. The wheel must have been
  // advanced before, so that it knows the time.
  void schedule(std::uint32_t id, Nanoseconds when_ns) {
    DRIFTLOCK_ASSERT(has_begun());
    cancel(id);
    timers_[id].due = (tick_of(when_ns) + 1) & kDueMask;  // the tick that begins after when_ns
    insert(id);
    ++pending_;
  }

  void cancel(std::uint32_t id) {
    if (timers_[id].bucket == kNoBucket) return;
    unlink(id);
    --pending_;
  }

  [[nodiscard]] bool scheduled(std::uint32_t id) const { return timers_[id].bucket != kNoBucket; }
  [[nodiscard]] std::uint32_t pending() const { return pending_; }

  // Moves the wheel towards now_ns and calls fire(id) for each timer passed, which is then
  // unscheduled and may be scheduled again. Does about `budget` steps at most; the next call goes
  // on from there.
  template <typename Fire>
  void advance(Nanoseconds now_ns, std::uint32_t budget, Fire&& fire) {
    if (now_ns < 0) return;  // the clock is lost: no deadline can be judged
    std::uint64_t target = tick_of(now_ns) + shift_;
    if (target + kSetBack < current_) {
      shift_ += current_ - target;
      target = current_;
    }
    if (pending_ == 0 && target > current_) {
      current_ = target;
      return;
    }
    while (current_ < target && budget > 0) {
      if (target - current_ > kSlotMask + 1 && is_lowest_level_empty()) current_ |= kSlotMask;
      ++current_;
      --budget;
      cascade();
      const std::uint32_t bucket = static_cast<std::uint32_t>(current_ & kSlotMask);
      while (heads_[bucket] != kNone) {
        if (budget == 0) {  // the next call resumes at this bucket
          --current_;
          return;
        }
        --budget;
        const std::uint32_t id = heads_[bucket];
        unlink(id);
        if (position_of(id) > current_) {  // scheduled before the last shift
          insert(id);
          continue;
        }
        --pending_;
        fire(id);
      }
    }
  }

 private:
  static constexpr std::uint32_t kNone = 0xFFFFFFFF;
  static constexpr int kTickShift = 20;
  static constexpr int kLevels = 4;
  static constexpr int kSlotBits = 8;
  static constexpr std::uint64_t kSlotMask = (1U << kSlotBits) - 1;
  // Smaller backward moves are normal: `earliest` recedes whenever the bound widens.
  static constexpr std::uint64_t kSetBack = 64;

  static constexpr std::uint16_t kNoBucket = 0xFFFF;
  static constexpr std::uint64_t kDueMask = (std::uint64_t{1} << 48) - 1;  // a tick has 44 bits

  struct Timer {                       // there is one for each session and claim
    std::uint64_t due : 48 = 0;        // in ticks of the clock, without the wheel's shift
    std::uint16_t bucket = kNoBucket;  // kNoBucket: not scheduled
    std::uint32_t next = kNone;
    std::uint32_t previous = kNone;
  };
  static_assert(sizeof(Timer) == 16);

  static std::uint64_t tick_of(Nanoseconds when_ns) {
    return when_ns < 0 ? 0 : static_cast<std::uint64_t>(when_ns) >> kTickShift;
  }

  // Then a wheel that has stood still for long can catch up by whole turns.
  [[nodiscard]] bool is_lowest_level_empty() const {
    return std::all_of(heads_.begin(), heads_.begin() + kSlotMask + 1,
                       [](std::uint32_t head) { return head == kNone; });
  }

  [[nodiscard]] std::uint64_t position_of(std::uint32_t id) const {
    return timers_[id].due + shift_;
  }

  void insert(std::uint32_t id) {
    Timer& timer = timers_[id];
    std::uint64_t tick = std::max(position_of(id), current_ + 1);
    const std::uint64_t distance = tick - current_;
    int level = 0;
    while (level < kLevels - 1 && distance >> (kSlotBits * (level + 1)) != 0) ++level;
    constexpr std::uint64_t kReach = std::uint64_t{1} << (kSlotBits * kLevels);
    // Out of reach: a later cascade reschedules it.
    if (distance >= kReach) tick = current_ + kReach - 1;
    const auto slot = static_cast<std::uint32_t>((tick >> (kSlotBits * level)) & kSlotMask);
    timer.bucket =
        static_cast<std::uint16_t>(static_cast<std::uint32_t>(level << kSlotBits) + slot);
    timer.previous = kNone;
    timer.next = heads_[timer.bucket];
    if (timer.next != kNone) timers_[timer.next].previous = id;
    heads_[timer.bucket] = id;
  }

  void unlink(std::uint32_t id) {
    Timer& timer = timers_[id];
    if (timer.next != kNone) timers_[timer.next].previous = timer.previous;
    if (timer.previous != kNone) {
      timers_[timer.previous].next = timer.next;
    } else {
      heads_[timer.bucket] = timer.next;
    }
    timer.bucket = kNoBucket;
  }

  // When a level wraps, the next bucket of the level above is redistributed below.
  void cascade() {
    for (int level = 1; level < kLevels; ++level) {
      if ((current_ & ((std::uint64_t{1} << (kSlotBits * level)) - 1)) != 0) return;
      const auto slot = static_cast<std::uint32_t>((current_ >> (kSlotBits * level)) & kSlotMask);
      const std::uint32_t bucket = static_cast<std::uint32_t>(level << kSlotBits) + slot;
      std::uint32_t id = heads_[bucket];
      heads_[bucket] = kNone;
      while (id != kNone) {
        const std::uint32_t next = timers_[id].next;
        deal(id);
        id = next;
      }
    }
  }

  // A timer due in the current tick belongs in the bucket that advance() is about to empty.
  void deal(std::uint32_t id) {
    if (position_of(id) > current_) {
      insert(id);
      return;
    }
    Timer& timer = timers_[id];
    timer.bucket = static_cast<std::uint16_t>(current_ & kSlotMask);
    timer.previous = kNone;
    timer.next = heads_[timer.bucket];
    if (timer.next != kNone) timers_[timer.next].previous = id;
    heads_[timer.bucket] = id;
  }

  std::pmr::vector<Timer> timers_;
  std::array<std::uint32_t, kLevels << kSlotBits> heads_{};
  std::uint64_t current_ = 0;
  std::uint64_t shift_ = 0;  // ticks that the wheel is ahead of the time
  std::uint32_t pending_ = 0;
};

}  // namespace driftlock
