// Client: an acquire with a least hold. The program gets the lock only after that hold is stored.
#include <utility>

#include "src/client/blocking/client.hpp"

namespace driftlock {
namespace {

bool is_done(const Result<client::Completion>& answer) {
  return answer.ok() && answer->reply.status == wire::Status::kOk;
}

client::Operation keep_of(const client::Operation& acquire, Nanoseconds for_ns,
                          std::uint64_t token) {
  client::Operation keep;
  keep.op = wire::Op::kKeepFor;
  keep.name = acquire.name;
  keep.token = token;
  keep.page_from = static_cast<std::uint64_t>(for_ns);
  keep.patience_ns = acquire.patience_ns;
  return keep;
}

}  // namespace

// Returns the grant. If its lock was not kept, releases it and returns the reason.
Result<client::Completion> Client::if_kept(Held& held, const client::LockName& name,
                                           Completion granted, Result<Completion> kept) {
  if (is_done(kept)) return granted;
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
  Result<Completion> granted = acquire(held, operation, reentrant, stop);
  if (!is_done(granted)) return granted;
  Result<Completion> kept = call(held, keep_of(operation, for_ns, granted->reply.token), {});
  return if_kept(held, operation.name, std::move(granted).value(), std::move(kept));
}

client::OperationId Client::start_acquire_and_keep(client::Operation operation, bool reentrant,
                                                   Callback done) {
  const Nanoseconds for_ns = std::exchange(operation.hold_min_ns, 0);
  const auto keep = [this, operation, for_ns, done = std::move(done)](client::OperationId id,
                                                                      Result<Completion> granted) {
    if (!is_done(granted)) return done(id, std::move(granted));
    const auto finish = [this, name = operation.name, done, id, granted](client::OperationId,
                                                                         Result<Completion> kept) {
      Held held(mutex_);
      Result<Completion> answer = if_kept(held, name, granted.value(), std::move(kept));
      held.unlock();
      done(id, std::move(answer));
    };
    start(keep_of(operation, for_ns, granted->reply.token), finish);
  };
  return start_acquire(operation, reentrant, keep);
}

}  // namespace driftlock
