#include "src/client/routing/operations.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/client/routing/unstored_values.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

constexpr std::uint32_t kRedirectsAtOnce = 3;
constexpr Nanoseconds kStorePauseMinNs = kMillisecond;
constexpr Nanoseconds kStorePauseMaxNs = 50 * kMillisecond;
constexpr Nanoseconds kLeastPatienceNs = 250 * kMillisecond;

const LockName& first_lock_of(const Operation& operation) {
  const bool is_group = operation.op == wire::Op::kAcquireGroup && !operation.group.empty();
  return is_group ? operation.group[0].name : operation.name;
}

bool changes_nothing_held(wire::Op op) {
  return is_acquire(op) || !wire::uses_slot(op);
}

// Refusals that the session's own former hold can cause.
bool is_in_the_way(wire::Status status) {
  using enum wire::Status;
  return status == kBusy || status == kTimeout || status == kQuota || status == kFull ||
         status == kModeConflict;
}

OperationId submit_with_time_left(Routed& routed, const LocalTime& now, Sending sending,
                                  double drift_bound) {
  SessionCore& session = routed.link->touch();
  const Nanoseconds spent_ns = now.local_ns - routed.submitted_ns;
  const Nanoseconds wait_ns = routed.operation().wait_ns;
  if (spent_ns == 0 && wait_ns >= 0) return session.submit(routed.operation(), now, sending);
  Operation& operation = routed.own_operation();
  if (routed.asked_anew > 0 && wait_ns > 0) operation.waited_ns = spent_ns;
  const bool watches = operation.op == wire::Op::kQuery && wait_ns > 0;  // it must stay one
  if (wait_ns != kNever)
    operation.wait_ns = std::max<Nanoseconds>(wait_ns - spent_ns, watches ? 1 : 0);
  // Asking again does not start the timeout again, but leaves time for one answer.
  const Nanoseconds patience_ns = operation.patience_ns;
  if (spent_ns > wait_ns && changes_nothing_held(operation.op))
    operation.patience_ns =
        std::max(patience_ns - (spent_ns - wait_ns), std::min(patience_ns, kLeastPatienceNs));
  const Nanoseconds keep_ns = operation.keep_ns;
  if (operation.op == wire::Op::kKeepFor) {
    const auto passed_ns =
        static_cast<Nanoseconds>(static_cast<double>(spent_ns) * (1 - drift_bound));
    operation.keep_ns = std::max<Nanoseconds>(keep_ns - passed_ns, 1);
  }
  const OperationId id = session.submit(operation, now, sending);
  operation.keep_ns = keep_ns;
  operation.wait_ns = wait_ns;  // the session has what is left of both
  operation.patience_ns = patience_ns;
  return id;
}

}  // namespace

void Operations::turn(const LocalTime& now) {
  if (now.local_ns >= limits_.due_ns()) end_overlong_holds(now);
  routed_.for_each_due(now.local_ns, [&](Route routed) { dispatch(routed, now); });
}

Nanoseconds Operations::wake_at() const {
  const Nanoseconds at_ns = std::min(limits_.due_ns(), routed_.due_ns());
  return routed_.has_deferred() ? std::min(at_ns, deferred_until_ns()) : at_ns;
}

void Operations::close(const LocalTime& now) {
  dispatch_deferred(now);
  routed_.for_each_due(kNever, [this](Route routed) {
    Completion completion;
    completion.op = routed->operation().op;
    completion.verdict = Verdict::kSessionLost;
    finish(routed, std::move(completion));
  });
}

OperationId Operations::submit(const Operation& operation, const LocalTime& now, Sending sending,
                               Keeping keeping) {
  if (routed_.has_deferred()) dispatch_deferred(now);
  if (router_.is_closing()) {  // a session that ends takes nothing on, and nobody knows which will
                               // be next
    Completion completion;
    completion.op = operation.op;
    completion.verdict = Verdict::kSessionLost;
    return answer(std::move(completion));
  }
  const bool converts = operation.op == wire::Op::kConvert;
  if (limits_.has_ending() && (converts || operation.op == wire::Op::kRelease) &&
      limits_.is_ending(operation.token)) {
    Completion completion;
    completion.op = completion.reply.op = operation.op;
    completion.reply.status = converts ? wire::Status::kNotHeld : wire::Status::kRevoked;
    completion.unheard = true;
    return answer(std::move(completion));
  }
  const OperationId id = ++last_id_;
  dispatch(routed_.add(id, operation, now.local_ns, keeping), now, sending);
  return id;
}

std::optional<OperationId> Operations::defer(const Operation& operation, Nanoseconds local_ns) {
  if (router_.is_closing() || limits_.has_ending()) return std::nullopt;
  routed_.defer(routed_.add(++last_id_, operation, local_ns));
  return last_id_;
}

std::optional<Completion> Operations::take_advance(const Operation& operation,
                                                   const LocalTime& now) {
  if (router_.links().empty() || router_.is_closing() || routed_.has_deferred() ||
      admission_ != AdmissionState::kOpen)
    return std::nullopt;
  const Endpoint owner = router_.map().owner_of(operation.name);
  const auto link = std::ranges::find_if(router_.links(), [&](const auto& each) {
    return router_.map().version() == 0 ? each->core().is_open() : each->endpoint == owner;
  });
  if (link == router_.links().end()) return std::nullopt;
  std::optional<Completion> taken = (*link)->touch().take_advance(operation, now);
  if (!taken) return taken;
  taken->id = ++last_id_;
  limits_.take(operation, *taken, (*link)->core().hold_max_ns(), now.local_ns);
  return taken;
}

void Operations::cancel(OperationId id, const LocalTime& now) {
  dispatch_deferred(now);
  const auto routed = routed_.find(id);
  if (routed == routed_.end()) return;
  if (routed->link == nullptr) return finish_cancelled(routed, now);
  routed->own_operation().passes_release = false;  // nor is it asked again
  routed->is_cancelled = changes_nothing_held(routed->operation().op);
  routed->link->touch().cancel(routed->there, now);
}

Nanoseconds Operations::deferred_until_ns() const {
  Nanoseconds until_ns = routed_.deferred_since_ns();
  for (const auto& link : router_.links())
    until_ns = std::max(until_ns, link->core().expects_room_by_ns());
  return until_ns;
}

// Dispatches about one datagram for each session. False if nothing was dispatched.
bool Operations::feed_sessions(const LocalTime& now) {
  std::size_t count = 0;
  for (; count < router_.links().size() * wire::kOpsSentMax; ++count) {
    if (!routed_.has_deferred() || now.local_ns < deferred_until_ns()) break;
    dispatch(routed_.take_deferred(), now, Sending::kAtOnce);
  }
  return count != 0;
}

void Operations::dispatch_deferred(const LocalTime& now) {
  while (routed_.has_deferred()) dispatch(routed_.take_deferred(), now);
}

// Null where nobody is known to serve it.
Link* Operations::owner_of(const Operation& operation, const LocalTime& now) {
  const LockName& name = first_lock_of(operation);
  if (operation.at.udp_port == 0 && (router_.map().version() == 0 || name.length == 0))
    return &router_.open_link();
  // Use the session that has the hold: it may be at a newer owner than the map names.
  for (const auto& link : router_.links()) {
    if (operation.token != 0 && link->core().holds(operation.token)) return link.get();
  }
  const Endpoint owner = operation.at.udp_port != 0 ? operation.at : router_.map().owner_of(name);
  if (owner.udp_port == 0) return nullptr;
  Link& link = router_.reach(owner, now);
  link.needed_until_ns = std::max(link.needed_until_ns, now.local_ns + options_.idle_ns);
  return &link;
}

void Operations::dispatch(Route routed, const LocalTime& now, Sending sending) {
  routed->retry_at_ns = kNever;
  if (routed->is_cancelled) return finish_cancelled(routed, now);
  if (admission_ != AdmissionState::kOpen && is_acquire(routed->operation().op)) [[unlikely]]
    return hold_back(routed, now);
  if (options_.may_resume()) reclaims_.collect_suspended(now);
  if (routed->operation().op == wire::Op::kRelease && release_homeless(routed)) return;
  const bool homeless_lock = routed->operation().op == wire::Op::kConvert &&
                             reclaims_.homeless().contains(routed->operation().token);
  if (homeless_lock || routed_.is_behind_a_conversion(routed->operation())) {
    routed->link = nullptr;
    routed_.retry_at(*routed, now.local_ns + kMovingNs);
    return;
  }
  routed->link = owner_of(routed->operation(), now);
  if (routed->link == nullptr) {
    const bool must_be_heard = routed->operation().op == wire::Op::kRelease;
    if (!must_be_heard && now.local_ns >= routed->give_up_ns()) return give_up(routed, now);
    routed_.retry_at(*routed, now.local_ns + kNobodyNs);
    // Fetch the map again: the node that sent it may know the owner by now.
    router_.fetch().want_by(routed->retry_at_ns);
    return;
  }
  routed->sessions_lost = routed->link->core().counters().sessions_lost;
  routed->there = submit_with_time_left(*routed, now, sending, options_.drift_bound);
  routed->link->ours.set(routed->there, routed);
  routed->link->ours.prefetch(routed->there + 1);
  if (wire::may_wait(routed->operation().op)) routed->link->was_asked_for_locks = true;
}

// What is on its way to an owner that is not known yet is not taken up there; the last release goes
// on to that owner all the same, since the one before may have named its holder. True where it is
// done.
bool Operations::release_homeless(Route routed) {
  if (reclaims_.homeless().empty() || !reclaims_.homeless().contains(routed->operation().token))
    return false;
  if (reclaims_.homeless().release(routed->operation().token)) {
    ++routed->tries;
    return false;
  }
  Completion completion;
  completion.op = completion.reply.op = routed->operation().op;
  completion.unheard = true;
  finish(routed, std::move(completion));
  return true;
}

bool Operations::settle(Link& link, Completion& completion, const LocalTime& now) {
  const Route* ours = link.ours.find(completion.id);
  if (ours == nullptr) return false;
  const Route routed = *ours;
  link.ours.erase(completion.id);
  link.ours.prefetch(completion.id + 2);
  if (try_again(routed, completion, now)) return false;
  if (completion.reply.status == wire::Status::kNotStored && await_store(routed, completion, now))
    return false;
  if (completion.op == wire::Op::kKeepFor && await_room(routed, completion, now)) return false;
  if (completion.op == wire::Op::kSetValue) repeat_if_unstored(*routed, completion, now);
  if (routed->was_not_stored && completion.op == wire::Op::kEndKept &&
      completion.reply.status == wire::Status::kNotHeld) {
    completion.reply.status = wire::Status::kOk;
  }
  // Its lock moved meanwhile, and was not taken up where it went.
  const bool moved = routed->operation().op == wire::Op::kRelease && routed->tries > 1;
  if (moved && completion.reply.status == wire::Status::kNotHeld) {
    completion.reply.status = wire::Status::kOk;
    completion.unheard = true;
  }
  // Or its node has restarted, and the session has reclaimed all but this lock.
  if (completion.verdict == Verdict::kSessionLost && completion.op == wire::Op::kRelease &&
      !router_.is_closing() && link.core().counters().sessions_lost == routed->sessions_lost) {
    completion.verdict = Verdict::kAnswered;
    completion.reply.status = wire::Status::kOk;
    completion.unheard = true;
    ++routed->tries;
  }
  if (routed->is_cancelled && completion.verdict == Verdict::kUnreachable)
    completion.reply.status = wire::Status::kCancelled;
  // An owner that was asked late had nothing left of the wait, and takes it for a try.
  if (routed->operation().wait_ns > 0 && completion.reply.status == wire::Status::kBusy) {
    completion.reply.status = wire::Status::kTimeout;
  }
  if (completion.reply.status == wire::Status::kCancelled && is_overlong_conversion(*routed))
    completion.reply.status = wire::Status::kNotHeld;
  completion.took_ns = now.local_ns - routed->submitted_ns;
  completion.asked_anew = routed->asked_anew;
  completion.tries = routed->tries;
  limits_.take(routed->operation(), completion, link.core().hold_max_ns(), now.local_ns);
  if (completion.lock != nullptr) {
    reclaims_.move_late_grant(link, routed->operation().name, completion.reply.token,
                              completion.reply, now);
  }
  for (std::size_t i = 0; i < completion.group.size(); ++i) {
    reclaims_.move_late_grant(link, routed->operation().group[i].name, completion.group[i].token,
                              completion.reply, now);
  }
  completion.id = routed->id;
  routed_.erase(routed);
  return true;
}

// Sends the operation again if another owner, or a later try, may succeed. True if it does.
bool Operations::try_again(Route routed, const Completion& completion, const LocalTime& now) {
  if (router_.is_closing()) return false;
  const Operation& operation = routed->operation();
  const bool lost = completion.verdict == Verdict::kSessionLost;
  const wire::Status status = completion.reply.status;
  const bool elsewhere = completion.verdict == Verdict::kAnswered &&
                         (status == wire::Status::kWrongOwner || status == wire::Status::kMoving);
  // A session that ended under an operation that changes nothing it held: asked anew.
  const bool anew = lost && options_.reopen && changes_nothing_held(operation.op);
  if (completion.passed_release && operation.passes_release && is_in_the_way(status)) {
    routed->own_operation().passes_release = false;
    dispatch(routed, now);
    return true;
  }
  // Granted, and some of it has moved: that stays taken until its new owner hears the release.
  const auto& redirect = wire::as<wire::RedirectReply>(completion.reply);
  const bool divided = operation.op == wire::Op::kAcquireGroup && redirect.is_divided != 0;
  if (divided && status == wire::Status::kCancelled) ++routed->asked_anew;
  if (!elsewhere && !anew) return false;
  DRIFTLOCK_MARK("divided-group", divided);
  const bool acquires = operation.op == wire::Op::kAcquire;
  if (anew || divided || (acquires && completion.repeated)) ++routed->asked_anew;
  if (status == wire::Status::kWrongOwner && router_.map().splits(operation.group)) return false;
  if (now.local_ns >= routed->give_up_ns()) {
    // Its user is told; the owner, whoever that is, must hear of it all the same.
    Link* owner = operation.op == wire::Op::kRelease ? owner_of(operation, now) : nullptr;
    if (owner != nullptr) {
      owner->touch().release_unwanted(operation.name, operation.token, kNobodyNs, now);
    }
    return false;
  }
  DRIFTLOCK_MARK("conversion-sent-elsewhere",
                 operation.op == wire::Op::kConvert && status == wire::Status::kWrongOwner);
  if (operation.op == wire::Op::kConvert) hold_back_acquires(*routed->link, operation.name, now);
  routed->link = nullptr;
  ++routed->tries;
  const std::uint64_t word = redirect.owner;
  // Who was away knows less than the map that is here; of a group it is not told which lock was
  // meant.
  const bool group = operation.op == wire::Op::kAcquireGroup;
  const bool knows = status == wire::Status::kWrongOwner && router_.map().addresses().knows(word) &&
                     !group && !router_.map().is_newer_than(completion.reply.map_version);
  if (knows && routed->redirects++ < kRedirectsAtOnce) {
    router_.map().take_redirect(operation.name, redirect);
    router_.fetch().want_by(now.local_ns);
    reclaims_.move_held(now);
    dispatch(routed, now);
    return true;
  }
  routed->redirects = 0;
  routed_.retry_at(*routed,
                   now.local_ns + (status == wire::Status::kMoving ? kMovingNs : kNobodyNs));
  // A node that is handing the slot over tells of the new map in a later answer.
  if (status != wire::Status::kMoving) router_.fetch().want_by(now.local_ns + kMovingNs);
  return true;
}

// Asks again until the node has stored the change. True if it does.
bool Operations::await_store(Route routed, const Completion& completion, const LocalTime& now) {
  const auto& reply = wire::as<wire::StoreReply>(completion.reply);
  const Nanoseconds pause_ns =
      std::clamp((now.local_ns - routed->submitted_ns) / 4, kStorePauseMinNs, kStorePauseMaxNs);
  routed->was_not_stored = true;
  if (router_.is_closing()) return false;
  if (completion.op == wire::Op::kKeepFor) hurry_value(routed_, routed->operation(), now.local_ns);
  if (now.local_ns + pause_ns < routed->give_up_ns() && !routed->is_cancelled) {
    routed->link = nullptr;
    routed_.retry_at(*routed, now.local_ns + pause_ns);
    return true;
  }
  if (completion.op != wire::Op::kKeepFor) return false;
  // The program is told that the lock is not kept, so nobody would have its handle.
  Operation undo;
  undo.op = wire::Op::kEndKept;
  undo.name = routed->operation().name;
  undo.token = routed->operation().token;
  undo.secret = reply.secret;
  dispatch_deferred(now);
  dispatch(routed_.add(++last_id_, undo, now.local_ns), now);
  return false;
}

void Operations::repeat_if_unstored(const Routed& set, const Completion& answer,
                                    const LocalTime& now) {
  if (router_.is_closing() || !settle_value(routed_, set, answer)) return;
  dispatch_deferred(now);
  const Route repeat = routed_.add(++last_id_, repeat_of(set.operation()), now.local_ns);
  routed_.retry_at(*repeat, now.local_ns + kValueRepeatNs);
}

// A request to keep that stands by asks again while the table or a quota is full. True if it does.
bool Operations::await_room(Route routed, const Completion& completion, const LocalTime& now) {
  constexpr Nanoseconds kPauseNs = 250 * kMillisecond;
  const wire::Status status = completion.reply.status;
  if ((status != wire::Status::kFull && status != wire::Status::kQuota) ||
      !routed->operation().stands_by || router_.is_closing() ||
      now.local_ns >= routed->give_up_ns())
    return false;
  routed->link = nullptr;
  routed_.retry_at(*routed, now.local_ns + kPauseNs);
  return true;
}

// A conversion is sent again. Takes back the acquires behind it, which would otherwise go first.
void Operations::hold_back_acquires(Link& link, const LockName& name, const LocalTime& now) {
  for (Routed& routed : routed_) {
    const bool follows = routed.link == &link && routed.operation().op == wire::Op::kAcquire &&
                         routed.operation().name == name;
    if (!follows || !link.touch().withdraw(routed.there)) continue;
    link.ours.erase(routed.there);
    routed.link = nullptr;
    routed_.retry_at(routed, now.local_ns);
  }
}

// Sends pending requests to their new owner if the former owner is silent, or if its grants must no
// longer be believed.
void Operations::leave_former_owners(const LocalTime& now) {
  for (Routed& routed : routed_) {
    Link* link = routed.link;
    if (link == nullptr || (!reclaims_.has_successors() && !link->is_mute(now))) continue;
    const Operation& operation = routed.operation();
    const auto has_left = [&](const LockName& name) {
      return router_.map().owner_of(name) != link->endpoint;
    };
    const bool names_one = operation.op == wire::Op::kAcquire || operation.op == wire::Op::kQuery ||
                           (is_text_request(operation.op) && operation.op != wire::Op::kList);
    const bool is_misplaced = (names_one && has_left(operation.name)) ||
                              (operation.op == wire::Op::kAcquireGroup &&
                               std::ranges::any_of(operation.group, has_left, &GroupMember::name));
    if (!is_misplaced) continue;
    link->touch().abandon(routed.there, now);
    ++routed.asked_anew;  // the old one may have granted it
    link->ours.erase(routed.there);
    routed.link = nullptr;
    routed_.retry_at(routed, now.local_ns);
  }
}

bool Operations::is_overlong_conversion(const Routed& routed) const {
  return routed.operation().op == wire::Op::kConvert && limits_.has_ending() &&
         limits_.is_ending(routed.operation().token);
}

void Operations::end_overlong_holds(const LocalTime& now) {
  const auto lost = [this](std::uint64_t token) { reclaims_.tell_lost(token); };
  const Nanoseconds delay_ns =
      std::min(options_.lock_delay_ms, wire::kLockDelayMsMax) * kMillisecond;
  IdIndex<bool> changing;
  for (const Routed& each : routed_) changing.set(each.operation().token, true);
  const auto left_of = [&](const LockName& name, std::uint64_t token) {
    using enum HoldLimits::Left;
    if (changing.find(token) != nullptr) return kChanging;
    for (const auto& link : router_.links()) {
      if (link->core().holds(token)) return link->core().is_releasing(token) ? kChanging : kHeld;
    }
    if (reclaims_.homeless().contains(token)) return kHeld;
    // An unanswered acquire may have a level of this hold at the node.
    const auto asks = [&name](const auto& link) { return link->core().is_asking_for(name); };
    return std::ranges::any_of(router_.links(), asks) ? kChanging : kNothing;
  };
  for (const Operation& release : limits_.expire(now.local_ns, delay_ns, lost, left_of)) {
    dispatch_deferred(now);
    dispatch(routed_.add(++last_id_, release, now.local_ns), now);
  }
  // An upgrade may wait for ever, and the release waits for its answer.
  std::vector<OperationId> conversions;
  for (const Routed& each : routed_) {
    if (is_overlong_conversion(each)) conversions.push_back(each.id);
  }
  for (const OperationId id : conversions) cancel(id, now);
}

void Operations::give_up(Route routed, const LocalTime& now) {
  Completion completion;
  completion.op = routed->operation().op;
  completion.verdict = Verdict::kUnreachable;
  completion.took_ns = now.local_ns - routed->submitted_ns;
  finish(routed, std::move(completion));
}

void Operations::finish_cancelled(Route routed, const LocalTime& now) {
  Completion completion;
  completion.op = routed->operation().op;
  DRIFTLOCK_MARK("cancelled-between-two-sessions", routed->asked_anew > 0);
  completion.reply.op = completion.op;
  completion.reply.status =
      is_overlong_conversion(*routed) ? wire::Status::kNotHeld : wire::Status::kCancelled;
  completion.took_ns = now.local_ns - routed->submitted_ns;
  completion.asked_anew = routed->asked_anew;
  completion.tries = routed->tries;
  finish(routed, std::move(completion));
}

void Operations::finish(Route routed, Completion&& completion) {
  completion.id = routed->id;
  completions_.push_back(std::move(completion));
  routed_.erase(routed);
}

}  // namespace driftlock::client
