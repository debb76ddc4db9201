// Operations: what the program has asked for, until an owner answers. An operation goes to the
// session with its lock's owner, and is sent again if that owner changes. Owned by the ClusterCore.
//
// Deferred operations enter their sessions as request slots become free. A long queue costs less
// here than in an Outbox, which indexes each operation in several ways.
//
// Invariant: sessions get operations in the order in which the program began them.
#pragma once

#include <optional>
#include <utility>

#include "src/client/routing/hold_limits.hpp"
#include "src/client/routing/reclaims.hpp"

namespace driftlock::client {

// Whether new acquires are sent, wait in the client, or end as kSessionLost.
enum class AdmissionState : std::uint8_t { kOpen, kPaused, kShut };

class Operations {
 public:
  Operations(const SessionOptions& options, Router& router, Reclaims& reclaims, BlockCache& memory)
      : options_(options),
        router_(router),
        reclaims_(reclaims),
        routed_(memory),
        completions_(memory) {}

  // ClusterCore explains these.
  OperationId submit(const Operation& operation, const LocalTime& now, Sending sending,
                     Keeping keeping);
  void copy_borrowed() {
    for (Routed& routed : routed_) routed.own_operation();
  }
  [[nodiscard]] std::optional<OperationId> defer(const Operation& operation, Nanoseconds local_ns);
  [[nodiscard]] bool has_deferred() const { return routed_.has_deferred(); }
  [[nodiscard]] std::optional<Completion> take_advance(const Operation& operation,
                                                       const LocalTime& now);
  void cancel(OperationId id, const LocalTime& now);
  void set_admission(AdmissionState admission, const LocalTime& now);
  [[nodiscard]] AdmissionState admission() const { return admission_; }
  OperationId answer(Completion completion) {
    completion.id = ++last_id_;
    completions_.push_back(std::move(completion));
    return last_id_;
  }

  void turn(const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const;
  bool feed_sessions(const LocalTime& now);
  // Takes a session's completion. True if it is the program's answer.
  [[nodiscard]] bool settle(Link& link, Completion& completion, const LocalTime& now);
  void leave_former_owners(const LocalTime& now);
  // Ends the operations that are in no session. The sessions end the others.
  void close(const LocalTime& now);

  [[nodiscard]] OperationId last_id() const { return last_id_; }
  [[nodiscard]] bool idle() const { return routed_.empty() && !limits_.has_ending(); }
  [[nodiscard]] CachedList<Completion>& completions() { return completions_; }
  [[nodiscard]] const CachedList<Completion>& completions() const { return completions_; }
  [[nodiscard]] HoldLimits& limits() { return limits_; }

 private:
  [[nodiscard]] Nanoseconds deferred_until_ns() const;
  void dispatch_deferred(const LocalTime& now);
  [[nodiscard]] Link* owner_of(const Operation& operation, const LocalTime& now);
  void dispatch(Route routed, const LocalTime& now, Sending sending = Sending::kLater);
  void hold_back(Route routed, const LocalTime& now);
  [[nodiscard]] bool release_homeless(Route routed);
  [[nodiscard]] bool try_again(Route routed, const Completion& completion, const LocalTime& now);
  [[nodiscard]] bool await_store(Route routed, const Completion& completion, const LocalTime& now);
  [[nodiscard]] bool await_room(Route routed, const Completion& completion, const LocalTime& now);
  void repeat_if_unstored(const Routed& set, const Completion& answer, const LocalTime& now);
  void hold_back_acquires(Link& link, const LockName& name, const LocalTime& now);
  [[nodiscard]] bool is_overlong_conversion(const Routed& routed) const;
  void end_overlong_holds(const LocalTime& now);
  void give_up(Route routed, const LocalTime& now);
  void finish_cancelled(Route routed, const LocalTime& now);
  void finish(Route routed, Completion&& completion);

  const SessionOptions& options_;
  Router& router_;
  Reclaims& reclaims_;
  Routes routed_;
  OperationId last_id_ = 0;
  AdmissionState admission_ = AdmissionState::kOpen;
  CachedList<Completion> completions_;
  HoldLimits limits_;
};

}  // namespace driftlock::client
