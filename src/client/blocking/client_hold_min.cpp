// Client: an acquire with a least hold. The program gets the lock only after that hold is stored.
#include <utility>

#include "src/client/blocking/client.hpp"
#include "src/client/blocking/kept.hpp"

namespace driftlock {
namespace {

bool is_done(const Result<client::Completion>& answer) {
  return answer.ok() && answer->reply.status == wire::Status::kOk;
}

// No work has begun under such a lock, so the wait goes on with a new grant.
bool was_lost(const client::Completion& granted, const Result<client::Completion>& kept) {
  return !is_done(kept) &&
         (granted.lock->lost() || (kept.ok() && kept->reply.status == wire::Status::kNotHeld));
}

bool is_worth_repeating(const client::Completion& granted, const Result<client::Completion>& kept) {
  using enum wire::Status;
  if (granted.lock->lost()) return false;
  if (!kept.ok()) return true;  // no answer
  const wire::Status status = kept->reply.status;
  return may_be_stored_later(kept->reply) || status == kFull || status == kQuota ||
         status == kWrongOwner || status == kMoving;
}

}  // namespace

// A limited wait covers the storing too. Without a limit, a broken store is reported.
struct Client::LeastHold {
  LeastHold(client::Operation operation, bool is_reentrant, Client& client)
      : acquire(std::move(operation)),
        reentrant(is_reentrant),
        until_ns(
            saturating_add(client.local_ns(), acquire.wait_ns == kNever ? 0 : acquire.wait_ns)) {
    keep.op = wire::Op::kKeepFor;
    keep.keep_ns = std::exchange(acquire.hold_min_ns, 0);
    keep.patience_ns = client.patience_ns();
    keep.stands_by = acquire.wait_ns != 0 && acquire.wait_ns != kNever;
  }
  // Sets the wait to what is left of it.
  [[nodiscard]] bool goes_on(Client& client) {
    acquire.wait_ns = until_ns - client.local_ns();
    return !client.stopping_ && !client.work_.is_closing() && acquire.wait_ns > 0;
  }

  client::Operation acquire;
  client::Operation keep;
  bool reentrant;
  Nanoseconds until_ns;
  client::OperationId id = 0;  // as the program knows it; 0 until the first grant
  Callback done;
};

// Returns the grant. If its lock was not kept, releases it and returns the reason.
Result<client::Completion> Client::if_kept(Held& held, const client::LockName& name,
                                           Completion granted, Result<Completion> kept) {
  if (is_done(kept)) {
    granted.kept_secret = wire::as<wire::StoreReply>(kept->reply).secret;
    return granted;
  }
  if (stopping_ || granted.lock->lost() || !holds_.release(granted.reply.token)) return kept;
  client::Operation release;
  release.op = wire::Op::kRelease;
  release.name = name;
  release.token = granted.reply.token;
  start(held, release, nullptr);
  return kept;
}

Result<client::Completion> Client::acquire_and_keep(Held& held, client::Operation operation,
                                                    bool reentrant, const std::stop_token& stop) {
  LeastHold asked(std::move(operation), reentrant, *this);
  const auto goes_on = [&] { return asked.goes_on(*this) && !stop.stop_requested(); };
  while (true) {
    Result<Completion> granted = acquire(held, asked.acquire, reentrant, stop);
    if (!is_done(granted)) return granted;
    asked.keep.name = client::granted_name(asked.acquire, *granted);
    asked.keep.token = granted->reply.token;
    Result<Completion> kept = call(held, asked.keep, {});
    while (is_worth_repeating(*granted, kept) && goes_on()) kept = call(held, asked.keep, {});
    const bool asks_anew = was_lost(*granted, kept) && goes_on();
    Result<Completion> answer =
        if_kept(held, asked.keep.name, std::move(granted).value(), std::move(kept));
    if (!asks_anew) return answer;
  }
}

client::OperationId Client::start_acquire_and_keep(client::Operation operation, bool reentrant,
                                                   Callback done) {
  LeastHold asked(std::move(operation), reentrant, *this);
  asked.done = std::move(done);
  return start_grant(asked);
}

client::OperationId Client::start_grant(const LeastHold& asked) {
  auto then = [this, next = asked](client::OperationId id, Result<Completion> granted) mutable {
    Held held(mutex_);
    if (next.id == 0) keeping_[id] = next.id = id;
    if (!is_done(granted)) keeping_.erase(next.id);
    held.unlock();
    if (granted.ok()) granted->id = next.id;
    if (!is_done(granted)) return next.done(next.id, std::move(granted));
    next.keep.name = client::granted_name(next.acquire, *granted);
    next.keep.token = granted->reply.token;
    start_keep(next, *granted);
  };
  // A later attempt begins in the client's thread, which is not the one that may take the lock
  // again.
  return start_acquire(asked.acquire, asked.reentrant && asked.id == 0, std::move(then));
}

void Client::start_keep(const LeastHold& asked, const Completion& granted) {
  start(asked.keep,
        [this, next = asked, granted](client::OperationId, Result<Completion> kept) mutable {
          Held held(mutex_);
          const bool goes_on = next.goes_on(*this) && keeping_.contains(next.id);
          if (goes_on && is_worth_repeating(granted, kept)) {
            held.unlock();
            return start_keep(next, granted);
          }
          const bool asks_anew = goes_on && was_lost(granted, kept);
          if (!asks_anew) keeping_.erase(next.id);
          Result<Completion> answer = if_kept(held, next.keep.name, granted, std::move(kept));
          held.unlock();
          if (!asks_anew) return next.done(next.id, std::move(answer));
          const client::OperationId attempt = start_grant(next);
          held.lock();
          const auto wanted = keeping_.find(next.id);
          const bool is_cancelled = wanted == keeping_.end();
          if (!is_cancelled) wanted->second = attempt;
          held.unlock();
          if (is_cancelled) cancel(attempt);
        });
}

void Client::decline(Lock& lock) {
  if (lock.valid() && lock.kept_secret_ != 0) {
    client::Operation end = named(wire::Op::kEndKept, lock.key());
    end.token = lock.token_;
    end.secret = lock.kept_secret_;
    start(end, nullptr);
  }
  unlock_nowait(lock);
}

}  // namespace driftlock
