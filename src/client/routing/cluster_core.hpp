// ClusterCore: one client's state for a whole cluster: a SessionCore for each owner of slots, the
// map of slots, and where every operation and every lock held belongs. A pure state machine, as
// SessionCore is. With a single node it has one session and fetches no map.
//
// Its parts own the state, and each uses only those before it: Router (the map and the links),
// Reclaims (locks that change their owner) and Operations (what the program has asked for).
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "src/client/routing/farewell.hpp"
#include "src/client/routing/operations.hpp"
#include "src/client/session/session_core.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::client {

class ClusterCore {
 public:
  // `servers`: any nodes of one cluster, or the one node.
  ClusterCore(const SessionOptions& options, const SecretKey& seed, std::vector<Endpoint> servers);

  void open(const LocalTime& now);
  void resume(const SavedSession& saved, const LocalTime& now) { router_.resume(saved, now); }
  // Saves a session, preferring one that holds locks.
  [[nodiscard]] SavedSession save() const { return router_.save(); }
  // Renews the sessions that hold locks ahead of their time.
  void renew_now(const LocalTime& now);
  void close(const LocalTime& now);

  OperationId submit(const Operation& operation, const LocalTime& now,
                     Sending sending = Sending::kLater, Keeping keeping = Keeping::kCopy) {
    return operations_.submit(operation, now, sending, keeping);
  }
  void copy_borrowed() { operations_.copy_borrowed(); }
  // Like submit(), for one of many operations: it only joins a queue, from which next_datagram()
  // takes it. Nothing if the operation must be submitted instead.
  [[nodiscard]] std::optional<OperationId> defer(const Operation& operation, Nanoseconds local_ns) {
    return operations_.defer(operation, local_ns);
  }
  [[nodiscard]] bool has_deferred() const { return operations_.has_deferred(); }
  // Completes an acquire from an early grant, if there is one, without a datagram.
  [[nodiscard]] std::optional<Completion> take_advance(const Operation& operation,
                                                       const LocalTime& now) {
    return operations_.take_advance(operation, now);
  }
  // Whether a push about an early grant may come. Another client may be waiting for our response.
  [[nodiscard]] bool expects_early_pushes() const;
  void cancel(OperationId id, const LocalTime& now) { operations_.cancel(id, now); }
  // kShut also cancels every wait. Locks that are held stay.
  void set_admission(AdmissionState admission, const LocalTime& now) {
    operations_.set_admission(admission, now);
  }
  [[nodiscard]] AdmissionState admission() const { return operations_.admission(); }
  // Queues a completion that needs no request.
  OperationId answer(Completion completion) { return operations_.answer(std::move(completion)); }

  [[nodiscard]] std::size_t next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                          Endpoint& to);
  void receive(const Endpoint& from, std::span<const std::uint8_t> datagram, const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const;
  [[nodiscard]] bool next_completion(Completion& completion);
  // Calls take(completion) for each completion, without copying.
  template <typename Take>
  void take_completions(Take&& take) {
    for (auto& all = operations_.completions(); !all.empty(); all.pop_front()) take(all.front());
  }
  [[nodiscard]] bool has_completion() const;
  [[nodiscard]] std::size_t completions_collected() const {
    return operations_.completions().size();
  }
  [[nodiscard]] bool next_event(Event& event);

  // The local time at which all nodes will have been silent for too long. Call search() then, with
  // freshly resolved addresses.
  [[nodiscard]] Nanoseconds search_at() const { return router_.search_at(); }
  void search(const std::vector<Endpoint>& servers, const LocalTime& now) {
    router_.search(servers, now);
  }

  [[nodiscard]] HoldLimits& limits() { return operations_.limits(); }
  [[nodiscard]] bool is_open() const { return router_.is_open(); }
  [[nodiscard]] bool is_closed() const { return router_.is_closed(); }
  [[nodiscard]] bool idle() const;  // no request is unanswered
  // The id of the program's latest operation, or nothing while any of its operations is under way.
  [[nodiscard]] std::optional<OperationId> finished_through() const {
    return operations_.idle() ? std::optional(operations_.last_id()) : std::nullopt;
  }
  // It is idle, holds nothing, and knows of no failure. So no other client depends on its close.
  [[nodiscard]] bool is_at_rest(const LocalTime& now) const;
  [[nodiscard]] std::uint32_t map_version() const { return router_.map().version(); }
  [[nodiscard]] bool lacks_map() const {
    return router_.fetch().lacks_map();
  }  // a node uses a newer map
  [[nodiscard]] std::size_t locks_held() const;
  // Calls visit(name, token, view) for each hold that the program has not begun to release.
  template <typename Visit>
  void visit_holds(const Visit& visit) const {
    for (const auto& link : router_.links()) {
      for (const auto& [token, hold] : link->core().held()) {
        if (hold.releasing < hold.depth) visit(name_in(hold.record), token, hold.view);
      }
    }
    for (const MovingLock& hold : reclaims_.homeless().all())
      visit(name_in(hold.record), hold.token, hold.view);
  }
  // Why a node has refused its last open, if any node has.
  [[nodiscard]] std::optional<wire::Status> open_refusal() const {
    for (const auto& link : router_.links()) {
      if (const auto refusal = link->core().open_refusal()) return refusal;
    }
    return std::nullopt;
  }
  // Whether any node has answered its last open with this status.
  [[nodiscard]] bool is_refused_with(wire::Status status) const {
    return std::ranges::any_of(router_.links(), [status](const auto& link) {
      return link->core().open_refusal() == status;
    });
  }
  [[nodiscard]] std::size_t locks_moving() const {
    return reclaims_.locks_moving();
  }  // being reclaimed from a new owner
  [[nodiscard]] std::size_t sessions() const { return router_.links().size(); }
  // The lock's owner by the known map; port 0 if there is no map yet.
  [[nodiscard]] Endpoint owner_of(const LockName& name) const {
    return router_.map().owner_of(name);
  }
  // All endpoints that serve a slot; see Operation::at.
  [[nodiscard]] std::vector<Endpoint> owners() const { return router_.map().endpoints(); }
  // For all sessions, present and future; see SessionOptions::added_term_ns.
  void set_term(Nanoseconds term_ns, Nanoseconds added_ns, const LocalTime& now);
  // The session that answers for the client: the first that is open.
  [[nodiscard]] const SessionCore& primary() const { return router_.primary(); }
  [[nodiscard]] SessionCounters counters() const;
  // The next datagram for the node of the last one, if it takes them in one buffer; else 0 bytes.
  [[nodiscard]] std::size_t next_segment(const LocalTime& now, std::span<std::uint8_t> out,
                                         const Endpoint& to);
  // Lets an agent end all sessions of this client; see SessionCore::will().
  [[nodiscard]] std::optional<Will> will() const { return router_.will(); }
  // Changes whenever will() may have changed, or a session has begun.
  [[nodiscard]] std::uint64_t will_version() const { return router_.will_version(); }

 private:
  void turn(const LocalTime& now);
  [[nodiscard]] std::size_t next_of_sessions(const LocalTime& now, std::span<std::uint8_t> out,
                                             Endpoint& to);
  [[nodiscard]] std::size_t close_idle(const LocalTime& now, std::span<std::uint8_t> out,
                                       Endpoint& to);
  [[nodiscard]] Nanoseconds farewell_at() const {
    return router_.is_closed() ? kNever : farewell_.due_ns();
  }
  void collect(const LocalTime& now);
  void collect(Link& link, const LocalTime& now);
  void change_life_if_free(const LocalTime& now);
  void change_life_after_silence(const Link& link, const LocalTime& now);
  void change_life(const LocalTime& now);
  void apply_map(const LocalTime& now);

  SessionOptions options_;
  BlockCache memory_;
  std::deque<Event> events_;
  Router router_;
  Reclaims reclaims_{options_, router_, events_};
  Operations operations_{options_, router_, reclaims_, memory_};
  Farewell farewell_;
  bool has_used_life_ = false;
  std::uint32_t opens_trusted_ = 1;  // see change_life_after_silence()
  bool told_open_ = false;
  bool told_closed_ = false;
};

}  // namespace driftlock::client
