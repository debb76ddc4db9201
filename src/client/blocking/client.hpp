// driftlock::Client: the blocking C++ API. One client is one session with a node, or with each
// cluster node that owns one of its locks. A blocking call sends and receives by itself. Between
// calls, the client's own thread receives, retries and renews. Every member may be called from any
// thread; callbacks run on that thread and must not block in calls of this class. A lock excludes
// other threads as it excludes other machines. A Client outlives its Locks, and belongs to the
// process that made it.
//
// Lock::still_held() is false a grace before the node might grant the lock to another client, even
// if this program was paused at that time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <vector>

#include "src/base/id_queue.hpp"
#include "src/base/result.hpp"
#include "src/client/blocking/callers.hpp"
#include "src/client/blocking/condition.hpp"
#include "src/client/blocking/grace_term.hpp"
#include "src/client/blocking/pacing.hpp"
#include "src/client/blocking/receive_buffers.hpp"
#include "src/client/blocking/thread_holds.hpp"
#include "src/client/blocking/work.hpp"
#include "src/client/routing/cluster_core.hpp"
#include "src/client/routing/service_check.hpp"
#include "src/wire/client_description.hpp"

namespace driftlock {

class Client;

[[nodiscard]] std::string explain_long_grace(Nanoseconds grace_ns, Nanoseconds longest_ns);

struct ClientOptions {
  client::SessionOptions session;
  std::uint16_t namespace_id = 0;
  bool is_described = false;              // session.description counts even if it is empty
  SecretKey seed;                         // random; a source of nonces
  Nanoseconds patience_ns = 5 * kSecond;  // timeout for an answer, on top of the requested wait
  std::string node_name = "the node";     // for messages: "192.0.2.7:4780"
  std::function<void(const client::Event&)> on_event;
  // How long a blocking call polls before it sleeps. Polling saves the wake-up but occupies a
  // processor; it pays from a little over one round trip. If 0, connect_udp() uses
  // DRIFTLOCK_SPIN_US.
  Nanoseconds spin_ns = 0;
  std::shared_ptr<client::WillKeeper> agent;  // if null, connect_udp() uses the host's agent
  bool polls_within_budget = false;  // see AnswerPolling; connect_udp() sets it if no spin is given
  std::function<bool()> is_interrupted;  // connect() gives up within a second once this is true
  bool is_lazy = false;                  // connect() does not wait for a node; the first calls do
  Nanoseconds connect_ns = 0;            // how long connect() waits for a node; 0: patience_ns
  // If an acquire ends unanswered within patience_ns while a session is open, its status is
  // kTimeout. For callers that use client::patience_after().
  bool short_waits_time_out = false;
  // If false, close() does not wait for a distant node's answer, provided that the client holds
  // nothing. If that close is lost, the empty session ends with its lease.
  bool awaits_distant_close = true;
  bool has_grace = true;  // replaces session.has_grace; false for a caller that times its own stop
};

struct LockOptions {
  wire::Mode mode = wire::Mode::kExclusive;
  Nanoseconds wait_ns = 0;    // 0 = try; kNever = as long as it takes
  std::uint16_t permits = 1;  // semaphore: of permits_max
  std::uint16_t permits_max = 1;
  Nanoseconds hold_ns = 0;      // how long it will be held; 0 = as learned from earlier holds
  bool reentrant = true;        // the holding thread may lock again; if false, it waits for itself
  std::stop_token stop = {};    // ends the wait: kCancelled
  Nanoseconds hold_max_ns = 0;  // the longest hold without Lock::extend(); 0 = no limit
  bool stands_by = false;       // as a candidate in an election: a long wait is no finding
  Nanoseconds hold_min_ns = 0;  // least time from the grant until the lock is free; see kept.hpp
  bool resizes = false;         // a semaphore that is in use with another size gets this one
  std::uint8_t priority = 0;    // 0 to 100; a higher one is served first
  bool asks_to_yield = false;   // holders of a lower priority are asked to step down
  std::vector<std::string> any_of{};  // the key names a pool, and the lock is one of these items
};

// A lock held. Released when destroyed. Movable; not to be used by two threads at once, except for
// still_held() and state().
class Lock {
 public:
  Lock() = default;
  Lock(Lock&& other) noexcept { *this = std::move(other); }
  Lock& operator=(Lock&& other) noexcept;
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  ~Lock();

  [[nodiscard]] const std::string& key() const;
  // Empty unless the lock is an item of a pool.
  [[nodiscard]] std::string_view item() const {
    return ItemKey::parse(key()).value_or(ItemKey{}).item;
  }
  // Rises with every grant: pass it to the resource, which refuses a lower one than it has seen.
  [[nodiscard]] std::uint64_t token() const { return token_; }
  [[nodiscard]] Nanoseconds lease_end_ns() const { return lease_end_ns_; }  // TAI, at the grant
  // One clock read, no system call. Once false, it is true again only if the lock is resumed.
  [[nodiscard]] bool still_held() const { return state() != client::HolderState::kLost; }
  [[nodiscard]] client::HolderState state() const;
  [[nodiscard]] client::Standing standing() const;
  // Like standing(), but suspended work goes on if it can.
  [[nodiscard]] client::Standing try_resume() const;
  // How long still_held() is sure to be true without another renewal.
  [[nodiscard]] Nanoseconds remaining_ns() const;
  // Starts the longest hold anew, without a request. False if the lock is lost.
  bool extend() const;
  // The time until the longest hold ends; kNever if there is none.
  [[nodiscard]] Nanoseconds hold_left_ns() const;
  // For a program that enforces the longest hold by itself, because it must stop something before
  // the release. Returns the length of the hold, or kNever.
  [[nodiscard]] Nanoseconds lift_longest_hold() { return valid() ? view_->lift_limit() : kNever; }
  // Such a program calls this before it releases, so that the history tells why the hold ended.
  void mark_overlong() const {
    if (valid()) view_->mark_overlong();
  }
  // Whether a node expects this program to fail soon, and asks it to release the lock.
  [[nodiscard]] bool should_step_down() const { return valid() && view_->should_step_down(); }
  [[nodiscard]] bool valid() const { return client_ != nullptr; }
  // For a leader: a request to step down makes still_held() false. The lock stays taken until its
  // release.
  void yield_when_asked() { yields_ = true; }
  // From now until the release, still_held() and remaining_ns() tell the work when to stop, and
  // Client::close() waits for it. False if the work must not begin.
  [[nodiscard]] bool begin_work(const client::WorkTerms& terms);
  void tell_work_to_stop() const { work_->tell_to_stop(); }
  // Like still_held(), but also true during the grace, and while the client closes.
  [[nodiscard]] bool is_granted() const;
  [[nodiscard]] const std::shared_ptr<client::LockView>& view() const { return view_; }
  // Detaches this object. The lock stays held for as long as its session's lease lasts.
  void leave_held();

 private:
  friend class Client;
  [[nodiscard]] client::Standing standing(Nanoseconds now_ns) const;

  Client* client_ = nullptr;
  std::shared_ptr<client::LockView> view_;
  std::shared_ptr<client::Work> work_;  // may be null
  std::uint64_t kept_secret_ = 0;       // of its least hold
  std::uint16_t namespace_id_ = 0;
  bool yields_ = false;
  std::uint64_t token_ = 0;
  Nanoseconds lease_end_ns_ = 0;
};

// The node's answer to lock(): kOk with the lock, or why not (busy, timeout, clock_lost, ...).
struct LockAnswer {
  wire::Status status = wire::Status::kOk;
  std::optional<Lock> lock;
};

// A lock that some program with this client's key holds.
struct OwnLock {
  std::string key;
  std::uint16_t namespace_id = 0;
  wire::Mode mode = wire::Mode::kExclusive;
  std::uint16_t permits = 1;  // semaphore: of permits_max
  std::uint16_t permits_max = 1;
  std::uint64_t token = 0;
  std::uint64_t session_id = 0;  // 0: its lock has moved to another node, or its node has restarted
  Nanoseconds lease_end_ns = 0;  // TAI
};

// The name of a lock: 1 to kNameBytesMax bytes.
[[nodiscard]] Status check_lock_name(std::string_view name);
[[nodiscard]] Status check_resume_within(Nanoseconds within_ns);

// Somebody who holds a lock, or waits for it.
struct Claimant {
  wire::ClaimantKind kind = wire::ClaimantKind::kHolds;
  std::uint16_t permits = 0;
  std::uint64_t client_id = 0;
  std::uint64_t session_id = 0;
  std::uint64_t token = 0;       // holders only
  Nanoseconds lease_end_ns = 0;  // holder; TAI
  Nanoseconds since_ns = 0;      // how long it has held or waited
  Endpoint address;
  ClientDescription description;
};
struct LockClaims {
  wire::Mode mode = wire::Mode::kExclusive;
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::uint64_t token = 0;  // the newest holder's; 0 while nobody has it
  // Holders, then waiters in order, as many as fit one datagram.
  std::vector<Claimant> claimants;
  bool follows_gap = false;          // in a watch: changes before this one may have been missed
  Nanoseconds expected_wait_ns = 0;  // of this client's wait, or of a new one; 0: unknown
  std::string value;                 // the newest holder's; empty if it has none
  Nanoseconds kept_until_ns = 0;     // TAI; 0 if the newest holder's lock is not kept
  bool is_suspended = false;         // the newest holder may still resume
};

// A lock that somebody holds or waits for.
struct LockInUse {
  std::string name;
  wire::Mode mode = wire::Mode::kExclusive;
  bool is_kept = false;
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::uint64_t token = 0;    // the newest holder's
  bool is_suspended = false;  // that holder may still resume
};

struct PingAnswer {
  Nanoseconds round_trip_ns = 0;  // the node's residence included
  Nanoseconds residence_ns = 0;
  Nanoseconds offset_ns = 0;  // this machine's system clock minus the node's
  Nanoseconds offset_error_ns = 0;
  StampSource stamp_source = StampSource::kNone;
  ClockState clock_state = ClockState::kLost;
};

class Client {
 public:
  using Completion = client::Completion;
  using Callback = std::function<void(client::OperationId, Result<Completion>)>;

  // Opens a session, waiting for up to options.patience_ns.
  [[nodiscard]] static Result<std::unique_ptr<Client>> connect(
      ClientOptions options, std::unique_ptr<client::Transport> transport,
      std::unique_ptr<client::LocalClock> clock);
  // Goes on with a session that detach() left behind.
  [[nodiscard]] static Result<std::unique_ptr<Client>> resume(
      ClientOptions options, const client::SavedSession& saved,
      std::unique_ptr<client::Transport> transport, std::unique_ptr<client::LocalClock> clock);
  ~Client();
  // Ends all waits, refuses further locks, and tells all work to stop. Each lock stays held until
  // the program releases it, and the sessions close after the last. Does not block.
  void begin_close();
  // Like begin_close(), and waits: for running work, unless its own thread calls, and then for the
  // sessions' end if no lock is left.
  void close();
  // Like close(), but then releases every lock that is left.
  void close_all();
  // Like begin_close(), but the sessions close at once, which releases all locks.
  void abandon_work();
  [[nodiscard]] bool is_closing() const;
  // The standing of a lock that has no Work. Takes no mutex.
  [[nodiscard]] client::Standing standing_of(client::LockView& view, Nanoseconds now_ns);
  // Call it before the acquire for work with this grace. It lengthens the term if the grace needs
  // that, and then waits for the node's answer. If the node refuses, it returns the longest grace
  // that fits; see explain_long_grace().
  [[nodiscard]] std::optional<Nanoseconds> prepare_work(Nanoseconds grace_ns);
  // For a binding without Lock objects; see Lock::begin_work(). Null if the work must not begin.
  [[nodiscard]] std::shared_ptr<client::Work> begin_work(
      const std::shared_ptr<client::LockView>& view, const client::WorkTerms& terms);
  void end_work(const std::shared_ptr<client::Work>& work);
  // False in a forked child: every call fails there, and the parent's locks are unaffected.
  [[nodiscard]] bool is_ours() const { return transport_->is_ours(); }
  // An Error after close(), and in a forked child.
  [[nodiscard]] Status usable() const;

  [[nodiscard]] Result<LockAnswer> lock(std::string_view key, const LockOptions& options = {});
  // A status other than kOk means that the lock was no longer held. After an Error the node may not
  // have received the release. In both cases the lock counts as released here.
  Result<wire::Status> unlock(Lock& lock);
  Result<wire::Status> unlock(std::string_view key, std::uint64_t token);
  // Returns at once, as a Lock's destructor does; the release is repeated until it is answered. The
  // lock may be asked for again right away.
  void unlock_nowait(Lock& lock);
  // The same for a grant under which no work has begun: its least hold ends too.
  void decline(Lock& lock);
  // Changes the mode of a lock that is not re-entered. After an Error the lock is given up.
  [[nodiscard]] Result<wire::Reply> convert(Lock& lock, wire::Mode mode, Nanoseconds wait_ns,
                                            const std::stop_token& stop);
  [[nodiscard]] Result<wire::Reply> query(std::string_view key);
  // Who holds the lock and who waits for it. Takes the right to read in the namespace.
  [[nodiscard]] Result<LockClaims> who(std::string_view key);
  // Waits up to a second for the lock's change after number `after`; see hw/client/election.hpp.
  [[nodiscard]] Result<Completion> next_change(std::string_view key, std::uint64_t after,
                                               const std::stop_token& stop);
  // All locks held under this client's key, by any program, at every node of a cluster.
  [[nodiscard]] Result<std::vector<OwnLock>> held();
  // The locks in this client's namespace whose names begin with `prefix`, sorted by name.
  [[nodiscard]] Result<std::vector<LockInUse>> list(std::string_view prefix);
  // Decodes the answer to a query with `asks_who`, and fetches the holder's value if it has one.
  [[nodiscard]] Result<LockClaims> claims_with_value(std::string_view key, const Completion& query);
  [[nodiscard]] Result<wire::Reply> time();
  [[nodiscard]] Result<PingAnswer> ping();

  // The acquire behind lock(): it blocks, or passes its answer to `done` on the client's thread. If
  // `reentrant`, a lock that this thread holds is re-entered.
  [[nodiscard]] Result<Completion> acquire(client::Operation operation, bool reentrant = true,
                                           const std::stop_token& stop = {});
  client::OperationId start_acquire(client::Operation operation, bool reentrant, Callback done);

  // Any operation, blocking for its answer; `stop` cancels it.
  [[nodiscard]] Result<Completion> call(const client::Operation& operation,
                                        const std::stop_token& stop = {});
  // Pipelines independent operations in shared datagrams, up to kCallsAtOnce at a time, and blocks
  // until each has its answer at the same index of `answers`. After one ends as kUnreachable, so do
  // all that have not started; releases among them continue in the background. `stop` cancels all
  // unanswered operations except releases: those that have not started end as kUnreachable, and
  // continue too. Earlier grants stand. After an error, `answers` is unchanged.
  [[nodiscard]] Status call_each(std::span<const client::Operation> operations,
                                 std::span<Completion> answers, const std::stop_token& stop = {});
  static constexpr std::size_t kCallsAtOnce = client::PipelineShape::kOperationsMax;
  // Without blocking: `done` gets the answer, on the client's thread. A kOk of an acquire becomes a
  // Lock by adopt().
  client::OperationId start(const client::Operation& operation, Callback done);
  // Like call() if the answer comes within `within_ns` and no other thread is receiving. Otherwise
  // like start(), and returns nothing. For callers with their own way of waiting.
  [[nodiscard]] std::optional<Result<Completion>> call_briefly(const client::Operation& operation,
                                                               Nanoseconds within_ns, Callback late,
                                                               client::OperationId& id);
  void cancel(client::OperationId id);
  // An event loop that watches this descriptor says so by enter_loop(). receive_in_loop() then runs
  // callbacks on the loop's thread; false once the client has ended. Operations that this thread
  // starts until send_in_loop() share datagrams.
  [[nodiscard]] int descriptor() const { return transport_->descriptor(); }
  void enter_loop();
  [[nodiscard]] bool receive_in_loop();
  void send_in_loop();
  [[nodiscard]] Lock adopt(const client::Operation& operation, const Completion& granted);
  // For a binding that re-enters holds by itself: starts a longest hold, unless the hold has one.
  void limit_hold(const client::LockName& name, std::uint64_t token,
                  const std::shared_ptr<client::LockView>& view, Nanoseconds hold_max_ns);

  // For the only lock of a client that will detach(): whether its lease lasts for a whole term from
  // the local time `from_ns`. If not, a renewal is sent. A node promises no lease past its horizon,
  // which follows a long term with a delay.
  [[nodiscard]] bool renew_for_whole_term(const Lock& lock, Nanoseconds from_ns);
  // Leaves the session open on the node, for resume() in another process: its locks stay held until
  // its lease ends. In a cluster it picks a session that holds locks. Call it with no operation in
  // flight; the Client is unusable afterwards.
  [[nodiscard]] client::SavedSession detach();

  [[nodiscard]] std::uint64_t session_id() const;
  [[nodiscard]] std::uint32_t epoch() const;
  [[nodiscard]] Nanoseconds term_ns() const;
  [[nodiscard]] Nanoseconds lease_end_ns() const;
  [[nodiscard]] client::HolderState session_state() const;
  [[nodiscard]] client::SessionCounters counters() const;
  [[nodiscard]] std::uint16_t namespace_id() const { return options_.namespace_id; }
  [[nodiscard]] Nanoseconds patience_ns() const { return options_.patience_ns; }
  [[nodiscard]] Nanoseconds local_ns() const { return clock_->local_ns(); }

 private:
  friend class Lock;
  Client(ClientOptions options, std::unique_ptr<client::Transport> transport,
         std::unique_ptr<client::LocalClock> clock);

  struct Completed {
    Completed(Callback&& done, Completion&& completion)
        : id(completion.id), callback(std::move(done)), answer(std::move(completion)) {}
    client::OperationId id;
    Callback callback;
    Result<Completion> answer;
  };
  // A function that takes a Held may unlock it temporarily.
  using Held = std::unique_lock<client::BriefMutex>;

  // client_io.cpp: for any thread. Threads that are about to wake usually submit another request,
  // so the last one sends for all.
  [[nodiscard]] bool is_gathering() const {
    return callers_.any_waking() && unsent_ < wire::kOpsSentMax;
  }
  [[nodiscard]] client::PipelineShape pipeline() const {
    return {core_.primary().request_slots(), core_.primary().takes_segments()};
  }
  void pump(Held& held, client::LocalTime now);
  void collect();
  void hand_out(Held& held);
  [[nodiscard]] bool relies_on_loop() const;
  [[nodiscard]] bool loop_sends_later() const;
  bool receive(Held& held, Nanoseconds timeout_ns, client::LocalTime& now, int tries = 1);
  bool receive_yielding(Held& held, client::LocalTime& now);
  template <typename Receive>
  bool receive_by(Held& held, client::LocalTime& now, const Receive& receive_into);
  void pass_on(Held& held);
  void leave_will();
  void cover_timers();
  void mute(bool muted);

  // client_calls.cpp: blocking calls.
  [[nodiscard]] Result<Completion> call(Held& held, const client::Operation& operation,
                                        const std::stop_token& stop);
  [[nodiscard]] client::Callers::Place begin_calls(std::span<const client::Operation> operations,
                                                   std::span<Completion> answers,
                                                   const client::LocalTime& now,
                                                   client::Sending sending);
  void skip_calls(std::span<const client::Operation> operations, std::span<Completion> answers,
                  bool is_stopped);
  template <typename Cancel>
  void await(Held& held, client::Caller& caller, const client::LocalTime& now,
             const std::stop_token& stop, const Cancel& cancel_calls);
  void leave(Held& held, client::Callers::Place caller);
  void await(Held& held, client::Caller& caller, client::LocalTime now);
  void poll_within_budget(Held& held, client::LocalTime& now);
  void receive_for_all(Held& held, client::Caller& caller, client::LocalTime now,
                       Nanoseconds until_ns = kNever);

  // client_thread.cpp: the client's own thread.
  void run();
  [[nodiscard]] bool drain(Held& held, client::LocalTime& now);
  [[nodiscard]] Nanoseconds unwatched_max_ns() const;
  void sleep(Held& held);
  void call_back(Held& held);
  void wake_thread();
  void stop();
  client::GraceTerm::Fit await_term(Held& held, Nanoseconds grace_ns, const client::LockView* view);
  void serve_work(const client::LocalTime& now);
  void end_told_locks(const client::LocalTime& now);

  // client_services.cpp
  void check_services(std::vector<Endpoint> servers, const client::LocalTime& now);
  void follow_services(const client::LocalTime& now);
  [[nodiscard]] std::size_t next_while_checking(const client::LocalTime& now,
                                                std::span<std::uint8_t> out, Endpoint& to);
  [[nodiscard]] Nanoseconds wake_at() const {
    return std::min(core_.wake_at(), services_ != nullptr ? services_->wake_at() : kNever);
  }
  [[nodiscard]] std::string why_shut() const;

  client::OperationId start(Held& held, const client::Operation& operation, Callback done);
  [[nodiscard]] Result<Completion> acquire(Held& held, client::Operation& operation, bool reentrant,
                                           const std::stop_token& stop);
  [[nodiscard]] Lock adopt(Held& held, const client::Operation& operation,
                           const Completion& granted);
  // client_hold_min.cpp: an acquire, and then the request that keeps its lock.
  [[nodiscard]] Result<Completion> acquire_and_keep(Held& held, client::Operation operation,
                                                    bool reentrant, const std::stop_token& stop);
  client::OperationId start_acquire_and_keep(client::Operation operation, bool reentrant,
                                             Callback done);
  struct LeastHold;
  client::OperationId start_grant(const LeastHold& asked);
  void start_keep(const LeastHold& asked, const Completion& granted);
  [[nodiscard]] Result<Completion> if_kept(Held& held, const client::LockName& name,
                                           Completion granted, Result<Completion> kept);
  // client_lists.cpp: passes each page of each owner's answer to `read`.
  [[nodiscard]] Status ask_owners(client::Operation operation,
                                  const std::function<void(const Completion&)>& read);
  [[nodiscard]] Status wait_until_open();
  [[nodiscard]] Error unanswered(const Completion& completion) const;
  [[nodiscard]] Result<Completion> resolve(Completion&& completion) const;
  void release_later(const Lock& lock);
  // The key is a valid name.
  [[nodiscard]] client::Operation named(wire::Op op, std::string_view key) const;

  const ClientOptions options_;
  const std::unique_ptr<client::Transport> transport_;
  const std::unique_ptr<client::LocalClock> clock_;
  client::DatagramWatch* const watch_ = transport_->watch();

  std::atomic<bool> has_told_ = false;  // some LockView::was_told() is news

  mutable client::BriefMutex mutex_;  // guards what follows
  client::Condition changed_;
  client::GraceTerm grace_term_;
  client::ClusterCore core_;
  std::unique_ptr<client::ServiceCheck> services_;  // null while there is only one address
  client::Callers callers_{*transport_};
  IdQueue<Callback> callbacks_;
  std::vector<Completed> to_call_back_;
  std::vector<Completed> calling_back_;  // only the client's thread uses it
  std::vector<client::Event> to_tell_;
  client::ReceiveBuffers buffers_{options_.session.slots_max()};
  client::ThreadHolds holds_;
  client::RunningWork work_;
  // The acquires that store a least hold and are not cancelled, and the latest attempt of each.
  std::map<client::OperationId, client::OperationId> keeping_;
  std::optional<Error> transport_error_;  // the last one, until something has arrived
  std::optional<wire::Status> hint_;
  std::uint64_t will_version_ = 0;
  client::StartBurst burst_;
  client::CallLoop loop_;
  client::LoopTurn event_loop_;
  client::AnswerPolling polling_;
  std::optional<client::OperationId> finished_through_;  // as the client's thread last saw it
  Nanoseconds used_at_ns_ = 0;   // local: when that thread last saw an operation of the program
  Nanoseconds heard_at_ns_ = 0;  // local: the latest datagram
  Nanoseconds sleeping_until_ns_ = kLongAgo;  // the I/O thread; kLongAgo = it is awake
  Nanoseconds receiving_until_ns_ = kNever;   // the receiving caller, which then runs the timers
  std::size_t unsent_ = 0;                    // operations begun or answered since pump()
  std::size_t unwatched_ = 0;    // non-blocking operations begun since the last receive
  bool receiving_ = false;       // a caller is the receiver
  bool muted_ = false;           // the DatagramWatch is muted
  bool leaves_at_once_ = false;  // see ClientOptions::awaits_distant_close
  bool stopping_ = false;
  std::mutex joining_;  // several threads may close
  std::thread thread_;
};

}  // namespace driftlock
