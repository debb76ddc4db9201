// EarlyGrants: a free lock is given to a session that has not asked for it yet but is expected to,
// and takes such grants. It is a hold like any other; only that nobody knows yet whether it is
// used. The session says so when it releases the lock, or keeps it for longer, or asks for it; or
// it gives it back unused, of itself or when it is wanted back. Whatever it does not say, the end
// of the grant decides, which comes no later than its lease's. Owned by one lcore.
//
// One that answers a release has no end of its own, so that a pause costs its user no more than
// any holder. It is wanted back after two seconds.
//
// Nor is it taken away before by the policy `fence`: its session may use it without a word, and
// would then begin to hold the lock under a token older than another's.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/engine_io.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/sticky_locks.hpp"
#include "src/lock/tables/timer_wheel.hpp"

namespace driftlock {

enum class GrantsAgain : std::uint8_t { kNone, kSticky, kAll };

class EarlyGrants {
 public:
  EarlyGrants(Ledger& ledger, Outputs& out, Authority& authority, Holds& holds,
              std::pmr::memory_resource* memory);

  // Whether the session takes them: said when it opened.
  void note_session(std::uint32_t session, bool takes) {
    taken_by_[session] = takes;
    sticky_.begin_session(session);
  }
  [[nodiscard]] bool takes(std::uint32_t session) const {
    return session < taken_by_.size() && taken_by_[session];
  }
  [[nodiscard]] bool full() const { return free_ == kNil; }

  // The lock is free, and may be granted. False if nothing worth a push can be promised, or
  // there is no room.
  bool make(std::uint32_t lock, std::uint32_t session, Nanoseconds term_ns,
            const ClockReading& now);
  // The session has released the lock, and would take it again. Whether that is expected.
  [[nodiscard]] bool is_sticky(std::uint64_t key_hash, std::uint32_t session) {
    return sticky_.released(key_hash, session);
  }
  // As make(), for the answer to that release: the claim, or kNil.
  [[nodiscard]] std::uint32_t make_again(std::uint32_t lock, std::uint32_t session,
                                         const ClockReading& now);
  // Takes over an early grant of the former owner. It cannot be recalled, but a try-lock waits
  // until it is reclaimed or released. If the table is full it stays an ordinary hold.
  void adopt(std::uint32_t claim) {
    if (!full()) static_cast<void>(note(claim, kNever, kNever));
  }
  // The claim of the lock's early grant, or kNil.
  [[nodiscard]] std::uint32_t on(std::uint32_t lock) const {
    const std::uint32_t first = ledger_.locks.first_holder(lock);
    return first != kNil && ledger_.locks.claim(first).granted_early() ? first : kNil;
  }

  // It is an ordinary hold from now on. span_ns: from its arrival to its use.
  void use(std::uint32_t claim, Nanoseconds span_ns, const ClockReading& now);
  // The same, met by the session's own request while it was under way.
  void cross(std::uint32_t claim, const ClockReading& now);
  // Given back unused.
  void give_back(std::uint32_t claim, const ClockReading& now);
  // Its session is over, or the lock is taken from it.
  void drop(std::uint32_t claim) {
    forget(claim);
    holds_.give_back_unused(claim, kLongAgo);
  }
  // It is wanted by others: its session is asked, again and again, to use it or give it back.
  void want_back(std::uint32_t lock, const ClockReading& now);
  // Its claim is about to be removed, or is ordinary from now on.
  void forget(std::uint32_t claim);

  void clock_was_set(Nanoseconds by_ns) {
    for (EarlyGrant& grant : grants_) {
      if (grant.end_ns != kNever) grant.end_ns = after_setting(grant.end_ns, by_ns);
    }
  }
  // Ends what is over, and asks again for what is wanted back.
  void turn(const ClockReading& now, std::uint32_t budget) {
    timers_.advance(authority_.leases.steady(now.tai.earliest), budget,
                    [&](std::uint32_t index) { timer_passed(index, now); });
  }
  // Somebody asks for the lock. While it is granted early that is told once its session is known to
  // use it or not: which of the two came first is not known before.
  void note_asked(std::uint64_t key_hash, std::uint32_t lock, std::uint32_t session,
                  const ClockReading& now);
  // False if the push is out of date.
  [[nodiscard]] bool write(const PushRef& ref, Push& push) const;

 private:
  struct EarlyGrant {
    std::uint32_t claim = kNil;  // kNil: free
    std::uint32_t next_free = kNil;
    std::uint32_t asker = kNil;              // the first session that asked meanwhile
    Nanoseconds freed_ns = 0;                // since when nobody has it
    Nanoseconds end_ns = 0;                  // TAI; kNever: its lease's
    Nanoseconds wanted_since_ns = kLongAgo;  // kLongAgo: nobody wants it back
    std::uint64_t token = 0;
  };
  [[nodiscard]] EarlyGrant& of(const Claim& holder) { return grants_[holder.early_grant]; }
  // Its number, or kNil.
  [[nodiscard]] std::uint32_t add(std::uint32_t lock, std::uint32_t session, Nanoseconds end_ns,
                                  const ClockReading& now);
  [[nodiscard]] std::uint32_t note(std::uint32_t claim, Nanoseconds freed_ns, Nanoseconds end_ns);
  void become_ordinary(std::uint32_t claim, LockEvent::Kind kind, Nanoseconds since_ns,
                       Nanoseconds span_ns, const ClockReading& now);
  void timer_passed(std::uint32_t index, const ClockReading& now);
  void push(std::uint32_t index, PushRef::What what);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Holds& holds_;
  std::pmr::vector<EarlyGrant> grants_;
  std::uint32_t free_ = kNil;
  TimerWheel timers_;                // by number of the grant
  std::pmr::vector<bool> taken_by_;  // by session
  StickyLocks sticky_;
};

}  // namespace driftlock
