// EarlyGrants: gives a free lock to a session that is expected to ask for it next and accepts early
// grants. It is an ordinary hold, except that the node does not know yet whether it is used. A
// release, a keep or an acquire from the session shows use. The session may also return it unused,
// unprompted or on a recall. Otherwise the grant expires, no later than the session's lease. Owned
// by one lcore.
//
// An early grant in the answer to a release has no end of its own, so a pause costs its user no
// more than any holder. It is recalled after two seconds.
//
// The policy `fence` never revokes an early grant: the session may start using it without a
// request, and would then hold the lock under an older token than another client's.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/engine_io.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/tables/release_runs.hpp"
#include "src/lock/tables/timer_wheel.hpp"

namespace driftlock {

enum class GrantsAgain : std::uint8_t { kNone, kSticky, kAll };

class EarlyGrants {
 public:
  EarlyGrants(Ledger& ledger, Outputs& out, Authority& authority, Holds& holds,
              std::pmr::memory_resource* memory);

  // Records whether the session accepts early grants, as stated in its open.
  void note_session(std::uint32_t session, bool takes) {
    taken_by_[session] = takes;
    release_runs_.begin_session(session);
  }
  [[nodiscard]] bool takes(std::uint32_t session) const {
    return session < taken_by_.size() && taken_by_[session];
  }
  [[nodiscard]] bool full() const { return free_ == kNil; }

  // Grants a free, grantable lock early. False if the term would be too short to be worth a push,
  // or the table is full.
  bool make(std::uint32_t lock, std::uint32_t session, Nanoseconds term_ns,
            const ClockReading& now);
  // For a release that asks for an early grant: whether the session is expected to ask next.
  [[nodiscard]] bool expects_next_acquire(std::uint64_t key_hash, std::uint32_t session) {
    return release_runs_.released(key_hash, session);
  }
  // As make(), for the answer to that release: the claim, or kNil.
  [[nodiscard]] std::uint32_t make_on_release(std::uint32_t lock, std::uint32_t session,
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

  // Turns the early grant into an ordinary hold. span_ns: from its arrival to its use.
  void use(std::uint32_t claim, Nanoseconds span_ns, const ClockReading& now);
  // Like use(), if the session's own request crossed the grant in flight.
  void cross(std::uint32_t claim, const ClockReading& now);
  // The session has returned the early grant unused.
  void give_back(std::uint32_t claim, const ClockReading& now);
  // Drops an early grant whose session has ended or whose lock is revoked.
  void drop(std::uint32_t claim) {
    forget(claim);
    holds_.give_back_unused(claim, kLongAgo);
  }
  // Recalls the early grant: asks its session repeatedly to use it or return it.
  void want_back(std::uint32_t lock, const ClockReading& now);
  // Call before the claim is removed or becomes an ordinary hold.
  void forget(std::uint32_t claim);

  void clock_was_set(Nanoseconds by_ns) {
    for (EarlyGrant& grant : grants_) {
      if (grant.end_ns != kNever) grant.end_ns = after_setting(grant.end_ns, by_ns);
    }
  }
  // Expires early grants and repeats recalls.
  void turn(const ClockReading& now, std::uint32_t budget) {
    timers_.advance(authority_.leases.steady(now.tai.earliest), budget,
                    [&](std::uint32_t index) { timer_passed(index, now); });
  }
  // Logs a request for the lock. During an early grant the event is deferred until its use is
  // known, because the order of use and request is unknown before.
  void note_asked(std::uint64_t key_hash, std::uint32_t lock, std::uint32_t session,
                  const ClockReading& now);
  // False if the push is out of date.
  [[nodiscard]] bool write(const PushRef& ref, Push& push) const;

 private:
  struct EarlyGrant {
    std::uint32_t claim = kNil;  // kNil: free
    std::uint32_t next_free = kNil;
    std::uint32_t asker = kNil;              // the first session that asked meanwhile
    Nanoseconds freed_ns = 0;                // when the lock became free
    Nanoseconds end_ns = 0;                  // TAI; kNever: it ends with the lease
    Nanoseconds wanted_since_ns = kLongAgo;  // kLongAgo: not recalled
    std::uint64_t token = 0;
  };
  [[nodiscard]] EarlyGrant& of(const Claim& holder) { return grants_[holder.early_grant]; }
  // Returns the grant's index, or kNil.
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
  ReleaseRuns release_runs_;
};

}  // namespace driftlock
