#include "src/client/outbox.hpp"

#include "src/client/held_locks.hpp"

namespace driftlock::client {
namespace {

Operation plain(wire::Op op) {
  Operation operation;
  operation.op = op;
  return operation;
}

}  // namespace

PendingOperation& Outbox::add_own(wire::Op op, const LocalTime& now, Nanoseconds delay_ns) {
  Submission own = own_submission(now, true);
  if (delay_ns > 0) own.not_before_ns = saturating_add(now.local_ns, delay_ns);
  return add(own, plain(op));
}

PendingOperation& Outbox::add_own_last(wire::Op op, const LocalTime& now) {
  return add(own_submission(now, false), plain(op));
}

void Outbox::release(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                     const LocalTime& now) {
  // Before whoever takes the lock again: the node would count that with what it has to be rid of.
  Operation& release = add_own(wire::Op::kRelease, now, delay_ns).operation;
  release.name = name;
  release.token = token;
}

wire::KeepRequest& Outbox::say(wire::Op op, const wire::AcquireRequest& named, std::uint64_t token,
                               const LocalTime& now, Nanoseconds delay_ns) {
  wire::KeepRequest record;  // the others have the same fields
  record.op = op;
  record.name_lock_of(named);
  record.token = token;
  std::optional<wire::Request>& ready = add_own(op, now, delay_ns).ready;
  ready = wire::as<wire::Request>(record);
  return wire::as<wire::KeepRequest>(*ready);
}

void Outbox::close(Nanoseconds patience_ns, const LocalTime& now) {
  Operation close = plain(wire::Op::kClose);
  close.patience_ns = patience_ns;
  add(own_submission(now, true), close);
}

std::optional<Outbox::Queue> Outbox::queue_of(const Operation& operation) {
  if (operation.op != wire::Op::kAcquire || operation.wait_ns == 0) return std::nullopt;
  return Queue{operation.name.text(), operation.name.namespace_id, operation.own_hold};
}

PendingOperation& Outbox::add(const Submission& submission, const Operation& operation) {
  const bool last = !submission.is_urgent;
  const Rank rank = submission.rank();
  const auto pending =
      pending_.emplace(last ? pending_.end() : pending_.begin(), submission, operation);
  plan(pending, kLongAgo);
  if (const std::optional<Queue> queue = queue_of(pending->operation)) {
    const auto queued = queues_.emplace(std::pair(*queue, rank), pending).first;
    if (queued != queues_.begin() && std::prev(queued)->first.first == *queue) return *pending;
  }
  Line& line = line_of(operation);
  line.emplace_hint(last ? line.end() : line.begin(), rank, pending);
  return *pending;
}

void Outbox::plan(List::iterator pending, Nanoseconds after_ns) {
  const Operation& operation = pending->operation;
  const bool asked = pending->asker == Asker::kProgram;
  pending->due_ns = kNever;
  const auto consider = [&](Nanoseconds at_ns) {
    if (at_ns > after_ns) pending->due_ns = std::min(pending->due_ns, at_ns);
  };
  consider(pending->not_before_ns);
  if (asked && operation.wait_ns != 0)
    consider(saturating_add(pending->submitted_ns, operation.wait_ns));
  if (asked || operation.op == wire::Op::kClose) consider(pending->give_up_ns());
  if (pending->due_ns == kNever) return;
  by_due_.emplace_hint(by_due_.end(), std::pair(pending->due_ns, pending->rank()), pending);
}

Outbox::List::const_iterator Outbox::erase(List::const_iterator pending) {
  by_due_.erase({pending->due_ns, pending->rank()});
  Line& line = line_of(pending->operation);
  const bool stood_in_line = line.erase(pending->rank()) != 0;
  if (const std::optional<Queue> queue = queue_of(pending->operation)) {
    const auto next = queues_.erase(queues_.find({*queue, pending->rank()}));
    if (stood_in_line && next != queues_.end() && next->first.first == *queue) {
      line.emplace(next->second->rank(), next->second);
    }
  }
  return pending_.erase(pending);
}

void Outbox::clear() {
  by_due_.clear();
  queues_.clear();
  for (Line& line : lines_) line.clear();
  pending_.clear();
}

bool Outbox::has_earlier_change(const Submission& asked, const Operation& operation) const {
  for (const Need need : {Need::kAnySlot, Need::kOwnRule}) {
    for (const auto& [rank, earlier] : lines_[static_cast<std::size_t>(need)]) {
      if (rank >= asked.rank()) break;
      const Operation& first = earlier->operation;
      if (goes_first(first.op, operation.op) && first.name == operation.name) return true;
    }
  }
  return false;
}

bool Outbox::asks_for(const wire::AcquireRequest& named) const {
  const auto asks = [&](const Line::value_type& each) {
    return client::asks_for(each.second->operation, named);
  };
  return std::ranges::any_of(lines_[static_cast<std::size_t>(Need::kSlotToTry)], asks) ||
         std::ranges::any_of(lines_[static_cast<std::size_t>(Need::kSlotToWait)], asks);
}

}  // namespace driftlock::client
