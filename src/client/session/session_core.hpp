// SessionCore: one client's session with one node, as a pure state machine. It is told the time and
// what arrived; it says what to send, when to wake it, and what has been answered. No clock, no
// socket, no thread: the same code runs in programs and in the simulator. Owned by one thread; only
// the LeaseView it publishes is read by others.
//
// Invariants: one unanswered operation per slot; a repeat is the same record to the byte; a lock is
// said to be held only while the node's `latest` (NodeClock), or the synchronized local clock's, is
// before the end of the lease; what was said to be lost is never said to be held again.
//
// SessionCore itself decides when the session begins and ends. Its parts do the rest, and each uses
// only those before it: SessionContext (request slots and lease), Locking (holds), Sender, Opening,
// Cancels and Receiver.
#pragma once

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <span>

#include "src/client/session/first_map.hpp"
#include "src/client/session/introductions.hpp"
#include "src/client/session/receiver.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::client {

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
  // Call after open() without a pass. take_first_map() then returns the node's map once, if it has
  // arrived, and otherwise null.
  void ask_for_map() { opening_.ask_for_map(); }
  [[nodiscard]] std::unique_ptr<FirstMap> take_first_map() { return std::move(first_map_); }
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
  [[nodiscard]] bool expects_early_pushes() const { return locking_.early().expects_pushes(); }
  // Gives up an acquire. It ends as kCancelled, or as what it was answered if that was earlier; a
  // grant that crossed the cancellation is released by the node. If the node is silent for a
  // second, it ends as kUnreachable and is cancelled in the background.
  void cancel(OperationId id, const LocalTime& now) {
    observe(now);
    cancels_.cancel(id, now);
  }

  // The next datagram due, 0 bytes when there is none. `out` holds wire::kDatagramBytesMax.
  [[nodiscard]] std::size_t next_datagram(const LocalTime& now, std::span<std::uint8_t> out);
  void receive(std::span<const std::uint8_t> datagram, const LocalTime& now);
  // Local time by which next_datagram() wants to be called again.
  [[nodiscard]] Nanoseconds wake_at() const;
  // wake_at() as of the last empty next_datagram(); kNever after the next observe().
  [[nodiscard]] Nanoseconds promised_wake_at() const { return promised_wake_ns_; }
  // Call on every wake-up, before reading any state.
  void observe(const LocalTime& now);

  [[nodiscard]] bool next_completion(Completion& completion) {
    return session_.outcomes.next(completion);
  }
  // See Outcomes::pass_on(). `keep` must not ask for completions itself.
  template <typename Keep>
  void pass_completions(CachedList<Completion>& to, Keep&& keep) {
    session_.outcomes.pass_on(to, keep);
  }
  [[nodiscard]] bool has_completion() const { return session_.outcomes.has_completion(); }
  [[nodiscard]] bool next_event(Event& event) { return session_.outcomes.next(event); }

  // For clusters; see Locking::take_out() and LockMoves.
  template <typename Elsewhere>
  [[nodiscard]] std::list<MovingLock> take_out(Elsewhere&& elsewhere, const LocalTime& now) {
    return locking_.take_out(elsewhere, now);
  }
  // Reclaims a lock in this session. If that fails for now, next_returned() returns the lock.
  void adopt(const MovingLock& lock, const LocalTime& now) { locking_.moves().adopt(lock, now); }
  [[nodiscard]] bool next_returned(MovingLock& lock) {
    return locking_.moves().next_returned(lock);
  }
  // The next lock that was released during a move, and that its owner may still consider held.
  [[nodiscard]] bool next_abandoned(MovingLock& lock) {
    return locking_.moves().next_abandoned(lock);
  }
  [[nodiscard]] bool has_locks_to_pass_on() const {
    return locking_.moves().has_locks_to_pass_on();
  }
  [[nodiscard]] std::size_t adopting() const { return locking_.moves().adopting(); }
  // An open that has long been unanswered is tried again now.
  void hurry(const LocalTime& now) { opening_.hurry(now); }
  [[nodiscard]] std::uint32_t opens_for_cookie() const { return opening_.opens_for_cookie(); }
  // The incarnation of the sessions that open from now on.
  void set_life(std::uint64_t life, const LocalTime& now) {
    session_.options.life = life;
    opening_.begin_again(now);
  }
  // Not 0 if a restarted single node waits for the session that this life had there.
  [[nodiscard]] std::uint64_t awaited_life() const { return awaited_life_; }
  [[nodiscard]] std::uint64_t take_awaited_life() { return std::exchange(awaited_life_, 0); }
  // See SessionOptions::added_term_ns.
  void set_term(Nanoseconds term_ns, Nanoseconds added_ns, const LocalTime& now) {
    session_.options.term_ns = term_ns;
    session_.options.added_term_ns = added_ns;
    session_.has_changed_term = true;
    session_.lease.set_added_term(term_ns, added_ns);
    opening_.begin_again(now);
    renew_now(now);
  }
  [[nodiscard]] Nanoseconds renewed_ns() const { return session_.renewals.renewed_ns(); }
  void renew_now(const LocalTime& now) {
    session_.renewals.hurry(session_.options.retry_min_ns, now);
  }
  // Releases in the background after `delay_ns`; retries until acknowledged.
  void release_unwanted(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                        const LocalTime& now) {
    locking_.release_unwanted(name, token, delay_ns, now);
  }
  // Takes an operation back without an answer. False if it may have been sent.
  [[nodiscard]] bool withdraw(OperationId id) { return session_.outbox.erase(id); }
  // Nobody waits for this operation here any more.
  void abandon(OperationId id, const LocalTime& now) { cancels_.abandon(id, now); }
  [[nodiscard]] std::uint32_t map_version_seen() const { return session_.lease.map_version_seen(); }
  void know_map(std::uint32_t version, const LocalTime& now) {
    session_.lease.know_map(version);
    locking_.extend_lease(now);
  }
  // From when the node counts as silent unless it answers; kNever if no request is unanswered.
  [[nodiscard]] Nanoseconds silent_from() const { return cancels_.silent_from(); }
  void assume_round_trip(Nanoseconds round_trip_ns) {
    session_.assumed_round_trip_ns = round_trip_ns;
  }
  [[nodiscard]] Nanoseconds round_trip_ns() const {
    return session_.lease.node_clock().round_trip_ns();
  }

  [[nodiscard]] bool holds(std::uint64_t token) const {
    return locking_.held().contains(locking_.held().newest(token));
  }
  [[nodiscard]] const HeldLocks& held() const { return locking_.held(); }
  // Includes those that the session has not asked for yet.
  [[nodiscard]] std::size_t request_slots() const {
    return std::max<std::size_t>(session_.flights.slot_count(), session_.renewals.slots_on_offer());
  }
  // If all request slots are busy and few operations wait for one: when an answer should have freed
  // one. Otherwise kLongAgo.
  [[nodiscard]] Nanoseconds expects_room_by_ns() const {
    const bool is_full = is_open() && !session_.flights.has_room(Need::kSlotToTry, true) &&
                         session_.outbox.pending().size() < wire::kOpsSentMax;
    return is_full ? saturating_add(session_.heard_local_ns, session_.options.retry_min_ns)
                   : kLongAgo;
  }
  [[nodiscard]] bool takes_segments() const { return session_.offers(wire::kTakesSegments); }
  [[nodiscard]] bool is_releasing(std::uint64_t token) const {
    const HeldLock* held = locking_.held().find(locking_.held().newest(token));
    return held != nullptr && held->releasing != 0;
  }
  // Whether an acquire of the lock lacks its final answer.
  [[nodiscard]] bool is_asking_for(const LockName& name) const {
    return session_.flights.ask_for(name);
  }
  [[nodiscard]] bool holds_once(std::uint64_t token) const {
    const HeldLock* held = locking_.held().find(token);
    return held != nullptr && held->depth == 1;
  }
  [[nodiscard]] bool is_open() const { return session_.is_open(); }
  // False while errors say that the node does not know the session.
  [[nodiscard]] bool is_trusted() const { return is_open() && !opening_.is_active(); }
  [[nodiscard]] bool is_reclaiming() const { return locking_.is_reclaiming(); }
  [[nodiscard]] std::size_t locks_held() const { return locking_.held().size(); }
  [[nodiscard]] bool is_closed() const { return session_.phase == Phase::kIdle; }
  [[nodiscard]] bool idle() const;  // no request is unanswered
  // It holds nothing, and has nothing under way but a renewal.
  [[nodiscard]] bool is_unused() const;
  [[nodiscard]] std::uint64_t session_id() const { return session_.channel.session_id(); }
  [[nodiscard]] std::uint32_t epoch() const { return session_.epoch; }
  [[nodiscard]] Nanoseconds term_ns() const { return session_.lease.term_ns(); }
  [[nodiscard]] Nanoseconds lease_end_ns() const { return session_.lease.end_ns(); }
  // The lease of the session now open. A lock keeps the view of the session it was granted in.
  [[nodiscard]] const std::shared_ptr<LeaseView>& lease() const { return session_.lease.view(); }
  [[nodiscard]] const NodeClock& node_clock() const { return session_.lease.node_clock(); }
  [[nodiscard]] const SessionCounters& counters() const { return session_.counters; }
  [[nodiscard]] const wire::Header& last_header() const { return last_header_; }
  [[nodiscard]] std::optional<wire::Status> open_refusal() const { return opening_.refusal(); }
  [[nodiscard]] Nanoseconds hold_max_ns() const { return hold_max_ns_; }  // the namespace's, or 0
  // The will for an agent, without nodes. Nothing if no agent could or should end this session.
  [[nodiscard]] std::optional<Will> will() const;
  [[nodiscard]] HoldTimes& hold_times() { return locking_.held().hold_times(); }

 private:
  void receive_open(std::span<const std::uint8_t> datagram, const wire::Header& header,
                    const LocalTime& now);
  void receive_signed(std::span<const std::uint8_t> datagram, const wire::Header& header,
                      const LocalTime& now);
  void receive_hint(const wire::Header& header, const LocalTime& now);
  void learn_clock(const wire::Header& header, const Moment& sent, const LocalTime& now);
  void begin_session(const wire::OpenReply& reply, bool reclaims, const LocalTime& now);
  [[nodiscard]] bool holds_by_lease() const { return is_open() && locks_held() != 0; }
  void announce(HolderState state);
  void lose(const LocalTime& now, SessionFate fate = SessionFate::kEnds);

  SessionContext session_;
  Locking locking_{session_};
  Sender sender_{session_, locking_};
  Opening opening_{session_, locking_, sender_};
  Cancels cancels_{session_, locking_, sender_, opening_};
  Receiver receiver_{session_, locking_, sender_, cancels_};
  Introductions introductions_;

  wire::PassProof pass_proof_{};
  std::unique_ptr<FirstMap> first_map_;
  std::uint64_t opened_life_ = 0;  // of the last session, unless a copy of this process has that
  std::uint64_t awaited_life_ = 0;
  std::uint64_t service_ = 0;  // of the last session; see wire::CookieReply
  Nanoseconds hold_max_ns_ = 0;
  std::uint32_t hints_ = 0;  // "no such session", since the last authentic answer
  HolderState announced_ = HolderState::kLost;
  bool unproven_ = false;  // resumed, and the node has not answered yet
  Nanoseconds promised_wake_ns_ = kNever;
  Nanoseconds observed_local_ns_ = kLongAgo;
  wire::Header last_header_{};
};

}  // namespace driftlock::client
