// LockOperations: what one request does to the locks of its session. Each operation answers in the
// request's slot; freed locks are noted in Vacancies, which the engine serves before the answer
// leaves. Owned by one lcore.
#pragma once

#include <cstdint>

#include "src/lock/engine_io.hpp"
#include "src/lock/failover/transfers.hpp"
#include "src/lock/kept/kept_locks.hpp"
#include "src/lock/queues.hpp"
#include "src/lock/suspects.hpp"
#include "src/lock/take_backs.hpp"
#include "src/wire/operations.hpp"

namespace driftlock {

// The permits that a request takes, and the size of its lock.
struct PermitsWanted {
  std::uint16_t wanted = 0;  // 0: a field is out of its range
  std::uint16_t size = 0;
};
[[nodiscard]] PermitsWanted permits_of(wire::Mode mode, std::uint16_t permits,
                                       std::uint16_t permits_max);

class LockOperations {
 public:
  LockOperations(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims, Queues& queues,
                 Suspects& suspects, const TakeBacks& take_backs, Transfers& transfers,
                 KeptLocks& kept)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        claims_(claims),
        queues_(queues),
        suspects_(suspects),
        take_backs_(take_backs),
        transfers_(transfers),
        kept_(kept) {}

  void acquire(std::uint32_t session, const wire::AcquireRequest& request, std::uint64_t key_hash,
               RequestSlot& slot, const ClockReading& now);
  // `body`: of the request's More records.
  void acquire_item(std::uint32_t session, const wire::AcquireItemRequest& request,
                    std::span<const std::uint8_t> body, RequestSlot& slot, const ClockReading& now);
  void release(std::uint32_t session, const wire::ReleaseRequest& request, std::uint64_t key_hash,
               RequestSlot& slot, const ClockReading& now);
  void convert(std::uint32_t session, const wire::ConvertRequest& request, std::uint64_t key_hash,
               RequestSlot& slot, const ClockReading& now);
  void cancel(std::uint32_t session, const wire::CancelRequest& request, RequestSlot& slot,
              const ClockReading& now);
  // Gives up a parked wait.
  void leave(std::uint32_t session, const wire::LeaveRequest& request);
  void reclaim(std::uint32_t session, const wire::ReclaimRequest& request, std::uint64_t key_hash,
               RequestSlot& slot, const ClockReading& now);
  // An early grant is in use: an ordinary hold from now on.
  void keep(std::uint32_t session, const wire::KeepRequest& request, std::uint64_t key_hash,
            RequestSlot& slot, const ClockReading& now);
  // The session returns an early grant unused.
  void give_back_unused(std::uint32_t session, const wire::GiveBackRequest& request,
                        std::uint64_t key_hash, RequestSlot& slot, const ClockReading& now);
  void query(const wire::Request& request, std::uint64_t key_hash, wire::QueryReply& reply) const;
  [[nodiscard]] bool is_held(std::uint64_t key_hash, const LockKey& name,
                             std::uint64_t token) const;

 private:
  // A fresh acquire, once its lock has been found.
  struct Asked {
    std::uint32_t session;
    const wire::AcquireRequest& request;
    std::uint64_t key_hash;
    std::uint16_t wanted;
    std::uint16_t size;
    wire::Status granting;  // whether anything fresh may be granted in its slot
    bool covered;           // false: the grant must wait for the horizon to reach the disk
    const Pools::Wish* wish = nullptr;  // of a request for an item
  };
  struct Proof {
    std::uint16_t permits = 0;  // 0: the ticket is not this hold's
    std::uint8_t priority = 0;
  };
  // acquire.cpp
  [[nodiscard]] wire::Status may_rank(std::uint32_t session,
                                      const wire::AcquireRequest& request) const;
  [[nodiscard]] wire::Status admit(const Asked& asked, const ClockReading& now);
  void claim_lock(const Asked& asked, const PermitsWanted& permits, RequestSlot& slot,
                  const ClockReading& now);
  void resize(std::uint64_t key_hash, const LockKey& name, std::uint16_t size,
              const ClockReading& now);
  void take_again(std::uint32_t held, const Asked& asked, RequestSlot& slot,
                  const ClockReading& now);
  void take_or_wait(std::uint32_t lock, const Asked& asked, bool takes_over, RequestSlot& slot,
                    const ClockReading& now);
  void wait(std::uint32_t lock, const Asked& asked, RequestSlot& slot, const ClockReading& now);
  [[nodiscard]] bool return_to_place(const Asked& asked, RequestSlot& slot,
                                     const ClockReading& now);
  // The session's claim that this acquire re-enters; kNil for a separate hold.
  [[nodiscard]] std::uint32_t taken_before(std::uint32_t lock, const Asked& asked) const;
  [[nodiscard]] wire::Status reenter(std::uint32_t claim, std::uint16_t permits);
  // acquire_item.cpp
  void choose_item(const Asked& asked, const ItemList& items, RequestSlot& slot,
                   const ClockReading& now);
  void take_item(const Asked& asked, const Pools::FreeItem& item, RequestSlot& slot,
                 const ClockReading& now);
  void wait_for_item(Asked asked, Pools::ListId list, bool is_unsettled, RequestSlot& slot,
                     const ClockReading& now);

  // convert.cpp
  void change_mode(std::uint32_t claim, std::uint16_t wanted, const wire::ConvertRequest& request,
                   RequestSlot& slot, const ClockReading& now);
  // cancel.cpp
  [[nodiscard]] static bool was_granted(const RequestSlot& slot);
  void give_back_granted(std::uint32_t session, const RequestSlot& granted,
                         const ClockReading& now);
  [[nodiscard]] bool is_moving(std::uint32_t session, const RequestSlot& granted) const;
  // reclaim.cpp
  [[nodiscard]] Proof proof_of(const wire::ReclaimRequest& request, const PermitsWanted& permits,
                               std::uint64_t client_id, std::uint64_t key_hash) const;
  [[nodiscard]] bool proves(const wire::ReclaimRequest& request, std::uint64_t client_id,
                            std::uint64_t key_hash, const Proof& proof) const;
  // held_as: the token that the hold has by now, if it was handed over.
  [[nodiscard]] bool stays_in(std::uint32_t session, std::uint64_t key_hash, const LockKey& name,
                              std::uint64_t token) const;
  [[nodiscard]] wire::Status may_confirm(std::uint32_t session, const LockKey& name,
                                         std::uint64_t key_hash, std::uint64_t token) const;
  [[nodiscard]] wire::Status may_reclaim(std::uint32_t session, const wire::ReclaimRequest& request,
                                         std::uint64_t key_hash, std::uint64_t held_as,
                                         const ClockReading& now) const;
  [[nodiscard]] wire::Status may_resume(std::uint32_t session, const wire::ReclaimRequest& request,
                                        std::uint64_t key_hash, const ClockReading& now);
  [[nodiscard]] bool is_superseded(std::uint32_t session, std::uint32_t by_session) const;
  void make_room(std::uint32_t lock, std::uint64_t token, std::uint16_t wanted);
  void end_waits_of_another_mode(std::uint64_t key_hash, const LockKey& name, std::uint16_t size,
                                 const ClockReading& now);
  // release.cpp
  [[nodiscard]] std::uint32_t find_left_behind(std::uint32_t lock, std::uint64_t token,
                                               std::uint64_t client_id);
  [[nodiscard]] std::uint32_t hold_named(std::uint32_t session, const wire::Request& request,
                                         std::uint64_t key_hash) const;
  void extend_lease(std::uint32_t session, const ClockReading& now) {
    Session& extended = ledger_.sessions.at(session);
    authority_.leases.extend(extended, now, extended.term_us);
  }

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Claims& claims_;
  Queues& queues_;
  Suspects& suspects_;
  const TakeBacks& take_backs_;
  Transfers& transfers_;
  KeptLocks& kept_;
};

inline bool names_lock(const wire::Request& request) {
  return wire::names_lock(request.op) && request.key_length >= 1 &&
         request.key_length <= wire::kKeyBytesMax;
}

// The lock that a request names.
template <typename Request>
LockKey lock_named_by(const Request& request) {
  return {request.namespace_id, request.key_bytes()};
}

}  // namespace driftlock
