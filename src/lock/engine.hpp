// Engine: the lock service as a pure state machine. It takes each request to the part that keeps
// the state concerned, and answers. Owned by one lcore. Packets are parsed and signed around it
// (fast_path.hpp); time comes in as an argument.
//
// Invariants:
//  - a lock's permits are never given out twice: a holder's end is its release, or `earliest` past
//    the lease end of its session;
//  - a kept lock stays taken until its time, whatever becomes of its holder's session;
//  - a request slot's sequence number acts once; repeats get the same answer;
//  - a lock's tokens rise, also across restarts and owners;
//  - waiters are served by priority, and then in order of arrival;
//  - while the clock is LOST, nothing is granted or extended, and no lease expires;
//  - an early grant is a hold like any other: nobody else has the lock until it is given back, or
//    released, or the node's `earliest` is past its end;
//  - no lease end is promised past the lease horizon, which the node keeps on disk, so that its
//    next incarnation knows when the last of them is over.
//
// The parts, each depending on those before it: Ledger (who holds, who waits), Roster,
// ReclaimWindows, Leases, SlotOwnership, Holds, EarlyGrants, Ranks, Pools, Yields, Waits, Groups,
// Queues (who is served next), Suspects, Sessions, Transfers, KeptLocks, Suspensions, Rights,
// LockOperations. A part that frees a lock notes it in Vacancies; Queues::serve() serves all of
// these before the engine answers or does anything else.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory_resource>
#include <optional>
#include <span>

#include "src/base/mark.hpp"
#include "src/base/time.hpp"
#include "src/lock/engine_gauges.hpp"
#include "src/lock/engine_io.hpp"
#include "src/lock/engine_options.hpp"
#include "src/lock/kept/suspensions.hpp"
#include "src/lock/ops/answers.hpp"
#include "src/lock/ops/lock_operations.hpp"
#include "src/lock/ops/path_reports.hpp"
#include "src/lock/ops/questions.hpp"
#include "src/lock/queue_place.hpp"
#include "src/lock/rights.hpp"
#include "src/lock/take_backs.hpp"

namespace driftlock {

class Engine {
 public:
  Engine(const EngineOptions& options, const Keyring& keyring, std::pmr::memory_resource* memory);

  // Cleans up: ended sessions' claims, expired leases, passed deadlines. Bounded work per call; to
  // be called every turn of the loop.
  // `unread_ns`: the age of the oldest request that may have arrived and is not handled yet. It is
  // needed only if judges_by_arrival().
  void advance(const ClockReading& reading, Nanoseconds unread_ns = 0);
  [[nodiscard]] bool judges_by_arrival() const { return ledger_.resumes.is_in_use(); }

  // Sessions, for the caller to authenticate with.
  [[nodiscard]] const SessionTable& sessions() const { return ledger_.sessions; }
  [[nodiscard]] const Keyring& keyring() const { return ledger_.keyring; }

  // Opens a session. The datagram has been verified with the client's long-term key.
  [[nodiscard]] wire::OpenReply open(std::uint64_t client_id, const SecretKey& client_key,
                                     const wire::OpenRequest& request,
                                     const RequestContext& context);
  // Answers a request for the slot map that follows an open, and so has no session.
  [[nodiscard]] wire::SlotMapReply first_map(const wire::SlotMapRequest& request,
                                             std::span<wire::More> more);
  // Acts on an agent's verified report. Returns the client's newest active session, or kNil.
  std::uint32_t witness(std::uint64_t client_id, const wire::WitnessRecord& report,
                        const ClockReading& now);

  // The key's hash if the request names a lock, 0 otherwise. Also prefetches: call prefetch() for a
  // burst, then prefetch_lock() for it, then prefetch_place() of what that returned, then handle().
  [[nodiscard]] std::uint64_t prefetch(std::uint32_t session, const wire::Request& request) const;
  [[nodiscard]] std::uint32_t prefetch_lock(std::uint32_t session, std::uint64_t key_hash) const {
    if (key_hash == 0) return kNil;
    return ledger_.locks.prefetch_lock(key_hash, ledger_.sessions.at(session).claims);
  }
  void prefetch_place(std::uint32_t likely_lock) const {
    if (likely_lock != kNil) ledger_.locks.prefetch_place(likely_lock);
  }
  // Serves one request of an authenticated datagram, and writes all of `reply`. key_hash: from
  // prefetch().
  void handle(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
              const RequestContext& context, wire::Reply& reply);
  // Like handle(), for a request with further records, which are read and then overwritten.
  void handle_group(std::uint32_t session, const wire::Request& request, std::span<wire::More> more,
                    const RequestContext& context, wire::Reply& reply);

  // What the predictor wants of a session; see Suspects.
  [[nodiscard]] OrderOutcome obey(const SessionOrder& order, const ClockReading& now);
  // Whether a client that is not suspect waits behind the claim `holder`.
  [[nodiscard]] bool has_healthy_waiter(std::uint32_t holder) const {
    return suspects_.has_healthy_waiter(locks().lock_of(holder), locks().claim(holder).session);
  }
  // See Answers::swap_causes(). The caller frees the former list.
  void swap_step_down_causes(std::vector<FailureWords>& causes) { answers_.swap_causes(causes); }
  // An operator's order: the lock's holders, or the one with `token`, lose it at once, regardless
  // of their leases. Only a resource that checks tokens stays safe. Returns the number of revoked
  // holds.
  std::uint32_t force_release(const LockKey& name, std::uint64_t token, const ClockReading& now);
  // See TakeBacks::begin().
  [[nodiscard]] bool take_back(const LockKey& name, std::uint64_t token, Duration grace,
                               const ClockReading& now);
  // An operator's order: this session's wait is served next. The session must first show that it is
  // alive. So call this with `lease_end_ns` at kNever, and again while the result is kSilent.
  enum class Candidacy : std::uint8_t { kChosen, kSilent, kSuspect, kNotWaiting };
  [[nodiscard]] Candidacy choose_next(const LockKey& name, std::uint64_t session_id,
                                      Nanoseconds& lease_end_ns, const ClockReading& now);
  // Whether the lock stays taken because the forced end of a resumable hold is not stored yet.
  [[nodiscard]] bool awaits_forced_end(const LockKey& name);

  [[nodiscard]] bool has_push() const { return !out_.pushes.empty(); }
  [[nodiscard]] bool next_push(Push& push);  // late answers and notices, oldest first

  // Grants an idle lock early, for at most `term_ns`, to a session that accepts early grants. False
  // if that is not possible.
  bool grant_in_advance(std::uint64_t key_hash, const LockKey& name, std::uint32_t session,
                        Nanoseconds term_ns, const ClockReading& now);
  // Which releases that ask for it are answered with an early grant. writer: any one thread.
  void set_grants_again(GrantsAgain which) {
    early_on_release_.store(which, std::memory_order_relaxed);
  }
  // Reserves queue places for up to `term_ns` for a lock that is about to be contended. False if
  // too many are reserved already.
  bool keep_places(std::uint64_t key_hash, std::uint32_t places, Nanoseconds term_ns,
                   const ClockReading& now) {
    return ledger_.locks.keep_claims(key_hash, places, now.tai.latest + term_ns, now.tai.latest);
  }
  // What happened to locks, oldest first.
  [[nodiscard]] bool next_event(LockEvent& event) { return out_.events.next(event); }
  [[nodiscard]] const NamespaceTable& namespaces() const { return ledger_.namespaces; }
  // The place in the lock's queue of a request that was answered kQueued. For a query: that of the
  // session's wait, or of a new one. Nothing if that need not wait.
  [[nodiscard]] std::optional<QueuePlace> queue_place(std::uint32_t session,
                                                      const wire::Request& request,
                                                      std::uint64_t key_hash,
                                                      const wire::Reply& reply,
                                                      const ClockReading& now) const;
  [[nodiscard]] Nanoseconds last_released_hold_ns() const {
    return ledger_.released_hold_us * kMicrosecond;
  }
  [[nodiscard]] std::optional<PathReport> take_path_report() { return path_reports_.take(); }

  // Applies a new keyring to a slice of the sessions, from `cursor` on: ends sessions whose key was
  // withdrawn, and waits that are no longer permitted. Returns the next cursor, or
  // sessions().capacity() when done.
  std::uint32_t follow_keyring(const Keyring& /*before*/, std::uint32_t cursor,
                               std::uint32_t records, const ClockReading& now) {
    return rights_.follow_keyring(cursor, records, now);
  }
  // Parked waits have no request slot, so follow_keyring() misses them. This checks a slice of the
  // pool of claims, and advances `cursor`. True when done.
  [[nodiscard]] bool end_denied_parked(std::uint32_t& cursor, const ClockReading& now) {
    return rights_.end_denied_parked(cursor, now);
  }

  // `former` is exchanged for the engine's list, so that the caller frees that.
  void set_ticket_keys(const SecretKey& signing, std::vector<FormerTicketKey>& former) {
    ledger_.options.ticket_key = signing;
    ledger_.options.former_ticket_keys.swap(former);
    sessions_.follow_ticket_key();
  }

  // Applies new namespace rules in slices, from `cursor` 0 on. The first call exchanges the
  // engine's table with `other`. Returns the next cursor, or nothing when done.
  [[nodiscard]] std::optional<std::uint32_t> follow_rules(NamespaceTable& other,
                                                          std::uint32_t cursor,
                                                          std::uint32_t records) {
    return rights_.follow_rules(other, cursor, records);
  }

  // For the admin's questions, in slices: see Ledger::visit_locks().
  template <typename Visit>
  std::uint32_t visit_locks(std::uint32_t cursor, std::uint32_t records, Visit&& visit) const {
    return ledger_.visit_locks(cursor, records, visit);
  }
  [[nodiscard]] const LockTable& locks() const { return ledger_.locks; }
  [[nodiscard]] const Ranks& ranks() const { return claims_.ranks; }
  [[nodiscard]] const Ledger& ledger() const { return ledger_; }
  [[nodiscard]] const NamespaceTimes& times() const { return out_.times; }
  [[nodiscard]] HoldTrail& trail() { return ledger_.trail; }
  [[nodiscard]] const Descriptions& descriptions() const { return ledger_.descriptions; }

  // No lease end is promised past the horizon, except to long sessions: see HorizonPlan. Both are
  // steady times. writer: one thread for each, once the disk has it; reader: the lcore.
  void set_lease_horizon(Nanoseconds horizon_ns) { authority_.leases.set_horizon(horizon_ns); }
  void set_long_renewals(Nanoseconds until_ns) { authority_.leases.set_long_renewals(until_ns); }
  // The latest lease end that a client has asked for, promised or not. writer: the lcore.
  [[nodiscard]] Nanoseconds lease_end_wanted() const { return authority_.leases.end_wanted(); }
  // The longest term plus lock delay that any session has had. writer: the lcore.
  [[nodiscard]] Nanoseconds longest_lease() const { return authority_.leases.longest(); }
  // The steady lease ends of all holders. Call it after the lcore has ended.
  [[nodiscard]] LeaseHorizon leases_given(const ClockReading& now) {
    follow_clock(now);  // it may have been set since the last turn
    return authority_.leases.given().later_by(-authority_.leases.jumped());
  }
  // Whether many clients may still have sessions of an earlier incarnation.
  [[nodiscard]] bool expects_reclaims() const { return expects_reclaims_; }
  // Called by a task, when a single node has joined. See SlotOwnership::follow_restart().
  void follow_restart(Nanoseconds earlier_leases_end_ns, RestartWindows& windows);

  // A single node's hand-over to its next incarnation. After the lcore has ended, bequeath() adds
  // each holder to the std::vector<HandedClaim> at list_of(slot), unless that is null.
  template <typename ListOf>
  void bequeath(const ClockReading& now, ListOf&& list_of) {
    authority_.leases.begin_hand_over(now);
    visit_locks(0, locks().locks_max(), [&](std::uint32_t lock) {
      auto* const list = list_of(ledger_.slot_of_lock(lock));
      HandedClaim claim;
      for (std::uint32_t i = locks().first_holder(lock); list != nullptr && i != kNil;
           i = locks().next_holder(i)) {
        if (transfers_.describe(lock, i, claim)) list->push_back(claim);
      }
    });
  }
  // Called by a task. Takes in all earlier holders of the slot, and grants there from now on.
  // `duties`: the engine's. False if nothing was done: the clock is not known yet,
  // or a holder does not fit.
  [[nodiscard]] bool inherit(std::uint16_t slot, std::span<const HandedClaim> holders,
                             Duties& duties, const ClockReading& now);

  // The number of the clock's steps so far.
  [[nodiscard]] unsigned clock_steps() const { return authority_.leases.clock_steps(); }

  // For the tasks of whoever stores kept locks.
  [[nodiscard]] KeptLocks& kept() { return kept_; }
  // Called by a task. The engine has loaded the kept locks of `slots`, and grants there from now
  // on. `duties`: the engine's.
  void know_kept(const std::bitset<kSlotCount>& slots, Duties& duties);

  // Nothing is served and no lease extended after this time. writer: the cluster thread;
  // reader: the lcore.
  void set_serve_until(Nanoseconds until_ns, Nanoseconds jumped_ns = 0) {
    authority_.ownership.set_serve_until(until_ns, jumped_ns);
  }
  void set_service(std::uint64_t service) { authority_.ownership.set_service(service); }
  // Called by a task. The caller owns the duties and keeps them alive until the next call. A full
  // pass of drop_foreign() must follow: a slot whose epoch changed has had other owners, and is
  // answered kMoving until it is emptied.
  void set_duties(const Duties* duties);
  // Processes a slice of the locks, from `cursor` on; returns the next cursor, locks_max() when
  // through. Ends the waits on the slots that are moving, and hands every holder to
  // visit(HandedClaim).
  template <typename Visit>
  std::uint32_t hand_over(std::uint32_t cursor, std::uint32_t records, const ClockReading& now,
                          Visit&& visit) {
    if (cursor == 0) authority_.leases.begin_hand_over(now);
    return visit_locks(cursor, records, [&](std::uint32_t lock) {
      if (authority_.ownership.duty_of_lock(lock).state != DutyState::kMoving) return;
      queues_.end_all(lock, wire::Status::kMoving);
      queues_.serve(now);
      if (!locks().in_use(lock)) return;
      // The client may have missed an early grant, and the next owner cannot recall it.
      claims_.early.want_back(lock, now);
      HandedClaim claim;
      for (std::uint32_t i = locks().first_holder(lock); i != kNil; i = locks().next_holder(i)) {
        if (transfers_.describe(lock, i, claim)) visit(claim, locks().claim(i).session);
      }
    });
  }
  // Imports a claim from the former owner. A session without a client holds it until its lease
  // ends, or its client reclaims or releases it. False if a table is full.
  [[nodiscard]] bool take_in(const HandedClaim& claim) { return transfers_.take_in(claim); }
  void forget_taken_in(const ClockReading& now);  // after a failed hand-over
  // Frees the locks in slots that now have other owners.
  std::uint32_t drop_foreign(std::uint32_t cursor, std::uint32_t records, const ClockReading& now);
  // Asks a slice of the sessions to renew, so that they learn of a new map at once.
  std::uint32_t ask_sessions(std::uint32_t cursor, std::uint32_t records);
  // Whom to wait for in slots of a failed owner; see ReclaimWindows::open().
  void open_window(std::unique_ptr<ReclaimWindow>& window) {
    authority_.windows.open(window, ledger_.sessions.used());
  }
  // The waits of that client for the lock are part of a deadlock: it is told when it asks again.
  void note_deadlock(const LockKey& name, std::uint64_t running_client) {
    claims_.waits.note_deadlock(name, running_client);
  }
  [[nodiscard]] const SlotOwnership& ownership() const { return authority_.ownership; }
  [[nodiscard]] Roster& roster() { return authority_.roster; }
  [[nodiscard]] const Unreachable& unreachable() const {
    return authority_.ownership.unreachable();
  }
  void set_reach_round(std::uint8_t round) { authority_.leases.set_reach_round(round); }

  using Gauges = EngineGauges;  // occupancy, for any thread
  [[nodiscard]] const Gauges& gauges() const { return out_.gauges; }
  [[nodiscard]] const EngineOptions& options() const { return ledger_.options; }

 private:
  void follow_clock(const ClockReading& now) {
    const Nanoseconds set_by_ns = authority_.leases.look_at_clock(now);
    if (set_by_ns == 0) return;
    DRIFTLOCK_MARK("clock-set-back", set_by_ns < 0);
    sessions_.clock_was_set(set_by_ns);
    claims_.early.clock_was_set(set_by_ns);
    claims_.waits.clock_was_set(now);
    kept_.clock_was_set(set_by_ns, now);
  }
  [[nodiscard]] bool may_grant_on_release(std::uint32_t session, const LockKey& name,
                                          const ClockReading& now) const;
  void grant_again(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
                   const ClockReading& now, wire::Reply& reply);
  void recall_missed_grant(std::uint32_t session, const wire::Request& release,
                           const ClockReading& now);
  // Whether the request is fresh; if not, `reply` is its answer.
  [[nodiscard]] bool admit(std::uint32_t session, const wire::Request& request,
                           std::uint32_t digest, const RequestContext& context, wire::Reply& reply);
  [[nodiscard]] RequestSlot& begin(std::uint32_t session, const wire::Request& request,
                                   std::uint32_t digest, const RequestContext& context);
  void serve(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
             RequestSlot& slot, const RequestContext& context);
  void acquire_group(std::uint32_t session, const wire::AcquireGroupRequest& request,
                     std::span<const GroupLock> members, RequestSlot& slot,
                     const ClockReading& now);
  void acquire_item(std::uint32_t session, const wire::Request& request,
                    std::span<const std::uint8_t> body, RequestSlot& slot, const ClockReading& now);
  // kNil unless the session waits for this lock alone.
  [[nodiscard]] std::uint32_t wait_of(const LockKey& name, std::uint32_t session) const;
  void reclaim_many(std::uint32_t session, std::uint8_t flags,
                    std::span<const std::uint8_t> entries, RequestSlot& slot,
                    const ClockReading& now);
  void update_gauges(const ClockReading& now);

  Ledger ledger_;
  Outputs out_;
  Authority authority_;
  Claims claims_;
  PathReports path_reports_;
  std::atomic<GrantsAgain> early_on_release_{GrantsAgain::kNone};
  Queues queues_;
  Suspects suspects_;
  Sessions sessions_;
  TakeBacks take_backs_;
  Transfers transfers_;
  KeptLocks kept_;
  Suspensions suspensions_;
  Rights rights_;
  LockOperations locking_;
  KeptRequests kept_requests_;
  Questions questions_;
  Answers answers_;
  bool expects_reclaims_ = true;
  bool grants_ = false;  // at the last update of the gauges
};

}  // namespace driftlock
