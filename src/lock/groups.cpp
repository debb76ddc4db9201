#include "src/lock/groups.hpp"

#include <algorithm>

namespace driftlock {

using wire::Status;

bool Groups::parse(const wire::AcquireGroupRequest& request, std::span<const std::uint8_t> names,
                   GroupLocks& members) const {
  if (request.lock_count < 1 || request.lock_count > wire::kGroupKeysMax) return false;
  for (std::size_t i = 0; i < request.lock_count; ++i) {
    if (names.size() < wire::kGroupKeyHeadBytes) return false;
    const auto namespace_id = wire::load<std::uint16_t>(names.data());
    const auto mode = static_cast<wire::Mode>(names[2]);
    const std::size_t length = names[3];
    names = names.subspan(wire::kGroupKeyHeadBytes);
    if (length < 1 || length > wire::kKeyBytesMax || length > names.size()) return false;
    if (mode != wire::Mode::kExclusive && mode != wire::Mode::kShared) return false;
    GroupLock& member = members[i];
    member.name = {namespace_id, names.first(length)};
    member.key_hash = ledger_.locks.hash(member.name);
    member.permits = mode == wire::Mode::kExclusive ? kRwPermits : std::uint16_t{1};
    names = names.subspan(length);
    for (std::size_t j = 0; j < i; ++j) {
      const LockKey& other = members[j].name;
      if (other.namespace_id == namespace_id && std::ranges::equal(other.key, member.name.key)) {
        return false;
      }
    }
  }
  return true;
}

// Checks the whole group before anything is changed.
Status Groups::check(std::uint32_t session, std::span<const GroupLock> members, bool may_wait,
                     bool own_hold, const ClockReading& now) {
  const Status granting = may_grant_all(members, now);
  if (granting == Status::kClockLost || (granting != Status::kOk && !may_wait)) return granting;
  const std::uint64_t client_id = ledger_.sessions.at(session).client_id;
  if (!ledger_.clients.may_claim(session, client_id, members.size())) return Status::kQuota;
  for (const GroupLock& member : members) {
    const Status status = check(session, member, may_wait, own_hold, now);
    if (status != Status::kOk) return status;
  }
  return Status::kOk;
}

Status Groups::may_grant_all(std::span<const GroupLock> members, const ClockReading& now) const {
  Status granting = authority_.ownership.may_grant(now);
  for (const GroupLock& member : members) {
    if (granting != Status::kOk) break;
    granting = authority_.ownership.may_grant(now, member.name);
  }
  return granting;
}

Status Groups::check(std::uint32_t session, const GroupLock& member, bool may_wait, bool own_hold,
                     const ClockReading& now) {
  const std::uint64_t client_id = ledger_.sessions.at(session).client_id;
  if (!ledger_.clients.may_ask(session, client_id, now.tai.middle()) ||
      !ledger_.namespaces.admit_acquire(member.name.namespace_id, now.tai.middle()) ||
      !ledger_.namespaces.admit_session(member.name.namespace_id, session)) {
    return Status::kQuota;
  }
  const std::uint32_t lock = ledger_.locks.find(member.key_hash, member.name);
  if (lock == kNil) return Status::kOk;
  const LockRecord& state = ledger_.locks.lock(lock);
  if (state.permits_max != kRwPermits) return Status::kModeConflict;
  // A separate hold waits for the session's own holds too.
  const std::uint32_t own = own_hold ? kNil : ledger_.holder_of(lock, session);
  if (own != kNil && !ledger_.locks.claim(own).granted_early()) return Status::kModeConflict;
  const bool free =
      !ledger_.locks.has_waiters(lock) && state.permits_used + member.permits <= state.permits_max;
  if (free || may_wait) return Status::kOk;
  // Both let the next try find the lock free.
  early_.want_back(lock, now);
  ledger_.want_suspended(lock, member.permits);
  return Status::kBusy;
}

void Groups::acquire(std::uint32_t session, const wire::AcquireGroupRequest& request,
                     std::span<const GroupLock> members, RequestSlot& slot,
                     const ClockReading& now) {
  slot.status =
      check(session, members, request.wait_ns != 0, (request.flags & wire::kOwnHold) != 0, now);
  if (slot.status != Status::kOk) return;
  const std::uint32_t index = ledger_.groups.allocate(session, request.slot);
  if (index == kNil) {
    slot.status = Status::kFull;
    return;
  }
  LockGroup& group = ledger_.groups.at(index);
  slot.group = index;
  slot.state = SlotState::kWaiting;
  for (const GroupLock& member : members) {
    if (join(group, member, request, now)) continue;
    const Status why_not = slot.status;
    return end(index, why_not, false);
  }
  if (group.pending == 0) complete(group);
}

void Groups::complete(const LockGroup& group, std::uint32_t waited_us) {
  for (const std::uint32_t claim : group.members()) {
    ledger_.locks.claim(claim).depth = 1;
    ledger_.begin_use(claim, HoldStep::kGranted, waited_us);
  }
  RequestSlot& slot = ledger_.sessions.slot(group.session, group.slot);
  slot.state = SlotState::kAnswered;
  slot.status = Status::kOk;
}

// False, with the slot's status set, if a table is full.
bool Groups::join(LockGroup& group, const GroupLock& member,
                  const wire::AcquireGroupRequest& request, const ClockReading& now) {
  RequestSlot& slot = ledger_.sessions.slot(group.session, group.slot);
  const std::uint32_t lock =
      ledger_.find_or_create(member.key_hash, member.name, kRwPermits, slot.status);
  if (lock == kNil) return false;
  const LockRecord& state = ledger_.locks.lock(lock);
  const bool waited = (request.flags & wire::kWaitedBefore) != 0;
  const std::uint32_t predicted = waited ? 0 : predicted_us(request.predicted_release_ns);
  const bool free =
      !ledger_.locks.has_waiters(lock) && state.permits_used + member.permits <= state.permits_max;
  // Check this even if the group has to wait: the roster must list the lock.
  const bool covered = authority_.leases.covers(group.session, member.key_hash, member.name);
  const bool granted =
      free && covered && authority_.ownership.may_grant(now, member.name) == Status::kOk;
  const std::uint32_t claim =
      granted ? holds_.grant(lock, group.session, member.permits, predicted, now)
              : waits_.add(
                    lock, group.session,
                    {.permits = member.permits,
                     .kind = WaitKind::kGroup,
                     .request_slot = group.slot,
                     .wait_ns = request.wait_ns == 0 ? kCoverNs : duration_of(request.wait_ns),
                     .predicted_release_us = predicted,
                     .since_ns = waited ? Nanoseconds{wire::as<wire::RepeatedWaitRequest>(request)
                                                          .waiting_since_ns}
                                        : kNever},
                    now);
  if (claim == kNil) {
    slot.status = Status::kFull;
    ledger_.forget_if_idle(lock);
    return false;
  }
  if (granted) {
    ledger_.locks.claim(claim).depth = 0;
    const GrantAnswer answer = holds_.answer_for(claim, member.key_hash);
    group.grants[group.count] = {answer.token, answer.ticket};
  } else {
    ++group.pending;
    if (free) ledger_.vacancies.put_off(lock);
  }
  group.claims[group.count++] = claim;
  return true;
}

void Groups::member_granted(std::uint32_t index, std::uint32_t wait, std::uint32_t holder,
                            std::uint32_t waited_us) {
  LockGroup& group = ledger_.groups.at(index);
  const auto members = std::span(group.claims).first(group.count);
  const auto at = std::find(members.begin(), members.end(), wait);
  DRIFTLOCK_ASSERT(at != members.end());
  *at = holder;
  ledger_.locks.claim(holder).depth = 0;
  const GrantAnswer answer =
      holds_.answer_for(holder, ledger_.locks.hash_of(ledger_.locks.lock_of(holder)));
  group.grants[static_cast<std::size_t>(at - members.begin())] = {answer.token, answer.ticket};
  if (--group.pending != 0) return;
  // An earlier member's slot may have moved meanwhile, or may be moving.
  for (const std::uint32_t claim : members) {
    const DutyState state = authority_.ownership.duty_of_lock(ledger_.locks.lock_of(claim)).state;
    if (state == DutyState::kServed) continue;
    return end(index, state == DutyState::kMoving ? Status::kMoving : Status::kWrongOwner, true);
  }
  complete(group, waited_us);
  out_.pushes.answer(group.session, group.slot,
                     ledger_.sessions.slot(group.session, group.slot).sequence);
}

void Groups::end(std::uint32_t index, Status status, bool push) {
  const LockGroup group = ledger_.groups.at(index);
  ledger_.groups.release(index);
  RequestSlot& slot = ledger_.sessions.slot(group.session, group.slot);
  slot.state = SlotState::kAnswered;
  slot.status = status;
  slot.group = kNil;
  for (const std::uint32_t claim : group.members()) {
    ledger_.vacancies.add(ledger_.locks.lock_of(claim));
    if (ledger_.locks.claim(claim).holds()) {
      ledger_.remove_holder(claim);
    } else {
      waits_.note_failure(claim, status);
      waits_.remove(claim);
    }
  }
  if (push) out_.pushes.answer(group.session, group.slot, slot.sequence);
}

std::uint32_t Groups::group_of(std::uint32_t holder) const {
  const std::uint32_t session = ledger_.locks.claim(holder).session;
  for (std::uint8_t at = 0; at < ledger_.sessions.at(session).slot_count; ++at) {
    const RequestSlot& slot = ledger_.sessions.slot(session, at);
    if (slot.op != wire::Op::kAcquireGroup || slot.state != SlotState::kWaiting) continue;
    const auto members = ledger_.groups.at(slot.group).members();
    if (std::find(members.begin(), members.end(), holder) != members.end()) return slot.group;
  }
  DRIFTLOCK_ASSERT(false && "a holder of depth 0 is a group's");
  return kNil;
}

std::size_t Groups::write_grants(const RequestSlot& slot, std::span<wire::More> more) const {
  if (slot.group == kNil) return 0;
  const LockGroup& group = ledger_.groups.at(slot.group);
  for (std::size_t i = 0; i < group.count; ++i) {
    wire::store(more[i / wire::kGrantsPerRecord].body.data() +
                    (i % wire::kGrantsPerRecord) * sizeof(wire::Grant),
                slot.status == Status::kOk ? group.grants[i] : wire::Grant{group.moved[i], 0});
  }
  return wire::more_records(group.count);
}

}  // namespace driftlock
