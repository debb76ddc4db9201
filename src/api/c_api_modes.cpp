// The C interface: groups and conversions of reader-writer locks.
#include <algorithm>
#include <numeric>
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

// A group that no one node serves is taken lock by lock: docs/client-reference.md, "Groups".
class SplitGroup {
 public:
  SplitGroup(Client& client, std::span<const driftlock_group_member> members, Nanoseconds wait_ns,
             Nanoseconds began_ns)
      : client_(client),
        members_(members),
        order_(members.size()),
        is_try_(wait_ns == 0),
        deadline_ns_(saturating_add(began_ns, wait_ns)) {
    std::iota(order_.begin(), order_.end(), std::size_t{0});
    std::ranges::sort(order_, {}, [this](std::size_t index) { return name_of(index); });
  }

  // On DRIFTLOCK_OK, `locks` has all locks in the order of the members.
  int take(std::vector<Lock>& locks) {
    for (Nanoseconds patience_ns = kSecond;;
         patience_ns = saturating_add(patience_ns, patience_ns)) {
      locks = std::vector<Lock>(members_.size());
      const int outcome = take_in_order(patience_ns, locks);
      if (outcome == DRIFTLOCK_OK && std::ranges::all_of(locks, &Lock::still_held)) return outcome;
      // In both cases `locks` releases in the background.
      const bool was_cut_short = client_.local_ns() >= wait_ends_ns_ && left_ns() != 0;
      if (was_cut_short && outcome != DRIFTLOCK_TIMEOUT && !stop_of_thread().stop_requested())
        continue;
      if (outcome == DRIFTLOCK_NO_ANSWER) return outcome;
      for (Lock& lock : locks) static_cast<void>(client_.unlock(lock));
      if (outcome == DRIFTLOCK_OK) continue;
      if (is_try_ || (outcome != DRIFTLOCK_BUSY && outcome != DRIFTLOCK_TIMEOUT)) return outcome;
      if (left_ns() == 0) return DRIFTLOCK_TIMEOUT;
    }
  }

 private:
  [[nodiscard]] std::string_view name_of(std::size_t index) const {
    return {members_[index].key, members_[index].key_length};
  }
  [[nodiscard]] Nanoseconds left_ns() const {
    if (deadline_ns_ == kNever) return kNever;
    return std::max<Nanoseconds>(deadline_ns_ - client_.local_ns(), 0);
  }
  int take_in_order(Nanoseconds patience_ns, std::vector<Lock>& locks) {
    for (const std::size_t index : order_) {
      const Nanoseconds wait_ns =
          std::min(left_ns(), index == order_.front() ? kNever : patience_ns);
      wait_ends_ns_ = saturating_add(client_.local_ns(), wait_ns);
      Result<LockAnswer> answer =
          client_.lock(name_of(index), {.mode = static_cast<wire::Mode>(members_[index].mode),
                                        .wait_ns = wait_ns,
                                        .reentrant = false,
                                        .stop = stop_of_thread()});
      if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
      if (!answer->lock) {
        wire::Reply refusal;
        refusal.status = answer->status;
        return outcome_in(refusal);
      }
      locks[index] = std::move(*answer->lock);
    }
    return DRIFTLOCK_OK;
  }

  Client& client_;
  std::span<const driftlock_group_member> members_;
  std::vector<std::size_t> order_;
  bool is_try_;
  Nanoseconds deadline_ns_;
  Nanoseconds wait_ends_ns_ = kNever;  // for the latest lock; a move or a failover may take longer
};

int acquire_group(driftlock_client& owner, std::span<const driftlock_group_member> members,
                  std::int64_t wait_ns, driftlock_lock** locks) {
  client::Operation operation;
  operation.op = wire::Op::kAcquireGroup;
  operation.own_hold = true;
  operation.wait_ns = wait_ns;
  operation.patience_ns = client::patience_after(wait_ns, owner.timeout_ns);
  for (const driftlock_group_member& member : members) {
    if (!add_member(member, owner.client->namespace_id(), operation)) return DRIFTLOCK_INVALID;
  }
  const Nanoseconds began_ns = owner.client->local_ns();
  Result<client::Completion> answer = owner.client->call(operation, stop_of_thread());
  if (!answer.ok()) return fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
  if (answer->reply.status == wire::Status::kWrongOwner) {
    std::vector<Lock> taken;
    const int outcome = SplitGroup(*owner.client, members, wait_ns, began_ns).take(taken);
    for (std::size_t i = 0; outcome == DRIFTLOCK_OK && i < taken.size(); ++i)
      locks[i] = new driftlock_lock{&owner, std::move(taken[i])};
    return outcome;
  }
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
  const Result<wire::Reply> answer = owner.client->convert(lock, mode, wait_ns, stop_of_thread());
  return answer.ok() ? outcome_in(answer.value())
                     : fail(DRIFTLOCK_NO_ANSWER, answer.error().message);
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
