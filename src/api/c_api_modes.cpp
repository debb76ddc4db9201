// The C interface: groups and conversions of reader-writer locks.
#include <algorithm>
#include <span>

#include "src/api/c_handles.hpp"
#include "src/base/printable.hpp"

namespace driftlock::c_api {
namespace {

bool add_member(const driftlock_group_member& member, std::uint16_t namespace_id,
                client::Operation& operation) {
  if (!has_name(member.key, member.key_length) || !fits(member.mode, operation.wait_ns))
    return false;
  const client::LockName name(namespace_id, {member.key, member.key_length});
  for (const client::GroupMember& other : operation.group) {
    if (other.name != name) continue;
    fail(DRIFTLOCK_INVALID, "the group names " + printable(name.key()) + " twice");
    return false;
  }
  operation.group.push_back({name, static_cast<wire::Mode>(member.mode)});
  return true;
}

int acquire_group(driftlock_client& owner, std::span<const driftlock_group_member> members,
                  std::int64_t wait_ns, driftlock_lock** locks) {
  client::Operation operation;
  operation.op = wire::Op::kAcquireGroup;
  operation.own_hold = true;
  operation.wait_ns = wait_ns;
  operation.patience_ns = owner.timeout_ns;
  for (const driftlock_group_member& member : members) {
    if (!add_member(member, owner.client->namespace_id(), operation)) return DRIFTLOCK_INVALID;
  }
  Result<client::Completion> answer = owner.client->call(operation);
  if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
  if (answer->reply.status != wire::Status::kOk) return outcome_in(answer->reply);
  for (std::size_t i = 0; i < members.size(); ++i) {
    operation.name = operation.group[i].name;
    answer->reply.token = answer->group[i].token;
    answer->lock = answer->group[i].lock;
    locks[i] = new driftlock_lock{&owner, owner.client->adopt(operation, *answer)};
  }
  return DRIFTLOCK_OK;
}

int convert(driftlock_client& owner, Lock& lock, wire::Mode mode, std::int64_t wait_ns) {
  if (!lock.still_held()) return DRIFTLOCK_NOT_HELD;
  client::Operation operation;
  operation.op = wire::Op::kConvert;
  operation.name_lock(owner.client->namespace_id(), lock.key());
  operation.mode = mode;
  operation.token = lock.token();
  operation.wait_ns = wait_ns;
  operation.patience_ns = owner.timeout_ns;
  Result<client::Completion> answer = owner.client->call(operation);
  if (!answer.ok()) {
    lock = Lock();  // give the lock up: its mode is unknown
    return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
  }
  if (answer->reply.status != wire::Status::kOk) return outcome_in(answer->reply);
  if (answer->lock == nullptr) return DRIFTLOCK_NOT_HELD;
  lock.leave_held();
  lock = owner.client->adopt(operation, *answer);
  return DRIFTLOCK_OK;
}

}  // namespace

extern "C" int driftlock_acquire_group(driftlock_client* owner,
                                       const driftlock_group_member* members, size_t count,
                                       int64_t wait_ns, driftlock_lock** locks) {
  if (count == 0 || count > wire::kGroupKeysMax) {
    return fail(DRIFTLOCK_INVALID, "a group has 1 to 16 locks, not " + std::to_string(count));
  }
  if (members == nullptr || locks == nullptr)
    return fail(DRIFTLOCK_INVALID, "members or locks is null");
  std::fill_n(locks, count, nullptr);
  if (!is_connected(owner) || !may_block(*owner)) return DRIFTLOCK_INVALID;
  return acquire_group(*owner, {members, count}, wait_ns, locks);
}

extern "C" int driftlock_convert(driftlock_lock* lock, int mode, int64_t wait_ns) {
  if (lock == nullptr) return DRIFTLOCK_NOT_HELD;
  if (!fits(mode, wait_ns) || !may_block(*lock->owner)) return DRIFTLOCK_INVALID;
  if (lock->reentrant)
    return fail(DRIFTLOCK_INVALID, "to convert a lock, take it with exclude_own");
  return convert(*lock->owner, lock->lock, static_cast<wire::Mode>(mode), wait_ns);
}

}  // namespace driftlock::c_api
