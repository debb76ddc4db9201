// EarlyLocks: locks that the node granted before they were requested. The node reserves each for
// this session until the grant ends or is returned, so an acquire can take it without a request. A
// taken lock is held only until the grant's end, unless the node confirms it. Confirmation is
// requested after a quarter of that time, on a recall, or before the lock is taken again. A grant
// that came with the answer to a release has no end of its own. Owned by one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "src/base/block_cache.hpp"
#include "src/client/session/held_locks.hpp"
#include "src/client/session/lock_moves.hpp"
#include "src/client/session/outbox.hpp"
#include "src/client/session/session_lease.hpp"

namespace driftlock::client {

class EarlyLocks {
 public:
  struct EarlyLock {
    wire::AcquireRequest record;  // the equivalent acquire request
    wire::Grant grant;
    Nanoseconds end_ns = 0;  // TAI
    Nanoseconds arrived_ns = 0;
    Nanoseconds until_ns = 0;  // kNever: as long as the lease
    std::uint64_t after = 0;   // the token that was released; `grant` is empty until the answer
    std::uint32_t map_version = 0;  // in that answer
  };

  EarlyLocks(HeldLocks& held, Outbox& outbox, const SessionLease& lease)
      : held_(held), outbox_(outbox), lease_(lease) {}

  void forget_all() { unused_.clear(); }
  void begin_session() {
    unused_.clear();
    newest_token_ = 0;
  }
  // Call with the token of every answer. Early grants below it are ignored as possibly stale.
  void note_token(std::uint64_t token) { newest_token_ = std::max(newest_token_, token); }

  // Takes an early grant of `named`. True if it is kept, which requires `wanted`.
  bool receive(const wire::Reply& reply, const wire::AcquireRequest& named, bool wanted,
               const LocalTime& now);
  // Expects an early grant with the answer to this release. Requires that the session has no
  // request for the lock. A new request ends the expectation, because the node would answer it with
  // the same grant.
  void expect_again(const wire::AcquireRequest& named, std::uint64_t token);
  [[nodiscard]] bool expects_early_grant(const wire::Request& release) const;
  // Takes the release's answer; true if it has a grant. `current`: it is under the newest known
  // map.
  bool receive_on_release(const wire::Request& release, const wire::ReleaseReply& reply,
                          bool current, const LocalTime& now);
  void forget(std::uint64_t token) {
    std::erase_if(unused_, [token](const auto& each) { return each.second.grant.token == token; });
  }
  // Removes the grants whose slot has another owner, according to elsewhere(record, token).
  template <typename Elsewhere>
  [[nodiscard]] std::vector<EarlyLock> take_out(const Elsewhere& elsewhere) {
    std::vector<EarlyLock> out;
    std::erase_if(unused_, [&](const auto& each) {
      const EarlyLock& early = each.second;
      const bool granted = early.grant.token != 0;
      if (!elsewhere(early.record, granted ? early.grant.token : early.after)) return false;
      if (granted) out.push_back(early);
      return true;
    });
    return out;
  }
  // The node recalls an early grant for another client.
  void receive_recall(const wire::Reply& reply, const wire::AcquireRequest& named,
                      const LocalTime& now);

  // Returns a grant whose recall was answered kMoving or kWrongOwner: the next owner cannot recall
  // it.
  void give_back_elsewhere(const wire::Request& recall, wire::Status status, LockMoves& moves,
                           const LocalTime& now);
  // Whether a sent or queued request asks for the lock.
  [[nodiscard]] bool is_asked_for(const wire::AcquireRequest& named, const Flights& flights) const;

  [[nodiscard]] bool empty() const { return unused_.empty(); }
  [[nodiscard]] bool has_any() const { return !empty() || held_.any_early(); }  // unused or in use
  // A recall may come, or another grant that was not asked for.
  [[nodiscard]] bool expects_pushes() const { return was_pushed_ || has_any(); }
  // Removes the early grant that the acquire asks for, and returns it if it is still valid.
  [[nodiscard]] std::optional<EarlyLock> take(const Operation& operation, const LocalTime& now);
  // Before a lock is asked for at the node: drops its unused early grant, or has the used one
  // confirmed.
  void make_way_for(const Operation& operation, const LocalTime& now);
  // Queues a keep request for each early grant in use that is due for one.
  void plan_keeps(const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const;
  // The node has confirmed the hold, so the early grant's end no longer applies.
  void confirm(std::uint64_t token, const LocalTime& now);

 private:
  static constexpr std::size_t kUnusedMax = 4096;

  HeldLocks& held_;
  Outbox& outbox_;
  const SessionLease& lease_;
  BlockCache memory_;
  CachedMap<LockName, EarlyLock, LockNameHash> unused_{memory_};
  bool was_pushed_ = false;
  std::uint64_t newest_token_ = 0;  // seen in this session
};

}  // namespace driftlock::client
