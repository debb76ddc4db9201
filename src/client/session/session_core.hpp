// SessionCore: one client's session with one node, as a pure state machine. It is told the time and
// what arrived; it says what to send, when to wake it, and what has been answered. No clock, no
// socket, no thread: the same code runs in programs and in the simulator. Owned by one thread; only
// the LeaseView it publishes is read by others.
//
// Invariants: one unanswered operation per slot; a repeat is the same record to the byte; a lock is
// said to be held only while the node's `latest` (NodeClock), or the synchronized local clock's, is
// before the end of the lease; what was said to be lost is never said to be held again.
//
// Its parts: Handshake and Channel (keys), SessionLease and Renewals (the lease), HeldLocks
// (holds), EarlyLocks (early grants), LockMoves (locks that change owner), HoldAudit (the same
// holds as the node), Outbox and Flights (requests), Outcomes (answers and events).
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"
#include "src/client/session/early_locks.hpp"
#include "src/client/session/flights.hpp"
#include "src/client/session/handshake.hpp"
#include "src/client/session/held_locks.hpp"
#include "src/client/session/hold_audit.hpp"
#include "src/client/session/introductions.hpp"
#include "src/client/session/lock_moves.hpp"
#include "src/client/session/nonce_source.hpp"
#include "src/client/session/opening_pace.hpp"
#include "src/client/session/outbox.hpp"
#include "src/client/session/outcomes.hpp"
#include "src/client/session/renewals.hpp"
#include "src/client/session/sent_datagrams.hpp"
#include "src/client/session/session_lease.hpp"
#include "src/wire/mac.hpp"
#include "src/wire/seal.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::client {

// A node counts as silent if a request is unanswered and nothing arrives for this long.
inline constexpr Nanoseconds kSilenceNs = 40 * kMillisecond;

struct SessionCounters {
  std::uint64_t sent = 0;
  std::uint64_t repeated = 0;  // records sent again
  std::uint64_t received = 0;
  std::uint64_t rejected = 0;  // malformed, bad MAC, or matching no request
  std::uint64_t pauses = 0;
  std::uint64_t sessions_lost = 0;
  std::uint64_t clock_steps = 0;
  std::uint64_t renewals_asked = 0;  // requests to renew from the node
  std::uint64_t advances = 0;        // locks granted early
  std::uint64_t advances_used = 0;   // of these, taken without asking
};

// When the next call of next_datagram() comes, after a submit().
enum class Sending : std::uint8_t {
  kLater,   // until then the operation may be cancelled, or put behind others, unsent
  kAtOnce,  // before anything but further submits: it need not wait in the outbox
};

class SessionCore {
 public:
  // `memory`: the allocator of its completions; if null, it has its own.
  SessionCore(const SessionOptions& options, const SecretKey& seed, BlockCache* memory = nullptr);
  SessionCore(const SessionCore&) = delete;
  SessionCore& operator=(const SessionCore&) = delete;

  void open(const LocalTime& now);
  void open(const Pass& pass, const LocalTime& now);
  // A pass with slot and epoch unset. Nothing if the node issues no passes.
  [[nodiscard]] std::optional<Pass> pass(const LocalTime& now) const;
  // Goes on with a saved session instead of opening one. Its lease is taken as unproven until the
  // node has answered.
  void resume(const SavedSession& saved, const LocalTime& now);
  [[nodiscard]] SavedSession save() const;
  // Ends the session; every lock is released. kClosed follows.
  void close(const LocalTime& now);

  OperationId submit(const Operation& operation, const LocalTime& now,
                     Sending sending = Sending::kLater);
  // Completes an acquire from an early grant, if there is one.
  [[nodiscard]] std::optional<Completion> take_advance(const Operation& operation,
                                                       const LocalTime& now);
  [[nodiscard]] bool expects_early_pushes() const { return early_.expects_pushes(); }
  // Gives up an acquire. It ends as kCancelled, or as what it was answered if that was earlier; a
  // grant that crossed the cancellation is released by the node. If the node is silent for a
  // second, it ends as kUnreachable and is cancelled in the background.
  void cancel(OperationId id, const LocalTime& now);

  // The next datagram due, 0 bytes when there is none. `out` holds wire::kDatagramBytesMax.
  [[nodiscard]] std::size_t next_datagram(const LocalTime& now, std::span<std::uint8_t> out);
  void receive(std::span<const std::uint8_t> datagram, const LocalTime& now);
  // Local time by which next_datagram() wants to be called again.
  [[nodiscard]] Nanoseconds wake_at() const;
  // wake_at() as of the last empty next_datagram(); kNever after the next observe().
  [[nodiscard]] Nanoseconds promised_wake_at() const { return promised_wake_ns_; }
  // Call on every wake-up, before reading any state.
  void observe(const LocalTime& now);

  [[nodiscard]] bool next_completion(Completion& completion) { return outcomes_.next(completion); }
  // See Outcomes::pass_on(). `keep` must not ask for completions itself.
  template <typename Keep>
  void pass_completions(CachedList<Completion>& to, Keep&& keep) {
    outcomes_.pass_on(to, keep);
  }
  [[nodiscard]] bool has_completion() const { return outcomes_.has_completion(); }
  [[nodiscard]] bool next_event(Event& event) { return outcomes_.next(event); }

  // For clusters; see LockMoves. Removes the locks whose slot has, or meanwhile had, another owner
  // according to elsewhere(record, token). Each keeps its current lease end.
  template <typename Elsewhere>
  [[nodiscard]] std::vector<MovingLock> take_out(Elsewhere&& elsewhere, const LocalTime& now) {
    for (const EarlyLocks::EarlyLock& unused : early_.take_out(elsewhere)) {
      moves_.abandon_hold(unused.record, unused.grant.token, false);
    }
    std::vector<MovingLock> out;
    for (auto it = held_.begin(); it != held_.end();) {
      if (!elsewhere(it->second.record, it->first)) {
        ++it;
        continue;
      }
      if (auto lock = moves_.take_out(it->first, it->second, now)) out.push_back(*std::move(lock));
      it = held_.erase(it);
    }
    return out;
  }
  // Reclaims a lock in this session. If that fails for now, next_returned() returns the lock.
  void adopt(const MovingLock& lock, const LocalTime& now) { moves_.adopt(lock, now); }
  [[nodiscard]] bool next_returned(MovingLock& lock) { return moves_.next_returned(lock); }
  // The next lock that was released during a move, and that its owner may still consider held.
  [[nodiscard]] bool next_abandoned(MovingLock& lock) { return moves_.next_abandoned(lock); }
  [[nodiscard]] bool has_locks_to_pass_on() const { return moves_.has_locks_to_pass_on(); }
  [[nodiscard]] std::size_t adopting() const { return moves_.adopting(); }
  // An open that has long been unanswered is tried again now.
  void hurry(const LocalTime& now) {
    if (opening_.active) opening_.next_send_ns = std::min(opening_.next_send_ns, now.local_ns);
    opening_.tries = 0;
  }
  void renew_now(const LocalTime& now) { renewals_.hurry(options_.retry_min_ns, now); }
  // Releases in the background after `delay_ns`; retries until acknowledged.
  void release_unwanted(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                        const LocalTime& now) {
    outbox_.release(name, token, delay_ns, now);
  }
  // Takes an operation back without an answer. False if it may have been sent.
  [[nodiscard]] bool withdraw(OperationId id) { return outbox_.erase(id); }
  // Nobody waits for this operation here any more.
  void abandon(OperationId id, const LocalTime& now);
  [[nodiscard]] std::uint32_t map_version_seen() const { return lease_.map_version_seen(); }
  void know_map(std::uint32_t version, const LocalTime& now) {
    lease_.know_map(version);
    extend_lease(now);
  }
  // Since when the node has been silent with a request unanswered; kNever if it is not.
  [[nodiscard]] Nanoseconds silent_since() const;
  [[nodiscard]] Nanoseconds round_trip_ns() const { return lease_.node_clock().round_trip_ns(); }

  [[nodiscard]] bool holds(std::uint64_t token) const {
    return held_.contains(held_.newest(token));
  }
  // Includes those that the session has not asked for yet.
  [[nodiscard]] std::size_t request_slots() const {
    return std::max<std::size_t>(flights_.slot_count(), renewals_.slots_on_offer());
  }
  // If all request slots are busy and few operations wait for one: when an answer should have freed
  // one. Otherwise kLongAgo.
  [[nodiscard]] Nanoseconds expects_room_by_ns() const {
    const bool is_full = is_open() && !flights_.has_room(Need::kSlotToTry, true) &&
                         outbox_.pending().size() < wire::kOpsSentMax;
    return is_full ? saturating_add(heard_local_ns_, options_.retry_min_ns) : kLongAgo;
  }
  [[nodiscard]] bool takes_segments() const { return (features_ & wire::kTakesSegments) != 0; }
  [[nodiscard]] bool is_releasing(std::uint64_t token) const {
    const HeldLock* held = held_.find(held_.newest(token));
    return held != nullptr && held->releasing != 0;
  }
  // Whether an acquire of the lock lacks its final answer.
  [[nodiscard]] bool is_asking_for(const LockName& name) const { return flights_.ask_for(name); }
  [[nodiscard]] bool holds_once(std::uint64_t token) const {
    const HeldLock* held = held_.find(token);
    return held != nullptr && held->depth == 1;
  }
  [[nodiscard]] bool is_open() const { return phase_ == Phase::kOpen; }
  [[nodiscard]] bool is_reclaiming() const { return reclaiming_ > 0; }
  [[nodiscard]] std::size_t locks_held() const { return held_.size(); }
  [[nodiscard]] bool is_closed() const { return phase_ == Phase::kIdle; }
  [[nodiscard]] bool idle() const;  // no request is unanswered
  [[nodiscard]] std::uint64_t session_id() const { return channel_.session_id(); }
  [[nodiscard]] std::uint32_t epoch() const { return epoch_; }
  [[nodiscard]] Nanoseconds term_ns() const { return lease_.term_ns(); }
  [[nodiscard]] Nanoseconds lease_end_ns() const { return lease_.end_ns(); }
  // The lease of the session now open. A lock keeps the view of the session it was granted in.
  [[nodiscard]] const std::shared_ptr<LeaseView>& lease() const { return lease_.view(); }
  [[nodiscard]] const NodeClock& node_clock() const { return lease_.node_clock(); }
  [[nodiscard]] const SessionCounters& counters() const { return counters_; }
  [[nodiscard]] const wire::Header& last_header() const { return last_header_; }
  [[nodiscard]] std::optional<wire::Status> open_refusal() const { return open_refusal_; }
  [[nodiscard]] Nanoseconds hold_max_ns() const { return hold_max_ns_; }  // the namespace's, or 0
  // The will for an agent, without nodes. Nothing if no agent could or should end this session.
  [[nodiscard]] std::optional<Will> will() const;
  [[nodiscard]] HoldTimes& hold_times() { return held_.hold_times(); }

 private:
  static constexpr double kSpread = 0.25;

  enum class Phase : std::uint8_t { kIdle, kOpening, kOpen, kClosing };
  static constexpr Nanoseconds kElsewhereNs = 20 * kMillisecond;  // before a release is tried again
  static constexpr Nanoseconds kClosePatienceNs = 2 * kSecond;
  static constexpr Nanoseconds kCancelPatienceNs = kSecond;
  struct Opening {
    bool active = false;
    Handshake handshake;
    std::optional<Pass> pass;
    Nanoseconds next_send_ns = 0;
    std::uint32_t tries = 0;
    std::uint32_t refusals = 0;
  };

  // session_opening.cpp: how a session begins and ends.
  void start_opening(const LocalTime& now);
  void begin_attempt(const LocalTime& now);
  std::size_t write_open(const LocalTime& now, std::span<std::uint8_t> out);
  void receive_open(std::span<const std::uint8_t> datagram, const wire::Header& header,
                    const LocalTime& now);
  void refuse_open(wire::Status status, const LocalTime& now);
  void begin_session(const wire::OpenReply& reply, bool reclaims, const LocalTime& now);
  void start_reclaims(const LocalTime& now);
  void receive_hint(const wire::Header& header, const LocalTime& now);
  void lose(const LocalTime& now);
  void end_session(const LocalTime& now);
  void fail_everything(const LocalTime& now);

  // session_passes.cpp: an open without a handshake.
  // Returns how many records the datagram has.
  std::size_t show_pass(wire::OpenRequest& request, std::span<std::uint8_t> out,
                        const LocalTime& now);
  void drop_pass(const LocalTime& now);

  // session_sending.cpp: what is sent when.
  [[nodiscard]] bool assign(const Submission& asked, const Operation& operation,
                            const std::optional<wire::Request>& ready, const LocalTime& now);
  [[nodiscard]] bool must_wait(const Submission& asked, const Flight& flight,
                               const Operation& operation) const;
  [[nodiscard]] bool is_kept_out(OperationId id, const Operation& wanted) const;
  std::size_t write_due(const LocalTime& now, std::span<std::uint8_t> out);
  void mark_sent(Flight& flight, const LocalTime& now);
  void repeat_while_queued(Flight& flight, const LocalTime& now);
  [[nodiscard]] Nanoseconds retry_ns(std::uint32_t tries);

  // session_cancelling.cpp: what is given up.
  void give_up(const LocalTime& now);
  [[nodiscard]] bool answer_here(const PendingOperation& pending, const LocalTime& now);
  void give_up(Flight& flight, const LocalTime& now);
  void start_cancel(Flight& flight, const LocalTime& now);
  void settle_cancel(Flight& flight, const wire::Reply& reply, const LocalTime& now);

  // session_answers.cpp: what the node says.
  void receive_signed(std::span<const std::uint8_t> datagram, const wire::Header& header,
                      const LocalTime& now);
  void receive_record(const std::uint8_t* record, std::size_t records, OperationId expected,
                      const LocalTime& now);
  void receive_notice(const wire::Reply& reply, const std::uint8_t* record, std::size_t records,
                      const LocalTime& now);
  void learn_clock(const wire::Header& header, const Moment& sent, const LocalTime& now);
  void extend_lease(const LocalTime& now, bool afresh = false) {
    // Until all is reclaimed the locks are held by the earlier lease.
    if (phase_ == Phase::kOpen && reclaiming_ == 0) lease_.extend_view(now, afresh);
  }
  void settle(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void park(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void take_renewal(const wire::RenewReply& reply, const LocalTime& now);
  void settle_reclaim(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void settle_keep(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void finish(Flight& flight, Verdict verdict, const wire::Reply& reply, const LocalTime& now);
  void note_grants(const Flight& flight, const wire::Reply& reply, Completion* told,
                   const LocalTime& now);
  void note_release(const Flight& flight, wire::Status status, const LocalTime& now);
  void announce(HolderState state);

  SessionOptions options_;
  NonceSource nonces_;
  BlockCache memory_;
  Outcomes outcomes_;
  Outbox outbox_;
  Flights flights_;
  SentDatagrams sent_;
  SessionLease lease_;
  Renewals renewals_{lease_, flights_, outbox_, nonces_};
  HeldLocks held_;
  EarlyLocks early_;
  LockMoves moves_;
  HoldAudit audit_;
  Introductions introductions_;
  OpeningPace pace_;

  Phase phase_ = Phase::kIdle;
  Opening opening_;
  std::optional<wire::Status> open_refusal_;
  Channel channel_;
  std::uint32_t epoch_ = 0;
  std::uint32_t features_ = 0;  // of the node
  Nanoseconds hold_max_ns_ = 0;
  wire::PassProof pass_proof_{};
  bool has_late_waits_ = false;  // waits in the outbox timed out while the node was silent
  std::size_t reclaiming_ = 0;   // the number of unanswered reclaims
  std::uint32_t hints_ = 0;      // "no such session", since the last authentic answer
  HolderState announced_ = HolderState::kLost;
  bool unproven_ = false;  // resumed, and the node has not answered yet
  Nanoseconds promised_wake_ns_ = kNever;
  Nanoseconds heard_local_ns_ = kLongAgo;
  Nanoseconds observed_local_ns_ = kLongAgo;
  SessionCounters counters_;
  wire::Header last_header_{};
};

}  // namespace driftlock::client
