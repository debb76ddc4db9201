// The C interface for runtimes whose threads must not block, or must be interruptible: stops, a
// release with a callback, work that they call, and a close while other threads still call.
#include "src/api/c_handles.hpp"

namespace driftlock::c_api {

extern "C" {

int driftlock_close(driftlock_client* owner) {
  if (!is_connected(owner) || !may_block(*owner)) return DRIFTLOCK_INVALID;
  owner->client->close();
  return DRIFTLOCK_OK;
}

int driftlock_work_begin(driftlock_lock* lock, int64_t grace_ns, int steps_down) {
  return lock != nullptr &&
                 lock->lock.begin_work({std::max<Nanoseconds>(grace_ns, 0), steps_down != 0})
             ? 1
             : 0;
}

void driftlock_work_abandon(driftlock_client* owner) {
  if (owner != nullptr) owner->client->abandon_work();
}

void driftlock_decline(driftlock_lock* lock) {
  if (lock != nullptr) lock->owner->client->decline(lock->lock);
  delete lock;
}

int driftlock_loop_enter(driftlock_client* owner) {
  if (!is_connected(owner)) return -1;
  owner->client->enter_loop();
  return owner->client->descriptor();
}

int driftlock_loop_receive(driftlock_client* owner) {
  return owner != nullptr && owner->client->receive_in_loop() ? 1 : 0;
}

void driftlock_loop_send(driftlock_client* owner) {
  if (owner != nullptr) owner->client->send_in_loop();
}

driftlock_stop* driftlock_stop_new(void) {
  return new driftlock_stop;
}

void driftlock_stop_use(const driftlock_stop* stop) {
  stop_in_use = stop;
}

void driftlock_stop_request(driftlock_stop* stop) {
  if (stop != nullptr) stop->source.request_stop();
}

void driftlock_stop_free(driftlock_stop* stop) {
  if (stop_in_use == stop) stop_in_use = nullptr;
  delete stop;
}

void driftlock_release_then(driftlock_lock* lock, void (*done)(void* user, int outcome),
                            void* user) {
  if (done == nullptr) return driftlock_release_start(lock);
  if (lock == nullptr) return done(user, DRIFTLOCK_NOT_HELD);
  if (lock->reentrant)
    return done(user, fail(DRIFTLOCK_INVALID, "for a release with a callback, set exclude_own"));
  driftlock_client* const owner = lock->owner;
  if (!is_ours(*owner->client)) return done(user, DRIFTLOCK_INVALID);
  if (!lock->lock.is_granted()) {
    delete lock;
    return done(user, DRIFTLOCK_NOT_HELD);
  }
  client::Operation operation;
  operation.op = wire::Op::kRelease;
  operation.name_lock(owner->client->namespace_id(), lock->lock.key());
  operation.token = lock->lock.token();
  operation.patience_ns = owner->timeout_ns;
  lock->lock.leave_held();
  delete lock;
  owner->client->start(
      operation, [=](client::OperationId, const Result<client::Completion>& answer) {
        const InCallback marked(owner);
        done(user, answer.ok() ? static_cast<int>(answer->reply.status)
                               : fail(DRIFTLOCK_NO_ANSWER, answer.error().message));
      });
}

}  // extern "C"

}  // namespace driftlock::c_api
