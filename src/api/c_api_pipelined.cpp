// The C interface: many independent locks batched into shared datagrams.
#include <algorithm>
#include <span>
#include <vector>

#include "src/api/c_handles.hpp"

namespace driftlock::c_api {
namespace {

int outcome_of(const client::Completion& answer) {
  if (answer.verdict == client::Verdict::kAnswered) return outcome_in(answer.reply);
  return fail(DRIFTLOCK_NO_ANSWER, answer.verdict == client::Verdict::kSessionLost
                                       ? "the session was lost before the node had answered"
                                       : "no answer; whether the node has acted is not known");
}

int first_refusal(int so_far, int outcome) {
  return so_far == DRIFTLOCK_OK ? outcome : so_far;
}

int try_each(driftlock_client& owner, std::span<const driftlock_group_member> members,
             int* outcomes, driftlock_lock** locks) {
  std::vector<client::Operation> operations;
  operations.reserve(members.size());
  for (const driftlock_group_member& member : members) {
    if (!has_name(member.key, member.key_length) || !fits(member.mode, 0)) {
      return fail(DRIFTLOCK_INVALID,
                  "members[" + std::to_string(operations.size()) + "]: " + last_error);
    }
    client::Operation& operation = operations.emplace_back();
    operation.op = wire::Op::kAcquire;
    operation.name_lock(owner.client->namespace_id(), {member.key, member.key_length});
    operation.mode = static_cast<wire::Mode>(member.mode);
    operation.own_hold = operation.passes_release = true;
    operation.patience_ns = owner.timeout_ns;
  }
  std::vector<client::Completion> answers(members.size());
  if (const Status asked = owner.client->call_each(operations, answers); !asked.ok())
    return fail(DRIFTLOCK_INVALID, asked.error().message);
  int all = DRIFTLOCK_OK;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const int outcome = outcome_of(answers[i]);
    if (outcome == DRIFTLOCK_OK)
      locks[i] = new driftlock_lock{&owner, owner.client->adopt(operations[i], answers[i])};
    if (outcomes != nullptr) outcomes[i] = outcome;
    all = first_refusal(all, outcome);
  }
  return all;
}

int release_each(driftlock_client& owner, std::span<driftlock_lock*> locks) {
  int all = DRIFTLOCK_OK;
  std::vector<client::Operation> operations;
  operations.reserve(locks.size());
  for (driftlock_lock*& handle : locks) {
    if (handle == nullptr) continue;
    const bool is_plain =
        !handle->reentrant && handle->owner == &owner && handle->lock.is_granted();
    if (is_plain && calling_back != &owner) {
      client::Operation& operation = operations.emplace_back();
      operation.op = wire::Op::kRelease;
      operation.name_lock(owner.client->namespace_id(), handle->lock.key());
      operation.token = handle->lock.token();
      operation.patience_ns = owner.timeout_ns;
      handle->lock.leave_held();
      delete std::exchange(handle, nullptr);
    } else {
      all = first_refusal(all, driftlock_release(std::exchange(handle, nullptr)));
    }
  }
  if (operations.empty()) return all;
  std::vector<client::Completion> answers(operations.size());
  if (const Status asked = owner.client->call_each(operations, answers); !asked.ok())
    return fail(DRIFTLOCK_NO_ANSWER, asked.error().message);
  for (const client::Completion& each : answers) all = first_refusal(all, outcome_of(each));
  return all;
}

}  // namespace

extern "C" int driftlock_try_each(driftlock_client* owner, const driftlock_group_member* members,
                                  size_t count, int* outcomes, driftlock_lock** locks) {
  if (count != 0 && (members == nullptr || locks == nullptr))
    return fail(DRIFTLOCK_INVALID, "members or locks is null");
  std::fill_n(locks, count, nullptr);
  if (outcomes != nullptr) std::fill_n(outcomes, count, int{DRIFTLOCK_INVALID});
  if (!is_connected(owner) || !may_block(*owner)) return DRIFTLOCK_INVALID;
  return try_each(*owner, {members, count}, outcomes, locks);
}

extern "C" int driftlock_release_each(driftlock_lock** locks, size_t count) {
  if (count != 0 && locks == nullptr) return fail(DRIFTLOCK_INVALID, "locks is null");
  const std::span all(locks, count);
  const auto first = std::ranges::find_if(all, [](const auto* each) { return each != nullptr; });
  if (first == all.end()) return DRIFTLOCK_OK;
  driftlock_client& owner = *(*first)->owner;
  return is_ours(*owner.client) ? release_each(owner, all) : DRIFTLOCK_INVALID;
}

}  // namespace driftlock::c_api
