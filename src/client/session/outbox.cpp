#include "src/client/session/outbox.hpp"

#include "src/client/session/held_locks.hpp"

namespace driftlock::client {
namespace {

Operation plain(wire::Op op) {
  Operation operation;
  operation.op = op;
  return operation;
}

}  // namespace

PendingOperation& Outbox::add_own(wire::Op op, const LocalTime& now, Nanoseconds delay_ns) {
  return add(own_submission(now, true, delay_ns), plain(op));
}

PendingOperation& Outbox::add_own_last(wire::Op op, const LocalTime& now) {
  return add(own_submission(now, false), plain(op));
}

void Outbox::release(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                     const LocalTime& now) {
  Operation release = plain(wire::Op::kRelease);
  release.name = name;
  release.token = token;
  // Queue it before any new acquire of the lock, which the node would count as re-entering the
  // unwanted hold.
  add(own_submission(now, true, delay_ns), release);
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

Submission Outbox::own_submission(const LocalTime& now, bool is_urgent, Nanoseconds delay_ns) {
  return {.id = new_id(),
          .asker = Asker::kLibrary,
          .submitted_ns = now.local_ns,
          .not_before_ns = delay_ns > 0 ? saturating_add(now.local_ns, delay_ns) : kLongAgo,
          .is_urgent = is_urgent};
}

std::optional<Outbox::Group> Outbox::group_of(const Operation& operation) {
  if (operation.op == wire::Op::kRelease || operation.op == wire::Op::kConvert) {
    return group_of(operation.name, Kind::kChange);
  }
  if (operation.op != wire::Op::kAcquire || operation.wait_ns == 0) return std::nullopt;
  return group_of(operation.name, operation.own_hold ? Kind::kWaitForOwnHold : Kind::kWait);
}

PendingOperation& Outbox::add(const Submission& submission, const Operation& operation) {
  const bool last = !submission.is_urgent;
  const Rank rank = submission.rank();
  const auto pending =
      pending_.emplace(last ? pending_.end() : pending_.begin(), submission, operation);
  by_id_.set(pending->id, pending);
  plan(pending, kLongAgo);
  if (const std::optional<Group> group = group_of(pending->operation)) {
    const auto member = groups_.emplace(std::pair(*group, rank), pending).first;
    const bool follows = member != groups_.begin() && std::prev(member)->first.first == *group;
    if (follows && operation.op == wire::Op::kAcquire) return *pending;
  }
  Line& line = line_of(operation);
  line.emplace_hint(last ? line.end() : line.begin(), rank, pending);
  return *pending;
}

void Outbox::park(const Submission& submission, const Operation& operation,
                  std::uint32_t evictions) {
  const auto pending = pending_.emplace(pending_.end(), submission, operation);
  pending->evictions = evictions;
  by_id_.set(pending->id, pending);
  by_place_.set(pending->place, pending);
  plan(pending, kLongAgo);
}

void Outbox::call(std::uint64_t place) {
  const List::iterator* pending = by_place_.find(place);
  if (pending != nullptr) line_of((*pending)->operation).emplace((*pending)->rank(), *pending);
}

void Outbox::note_evictions(std::uint32_t evictions) {
  if (by_place_.empty()) return;
  for (const PendingOperation& each : pending_) {
    if (each.has_place_in_queue() && each.evictions != evictions) call(each.place);
  }
}

void Outbox::leave(std::uint64_t place) {
  add_own_last(wire::Op::kPlace, {}).operation.token = place;
}

void Outbox::end_wait(Submission wait, wire::Status status, Nanoseconds patience_ns,
                      Nanoseconds now_ns) {
  if (const auto parked = find(wait.id); parked != pending_.end()) remove(parked);
  Operation leaving = plain(wire::Op::kPlace);
  leaving.token = std::exchange(wait.place, 0);
  leaving.patience_ns = saturating_add(now_ns - wait.submitted_ns, patience_ns);
  wait.ends_as = status;
  add(wait, leaving);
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
  if (pending->has_place_in_queue()) leave(pending->place);
  if (pending->operation.op == wire::Op::kPlace) leave(pending->operation.token);
  return remove(pending);
}

Outbox::List::const_iterator Outbox::remove(List::const_iterator pending) {
  by_id_.erase(pending->id);
  by_due_.erase({pending->due_ns, pending->rank()});
  Line& line = line_of(pending->operation);
  const bool stood_in_line = line.erase(pending->rank()) != 0;
  if (pending->place != 0) {
    by_place_.erase(pending->place);
  } else if (const std::optional<Group> group = group_of(pending->operation)) {
    const auto next = groups_.erase(groups_.find({*group, pending->rank()}));
    const bool led_waits = stood_in_line && pending->operation.op == wire::Op::kAcquire;
    if (led_waits && next != groups_.end() && next->first.first == *group) {
      line.emplace(next->second->rank(), next->second);
    }
  }
  return pending_.erase(pending);
}

bool Outbox::erase(OperationId id) {
  const auto pending = find(id);
  if (pending == pending_.end()) return false;
  erase(pending);
  return true;
}

void Outbox::clear() {
  by_due_.clear();
  by_id_ = by_place_ = {};
  groups_.clear();
  for (Line& line : lines_) line.clear();
  pending_.clear();
}

bool Outbox::has_earlier_change(const Submission& asked, const Operation& operation) const {
  const Group changes = group_of(operation.name, Kind::kChange);
  for (auto it = first_of(changes); it != groups_.end(); ++it) {
    if (it->first >= std::pair(changes, asked.rank())) break;
    if (goes_first(it->second->operation.op, operation.op)) return true;
  }
  return false;
}

bool Outbox::asks_for(const wire::AcquireRequest& named) const {
  const auto asks = [&](const Line::value_type& each) {
    return client::asks_for(each.second->operation, named);
  };
  return std::ranges::any_of(lines_[static_cast<std::size_t>(Need::kSlotToTry)], asks) ||
         std::ranges::any_of(lines_[static_cast<std::size_t>(Need::kSlotToWait)], asks) ||
         std::ranges::any_of(lines_[static_cast<std::size_t>(Need::kSlotForGroup)], asks);
}

}  // namespace driftlock::client
