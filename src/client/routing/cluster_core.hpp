// ClusterCore: one client's state for a whole cluster: a SessionCore for each owner of slots, the
// map of slots, and where every operation and every lock held belongs. A pure state machine, as
// SessionCore is. With a single node it has one session and fetches no map.
//
// Its parts: Links (sessions), Routes (operations), OwnerMap, MapFetch, HomelessLocks and
// HoldLimits.
//
// Invariant: a lock is held under one lease at a time. When its slot has another owner it keeps the
// lease that it had, not extended any more, until the new owner has taken its ticket.
#pragma once

#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "src/client/routing/hold_limits.hpp"
#include "src/client/routing/homeless_locks.hpp"
#include "src/client/routing/link.hpp"
#include "src/client/routing/map_fetch.hpp"
#include "src/client/session/session_core.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::client {

class ClusterCore {
 public:
  // `servers`: any nodes of one cluster, or the one node.
  ClusterCore(const SessionOptions& options, const SecretKey& seed, std::vector<Endpoint> servers);

  void open(const LocalTime& now);
  void resume(const SavedSession& saved, const LocalTime& now);
  // Saves a session, preferring one that holds locks.
  [[nodiscard]] SavedSession save() const;
  // Renews the sessions that hold locks ahead of their time.
  void renew_now(const LocalTime& now);
  void close(const LocalTime& now);

  OperationId submit(const Operation& operation, const LocalTime& now,
                     Sending sending = Sending::kLater, Keeping keeping = Keeping::kCopy);
  void copy_borrowed() {
    for (Routed& routed : routed_) routed.own_operation();
  }
  // Like submit(), for one of many operations: it only joins a queue, from which next_datagram()
  // takes it. Nothing if the operation must be submitted instead.
  [[nodiscard]] std::optional<OperationId> defer(const Operation& operation, Nanoseconds local_ns);
  [[nodiscard]] bool has_deferred() const { return routed_.has_deferred(); }
  // Completes an acquire from an early grant, if there is one, without a datagram.
  [[nodiscard]] std::optional<Completion> take_advance(const Operation& operation,
                                                       const LocalTime& now);
  // Whether a push about an early grant may come. Another client may be waiting for our response.
  [[nodiscard]] bool expects_early_pushes() const;
  void cancel(OperationId id, const LocalTime& now);
  // Queues a completion that needs no request.
  OperationId answer(Completion completion) {
    completion.id = ++last_id_;
    completions_.push_back(std::move(completion));
    return last_id_;
  }

  [[nodiscard]] std::size_t next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                          Endpoint& to);
  void receive(const Endpoint& from, std::span<const std::uint8_t> datagram, const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const;
  [[nodiscard]] bool next_completion(Completion& completion);
  // Calls take(completion) for each completion, without copying.
  template <typename Take>
  void take_completions(Take&& take) {
    for (; !completions_.empty(); completions_.pop_front()) take(completions_.front());
  }
  [[nodiscard]] bool has_completion() const;
  [[nodiscard]] std::size_t completions_collected() const { return completions_.size(); }
  [[nodiscard]] bool next_event(Event& event);

  // The local time at which all nodes will have been silent for too long. Call search() then, with
  // freshly resolved addresses.
  [[nodiscard]] Nanoseconds search_at() const { return search_at_ns_; }
  void search(const std::vector<Endpoint>& servers, const LocalTime& now);

  [[nodiscard]] HoldLimits& limits() { return limits_; }
  [[nodiscard]] bool is_open() const;
  [[nodiscard]] bool is_closed() const;
  [[nodiscard]] bool idle() const;  // no request is unanswered
  [[nodiscard]] std::uint32_t map_version() const { return map_.version(); }
  [[nodiscard]] bool lacks_map() const { return fetch_.lacks_map(); }  // a node uses a newer map
  [[nodiscard]] std::size_t locks_held() const;
  [[nodiscard]] std::size_t locks_moving() const;  // being reclaimed from a new owner
  [[nodiscard]] std::size_t sessions() const { return links_.size(); }
  // The lock's owner by the known map; port 0 if there is no map yet.
  [[nodiscard]] Endpoint owner_of(const LockName& name) const { return map_.owner_of(name); }
  // All endpoints that serve a slot; see Operation::at.
  [[nodiscard]] std::vector<Endpoint> owners() const { return map_.endpoints(); }
  // The session that answers for the client: the first that is open.
  [[nodiscard]] const SessionCore& primary() const;
  [[nodiscard]] SessionCounters counters() const;
  // The next datagram for the node of the last one, if it takes them in one buffer; else 0 bytes.
  [[nodiscard]] std::size_t next_segment(const LocalTime& now, std::span<std::uint8_t> out,
                                         const Endpoint& to);
  // Lets an agent end all sessions of this client; see SessionCore::will().
  [[nodiscard]] std::optional<Will> will() const;
  // Changes whenever will() may have changed, or a session has begun.
  [[nodiscard]] std::uint64_t will_version() const;

 private:
  static constexpr Nanoseconds kNobodyNs = 20 * kMillisecond;

  static constexpr Nanoseconds kMovingNs = 5 * kMillisecond;  // delay before a retry

  Link& link_to(const Endpoint& endpoint, const LocalTime& now);
  // The link to `endpoint`. Opens its session if it is closed.
  Link& reach(const Endpoint& endpoint, const LocalTime& now);
  [[nodiscard]] Link& open_link();
  [[nodiscard]] Link* owner_of(const Operation& operation, const LocalTime& now);
  void dispatch(Route routed, const LocalTime& now, Sending sending = Sending::kLater);
  [[nodiscard]] Nanoseconds deferred_until_ns() const;
  bool feed_sessions(const LocalTime& now);
  void dispatch_deferred(const LocalTime& now);
  [[nodiscard]] std::size_t next_of_sessions(const LocalTime& now, std::span<std::uint8_t> out,
                                             Endpoint& to);
  void collect(const LocalTime& now);
  void collect_locks(Link& link, const LocalTime& now);
  void collect(Link& link, const LocalTime& now);
  [[nodiscard]] bool settle(Link& link, Completion& completion, const LocalTime& now);
  [[nodiscard]] bool try_again(Route routed, const Completion& completion, const LocalTime& now);
  void give_up(Route routed, const LocalTime& now);
  void finish(Route routed, Completion&& completion);
  void finish_cancelled(Route routed, const LocalTime& now);
  void hold_back_acquires(Link& link, const LockName& name, const LocalTime& now);
  void forsake(const MovingLock& lock, const LocalTime& now);
  [[nodiscard]] bool release_homeless(Route routed);
  void use_own_address(Link& link, std::uint64_t word, const LocalTime& now);
  void end_overlong_holds(const LocalTime& now);
  [[nodiscard]] bool is_overlong_conversion(const Routed& routed) const;
  void turn(const LocalTime& now);
  void open_servers(const LocalTime& now);
  void forget_unopened();
  void note_sent(const Link& link, const LocalTime& now);
  void apply_map(const LocalTime& now);
  void keep_a_spare(const LocalTime& now);
  void move_held(const LocalTime& now);
  void move_late_grant(Link& link, const LockName& name, std::uint64_t token,
                       const wire::Reply& reply, const LocalTime& now);
  void rehome(const MovingLock& lock, const LocalTime& now);
  void find_successors(const LocalTime& now);
  void leave_former_owners(const LocalTime& now);
  void tell_successors(const LocalTime& now);

  const SessionOptions options_;
  NonceSource seeds_;
  const std::vector<Endpoint> servers_;
  Nanoseconds search_at_ns_ = kNever;
  std::size_t servers_tried_ = 0;
  Nanoseconds next_server_at_ns_ = kNever;
  BlockCache memory_;
  Links links_;
  Routes routed_{memory_};
  OperationId last_id_ = 0;
  CachedList<Completion> completions_{memory_};
  std::deque<Event> events_;
  bool told_open_ = false;
  bool closing_ = false;
  bool told_closed_ = false;
  bool moved_ = false;  // locks are being reclaimed; kReclaimed follows

  OwnerMap map_;
  MapFetch fetch_{links_, map_};
  HomelessLocks homeless_;
  HoldLimits limits_;
  std::vector<MovingLock> undecided_;  // to be released unless they reach their owners
  std::vector<Endpoint> successors_;   // of a failed owner: to be told when all is reclaimed
  bool has_lost_locks_ = false;
};

}  // namespace driftlock::client
