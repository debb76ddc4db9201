// Client: an acquire with a least hold. The program gets the lock only after that hold is stored.
#include <utility>

#include "src/client/blocking/client.hpp"
#include "src/client/blocking/kept.hpp"

namespace driftlock {
namespace {

bool is_done(const Result<client::Completion>& answer) {
  return answer.ok() && answer->reply.status == wire::Status::kOk;
}

client::Operation keep_of(const client::Operation& acquire, Nanoseconds for_ns, std::uint64_t token,
                          Nanoseconds patience_ns) {
  client::Operation keep;
  keep.op = wire::Op::kKeepFor;
  keep.name = acquire.name;
  keep.token = token;
  keep.keep_ns = for_ns;
  keep.patience_ns = patience_ns;
  keep.stands_by = acquire.wait_ns != 0 && acquire.wait_ns != kNever;
  return keep;
}

// A limited wait covers the storing too. Without a limit, a broken store is reported.
Nanoseconds storing_ends_at(const client::Operation& acquire, Nanoseconds now_ns) {
  return acquire.wait_ns == kNever ? now_ns : saturating_add(now_ns, acquire.wait_ns);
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
  const Nanoseconds for_ns = std::exchange(operation.hold_min_ns, 0);
  const Nanoseconds until_ns = storing_ends_at(operation, local_ns());
  Result<Completion> granted = acquire(held, operation, reentrant, stop);
  if (!is_done(granted)) return granted;
  const client::Operation keep = keep_of(operation, for_ns, granted->reply.token, patience_ns());
  Result<Completion> kept = call(held, keep, {});
  while (!stopping_ && !work_.is_closing() && is_worth_repeating(granted.value(), kept) &&
         local_ns() < until_ns && !stop.stop_requested())
    kept = call(held, keep, {});
  return if_kept(held, operation.name, std::move(granted).value(), std::move(kept));
}

client::OperationId Client::start_acquire_and_keep(client::Operation operation, bool reentrant,
                                                   Callback done) {
  const Nanoseconds for_ns = std::exchange(operation.hold_min_ns, 0);
  const Nanoseconds until_ns = storing_ends_at(operation, local_ns());
  const auto keep = [this, operation, for_ns, until_ns, done = std::move(done)](
                        client::OperationId id, Result<Completion> granted) {
    if (!is_done(granted)) return done(id, std::move(granted));
    {
      const Held held(mutex_);
      keeping_.insert(id);
    }
    start_keep(keep_of(operation, for_ns, granted->reply.token, patience_ns()), until_ns,
               granted.value(), done);
  };
  return start_acquire(operation, reentrant, keep);
}

void Client::start_keep(const client::Operation& keep, Nanoseconds wait_until_ns,
                        const Completion& granted, const Callback& done) {
  start(keep, [=, this](client::OperationId, Result<Completion> kept) {
    Held held(mutex_);
    if (!stopping_ && !work_.is_closing() && is_worth_repeating(granted, kept) &&
        local_ns() < wait_until_ns && keeping_.contains(granted.id)) {
      held.unlock();
      return start_keep(keep, wait_until_ns, granted, done);
    }
    keeping_.erase(granted.id);
    Result<Completion> answer = if_kept(held, keep.name, granted, std::move(kept));
    held.unlock();
    done(granted.id, std::move(answer));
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
