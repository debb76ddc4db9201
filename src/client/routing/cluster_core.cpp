#include "src/client/routing/cluster_core.hpp"

#include <algorithm>
#include <cstring>
#include "src/base/mark.hpp"

namespace driftlock::client {
namespace {

constexpr std::uint32_t kRedirectsAtOnce = 3;
constexpr Nanoseconds kLastAnswerNs = 250 * kMillisecond;

const LockName& first_lock_of(const Operation& operation) {
  const bool is_group = operation.op == wire::Op::kAcquireGroup && !operation.group.empty();
  return is_group ? operation.group[0].name : operation.name;
}

bool changes_nothing_held(wire::Op op) {
  return op == wire::Op::kAcquire || op == wire::Op::kAcquireGroup || !wire::uses_slot(op);
}

// Refusals that the session's own former hold can cause.
bool is_in_the_way(wire::Status status) {
  using enum wire::Status;
  return status == kBusy || status == kTimeout || status == kQuota || status == kFull ||
         status == kModeConflict;
}

// So that a node sees which sessions belong together: who waits in one may hold a lock in another.
SessionOptions with_life(SessionOptions options, const SecretKey& seed) {
  constexpr std::array<std::uint8_t, 4> kLabel{'l', 'i', 'f', 'e'};
  options.life = wire::load<std::uint64_t>(compute_mac(seed, kLabel).data());
  return options;
}

OperationId submit_with_time_left(Routed& routed, const LocalTime& now, Sending sending) {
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
        std::max(patience_ns - (spent_ns - wait_ns), std::min(patience_ns, kLastAnswerNs));
  const OperationId id = session.submit(operation, now, sending);
  operation.wait_ns = wait_ns;  // the session has what is left of both
  operation.patience_ns = patience_ns;
  return id;
}

}  // namespace

ClusterCore::ClusterCore(const SessionOptions& options, const SecretKey& seed,
                         std::vector<Endpoint> servers)
    : options_(with_life(options, seed)), seeds_(seed), servers_(std::move(servers)) {
  DRIFTLOCK_ASSERT(!servers_.empty());
}

Link& ClusterCore::link_to(const Endpoint& endpoint, const LocalTime& now) {
  for (const auto& link : links_) {
    if (link->endpoint == endpoint) return *link;
  }
  const wire::Bytes16 a = seeds_.next_bytes();
  const wire::Bytes16 b = seeds_.next_bytes();
  SecretKey seed;
  std::memcpy(seed.words.data(), a.data(), a.size());
  std::memcpy(seed.words.data() + 2, b.data(), b.size());
  auto link =
      std::make_unique<Link>(endpoint, std::make_unique<SessionCore>(options_, seed, &memory_));
  link->touch().know_map(map_.version(), now);
  link->was_owner =
      map_.version() != 0 && std::ranges::find(map_.owners(), endpoint) != map_.owners().end();
  links_.push_back(std::move(link));
  return *links_.back();
}

void ClusterCore::close(const LocalTime& now) {
  dispatch_deferred(now);
  closing_ = true;
  routed_.for_each_due(kNever, [this](Route routed) {
    Completion completion;
    completion.op = routed->operation().op;
    completion.verdict = Verdict::kSessionLost;
    finish(routed, std::move(completion));
  });
  // What was on its way to another owner is given up like the rest.
  for (const MovingLock& lock : homeless_.take_all()) lock.view->lose();
  undecided_.clear();
  successors_.clear();
  moved_ = false;
  next_server_at_ns_ = kNever;
  fetch_.stop();
  for (const auto& link : links_) link->touch().close(now);
  collect(now);
}

bool ClusterCore::is_open() const {
  return std::any_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->core().is_open(); });
}

bool ClusterCore::is_closed() const {
  return std::all_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->core().is_closed(); });
}

bool ClusterCore::idle() const {
  return routed_.empty() && homeless_.empty() && !limits_.has_ending() &&
         std::all_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->core().idle(); });
}

const SessionCore& ClusterCore::primary() const {
  DRIFTLOCK_ASSERT(!links_.empty());
  for (const auto& link : links_) {
    if (link->core().is_open()) return link->core();
  }
  return links_.front()->core();
}

SessionCounters ClusterCore::counters() const {
  SessionCounters sum;
  for (const auto& link : links_) {
    const SessionCounters& each = link->core().counters();
    sum.sent += each.sent;
    sum.repeated += each.repeated;
    sum.received += each.received;
    sum.rejected += each.rejected;
    sum.pauses += each.pauses;
    sum.sessions_lost += each.sessions_lost;
    sum.clock_steps += each.clock_steps;
    sum.renewals_asked += each.renewals_asked;
    sum.advances += each.advances;
    sum.advances_used += each.advances_used;
  }
  return sum;
}

OperationId ClusterCore::submit(const Operation& operation, const LocalTime& now, Sending sending,
                                Keeping keeping) {
  if (routed_.has_deferred()) dispatch_deferred(now);
  if (closing_) {  // a session that ends takes nothing on, and nobody knows which will be next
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

bool ClusterCore::has_completion() const {
  return !completions_.empty() || std::any_of(links_.begin(), links_.end(), [](const auto& link) {
    return link->core().has_completion();
  });
}

void ClusterCore::cancel(OperationId id, const LocalTime& now) {
  dispatch_deferred(now);
  const auto routed = routed_.find(id);
  if (routed == routed_.end()) return;
  if (routed->link == nullptr) return finish_cancelled(routed, now);
  routed->own_operation().passes_release = false;  // nor is it asked again
  routed->is_cancelled = changes_nothing_held(routed->operation().op);
  routed->link->touch().cancel(routed->there, now);
}

void ClusterCore::finish_cancelled(Route routed, const LocalTime& now) {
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

Link& ClusterCore::open_link() {
  for (const auto& link : links_) {
    if (link->core().is_open()) return *link;
  }
  return *links_.front();
}

// Null where nobody is known to serve it.
Link* ClusterCore::owner_of(const Operation& operation, const LocalTime& now) {
  const LockName& name = first_lock_of(operation);
  if (operation.at.udp_port == 0 && (map_.version() == 0 || name.length == 0)) return &open_link();
  // What is held is spoken of where it is held: its owner may be later than the map.
  for (const auto& link : links_) {
    if (operation.token != 0 && link->core().holds(operation.token)) return link.get();
  }
  const Endpoint owner = operation.at.udp_port != 0 ? operation.at : owner_of(name);
  if (owner.udp_port == 0) return nullptr;
  return &reach(owner, now);
}

void ClusterCore::dispatch(Route routed, const LocalTime& now, Sending sending) {
  routed->retry_at_ns = kNever;
  if (routed->is_cancelled) return finish_cancelled(routed, now);
  if (routed->operation().op == wire::Op::kRelease && release_homeless(routed)) return;
  const bool homeless_lock =
      routed->operation().op == wire::Op::kConvert && homeless_.contains(routed->operation().token);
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
    // Who told the map may not have known the owner yet: the same map may say more by now.
    fetch_.want_by(routed->retry_at_ns);
    return;
  }
  routed->sessions_lost = routed->link->core().counters().sessions_lost;
  routed->there = submit_with_time_left(*routed, now, sending);
  routed->link->ours.set(routed->there, routed);
  routed->link->ours.prefetch(routed->there + 1);
  if (wire::may_wait(routed->operation().op)) routed->link->was_asked_for_locks = true;
}

// What waits in the session behind a conversion would go first, now that this is asked for again.
void ClusterCore::hold_back_acquires(Link& link, const LockName& name, const LocalTime& now) {
  for (Routed& routed : routed_) {
    const bool follows = routed.link == &link && routed.operation().op == wire::Op::kAcquire &&
                         routed.operation().name == name;
    if (!follows || !link.touch().withdraw(routed.there)) continue;
    link.ours.erase(routed.there);
    routed.link = nullptr;
    routed_.retry_at(routed, now.local_ns);
  }
}

void ClusterCore::give_up(Route routed, const LocalTime& now) {
  Completion completion;
  completion.op = routed->operation().op;
  completion.verdict = Verdict::kUnreachable;
  completion.took_ns = now.local_ns - routed->submitted_ns;
  finish(routed, std::move(completion));
}

void ClusterCore::finish(Route routed, Completion&& completion) {
  completion.id = routed->id;
  completions_.push_back(std::move(completion));
  routed_.erase(routed);
}

// True where it is the program's answer now.
bool ClusterCore::settle(Link& link, Completion& completion, const LocalTime& now) {
  if (fetch_.awaits(link, completion.id)) {
    if (!fetch_.take(completion, now)) return false;
    use_own_address(link, wire::as<wire::SlotMapReply>(completion.reply).own_address, now);
    apply_map(now);
    return false;
  }
  const Route* ours = link.ours.find(completion.id);
  if (ours == nullptr) return false;
  const Route routed = *ours;
  link.ours.erase(completion.id);
  link.ours.prefetch(completion.id + 2);
  if (try_again(routed, completion, now)) return false;
  // Its lock moved meanwhile, and was not taken up where it went.
  const bool moved = routed->operation().op == wire::Op::kRelease && routed->tries > 1;
  if (moved && completion.reply.status == wire::Status::kNotHeld) {
    completion.reply.status = wire::Status::kOk;
    completion.unheard = true;
  }
  // Or its node has restarted, and the session has reclaimed all but this lock.
  if (completion.verdict == Verdict::kSessionLost && completion.op == wire::Op::kRelease &&
      !closing_ && link.core().counters().sessions_lost == routed->sessions_lost) {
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
    move_late_grant(link, routed->operation().name, completion.reply.token, completion.reply, now);
  }
  for (std::size_t i = 0; i < completion.group.size(); ++i) {
    move_late_grant(link, routed->operation().group[i].name, completion.group[i].token,
                    completion.reply, now);
  }
  completion.id = routed->id;
  routed_.erase(routed);
  return true;
}

// What another owner, or the same one a little later, can answer better.
bool ClusterCore::try_again(Route routed, const Completion& completion, const LocalTime& now) {
  if (closing_) return false;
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
  if (status == wire::Status::kWrongOwner && map_.splits(operation.group)) return false;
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
  const bool knows = status == wire::Status::kWrongOwner && map_.addresses().knows(word) &&
                     !group && !map_.is_newer_than(completion.reply.map_version);
  if (knows && routed->redirects++ < kRedirectsAtOnce) {
    map_.take_redirect(operation.name, redirect);
    fetch_.want_by(now.local_ns);
    move_held(now);
    dispatch(routed, now);
    return true;
  }
  routed->redirects = 0;
  routed_.retry_at(*routed,
                   now.local_ns + (status == wire::Status::kMoving ? kMovingNs : kNobodyNs));
  fetch_.want_by(now.local_ns + kMovingNs);
  return true;
}

std::size_t ClusterCore::next_datagram(const LocalTime& now, std::span<std::uint8_t> out,
                                       Endpoint& to) {
  turn(now);
  for (;;) {
    const bool was_fed = routed_.has_deferred() && feed_sessions(now);
    if (const std::size_t bytes = next_of_sessions(now, out, to); bytes != 0 || !was_fed)
      return bytes;
  }
}

std::size_t ClusterCore::next_of_sessions(const LocalTime& now, std::span<std::uint8_t> out,
                                          Endpoint& to) {
  for (std::size_t i = 0; i < links_.size(); ++i) {
    Link& link = *links_[i];
    if (link.settled() && now.local_ns < link.wake_at()) continue;
    const std::size_t bytes = link.touch().next_datagram(now, out);
    if (bytes != 0) {
      to = link.endpoint;
      note_sent(link, now);
      return bytes;
    }
    link.settle();
    collect(link, now);  // which may touch it again
  }
  return 0;
}

std::size_t ClusterCore::next_segment(const LocalTime& now, std::span<std::uint8_t> out,
                                      const Endpoint& to) {
  Link& link = link_to(to, now);
  if (!link.core().takes_segments()) return 0;
  feed_sessions(now);
  return link.touch().next_datagram(now, out);
}

void ClusterCore::receive(const Endpoint& from, std::span<const std::uint8_t> datagram,
                          const LocalTime& now) {
  for (std::size_t i = 0; i < links_.size(); ++i) {
    if (!(links_[i]->endpoint == from)) continue;
    search_at_ns_ = kNever;
    if (map_.version() == 0) map_.addresses().prefer_family_of(from);
    links_[i]->touch().receive(datagram, now);
    turn(now);
    return;
  }
}

void ClusterCore::turn(const LocalTime& now) {
  open_servers(now);
  collect(now);
  if (closing_) return;
  forget_unopened();
  fetch_.turn(now);
  if (now.local_ns >= limits_.due_ns()) end_overlong_holds(now);
  routed_.for_each_due(now.local_ns, [&](Route routed) { dispatch(routed, now); });
  if (now.local_ns >= homeless_.due_ns()) {
    for (const MovingLock& lock : homeless_.take_all()) rehome(lock, now);
  }
  if (!undecided_.empty() && locks_moving() == 0) {
    for (const MovingLock& lock : std::exchange(undecided_, {})) forsake(lock, now);
  }
  if (!successors_.empty()) tell_successors(now);
  const auto reclaims = [](const auto& link) { return link->core().is_reclaiming(); };
  if (moved_ && locks_moving() == 0 && std::ranges::none_of(links_, reclaims)) {
    moved_ = false;
    events_.push_back(
        {EventKind::kReclaimed, wire::Status::kOk, primary().lease()->safe_until_ns(), 0, 0, 0});
  }
}

Nanoseconds ClusterCore::wake_at() const {
  Nanoseconds at = kNever;
  for (const auto& link : links_) at = std::min(at, link->wake_at());
  if (closing_) return at;  // nothing else is looked after any more
  if (routed_.has_deferred()) at = std::min(at, deferred_until_ns());
  return std::min({at, next_server_at_ns_, homeless_.due_ns(), limits_.due_ns(), routed_.due_ns(),
                   fetch_.wake_at()});
}

}  // namespace driftlock::client
