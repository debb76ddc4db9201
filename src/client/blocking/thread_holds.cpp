#include "src/client/blocking/thread_holds.hpp"

#include <algorithm>
#include <atomic>

namespace driftlock::client {

ThreadNumber this_thread_number() {
  static std::atomic<std::uint64_t> last = 0;
  thread_local const ThreadNumber kNumber{++last};
  return kNumber;
}

std::optional<Completion> ThreadHolds::take_again(ThreadNumber thread, const LocalClock& clock,
                                                  const Operation& operation) {
  if (operation.mode == wire::Mode::kSemaphore || tokens_.empty() || operation.is_for_item())
    return std::nullopt;
  const auto token = tokens_.find({thread, operation.name});
  if (token == tokens_.end()) return std::nullopt;
  Hold& hold = holds_.at(token->second);
  const Standing standing = hold.lock->standing(clock.local_ns());
  if (hold.lock->was_told()) return std::nullopt;  // it is released soon, and then granted anew
  if (standing == Standing::kLost) {
    forget(token->second);
    return std::nullopt;
  }
  Completion completion;
  completion.op = completion.reply.op = wire::Op::kAcquire;
  completion.reply.mode = operation.mode;
  if (standing == Standing::kSuspended) {
    completion.reply.status = wire::Status::kNotHeld;
    return completion;
  }
  if (hold.mode == wire::Mode::kShared && operation.mode == wire::Mode::kExclusive) {
    completion.reply.status = wire::Status::kModeConflict;  // an upgrade is another operation
    return completion;
  }
  ++hold.depth;
  completion.reply.token = token->second;
  completion.reply.ticket = hold.ticket;
  completion.reply.lease_end_ns = hold.lease_end_ns;
  completion.lock = hold.lock;
  return completion;
}

void ThreadHolds::add(ThreadNumber thread, const Operation& operation, const Completion& granted) {
  if (operation.mode == wire::Mode::kSemaphore || granted.lock == nullptr ||
      operation.is_for_item())
    return;
  if (holds_.size() >= swept_at_) forget_lost();
  const Key key = {thread, operation.name};
  const std::uint64_t token = granted.reply.token;
  holds_[token] = {key,         operation.mode, 1, granted.reply.ticket, granted.reply.lease_end_ns,
                   granted.lock};
  tokens_[key] = token;
}

bool ThreadHolds::release(std::uint64_t token) {
  const auto found = holds_.find(token);
  if (found == holds_.end()) return true;
  if (--found->second.depth > 0) return false;
  forget(token);
  return true;
}

void ThreadHolds::forget(std::uint64_t token) {
  const auto found = holds_.find(token);
  const auto current = tokens_.find(found->second.key);
  if (current != tokens_.end() && current->second == token) tokens_.erase(current);
  holds_.erase(found);
}

void ThreadHolds::forget_lost() {
  for (auto it = holds_.begin(); it != holds_.end();) {
    const std::uint64_t token = it->first;
    const bool lost = it->second.lock->lost();
    ++it;
    if (lost) forget(token);
  }
  swept_at_ = std::max<std::size_t>(64, 2 * holds_.size());
}

}  // namespace driftlock::client
