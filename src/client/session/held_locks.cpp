#include "src/client/session/held_locks.hpp"

#include <algorithm>

#include "src/base/text_hash.hpp"

namespace driftlock::client {
namespace {

bool acquires(const Operation& operation) {
  return operation.op == wire::Op::kAcquire || operation.op == wire::Op::kAcquireGroup;
}

std::uint64_t hash_of(const LockName& name) {
  return TextHash().add(name.namespace_id).add(name.text()).value();
}

}  // namespace

bool asks_for(const Operation& operation, const wire::AcquireRequest& named) {
  const LockName name = name_in(named);
  if (operation.op == wire::Op::kAcquire) return operation.name == name;
  return std::any_of(operation.group.begin(), operation.group.end(),
                     [&name](const GroupMember& member) { return member.name == name; });
}

bool HeldLocks::is_consistent() const {
  HoldDigest digest = 0;
  std::size_t early = 0;
  for (const auto& [token, held] : held_) {
    if (held.depth == 0 || held.view == nullptr) return false;
    digest += digest_of_hold(token);
    if (held.early != EarlyUse::kNone) ++early;
  }
  return digest == digest_ && early == early_;
}

HoldDigest HeldLocks::digest() const {
  DRIFTLOCK_ASSERT_IN_TESTS(is_consistent());
  HoldDigest digest = digest_;
  if (!any_early()) return digest;
  for (const auto& [token, held] : held_) {
    if (held.early != EarlyUse::kNone) digest -= digest_of_hold(token);
  }
  return digest;
}

std::shared_ptr<LockView> HeldLocks::grant(const wire::AcquireRequest& record, wire::Grant grant,
                                           const std::shared_ptr<LeaseView>& lease,
                                           const LocalTime& now, std::uint32_t map_version) {
  if (HeldLock* held = find(newest(grant.token)); held != nullptr) {
    ++held->depth;
    // The hold is exclusive at the node, whichever acquire was answered first.
    if (record.mode == wire::Mode::kExclusive) held->record.mode = record.mode;
    return held->view;
  }
  // Copying is quicker than zeroing. It is never destroyed: a client may run during exit().
  static const HeldLock& kBlank = *new HeldLock;
  HeldLock& held = held_.insert(grant.token, kBlank);
  digest_ += digest_of_hold(grant.token);
  held.record = record;
  if (!ended_exclusive_.empty() && std::erase(ended_exclusive_, grant.token) != 0)
    held.record.mode = wire::Mode::kExclusive;
  held.ticket = grant.ticket;
  held.granted_under = map_version;
  held.since_local_ns = now.local_ns;
  held.view = new_view(lease);
  return held.view;
}

// Reuses a view that the program no longer refers to.
std::shared_ptr<LockView> HeldLocks::new_view(const std::shared_ptr<LeaseView>& lease) {
  if (spare_views_.empty()) return std::make_shared<LockView>(lease);
  if (spare_views_.front().use_count() > 1) {
    spare_views_.splice(spare_views_.end(), spare_views_, spare_views_.begin());
    return std::make_shared<LockView>(lease);
  }
  // Copied, not moved: dropping a reference synchronizes with the thread that dropped the last.
  std::shared_ptr<LockView> view = spare_views_.front();
  spare_views_.pop_front();
  if (spare_views_.size() > 1) {
    prefetch_node(*spare_views_.front());
    prefetch_node(*std::next(spare_views_.begin()));
  }
  view->reuse(lease);
  return view;
}

const HeldLock* HeldLocks::begin_release(std::uint64_t token) {
  const auto found = held_.find(newest(token));
  if (found == held_.end()) return nullptr;
  held_.prefetch_after(found);
  ++found->second.releasing;
  return &found->second;
}

void HeldLocks::end(std::uint64_t token) {
  const auto found = held_.find(token);
  DRIFTLOCK_ASSERT(found != held_.end());
  held_.prefetch_after(found);
  found->second.view->lose();
  if (spare_views_.size() == kSpareViewsMax) spare_views_.pop_front();
  spare_views_.push_back(std::move(found->second.view));
  erase(found);
}

void HeldLocks::expect_again(std::uint64_t token) {
  const HeldLock& held = held_.at(token);
  if (held.record.mode != wire::Mode::kExclusive || held.lowered) return;
  ended_exclusive_.push_back(token);
  if (ended_exclusive_.size() > wire::kSlotsMax) ended_exclusive_.pop_front();
}

HeldLock& HeldLocks::add(const MovingLock& lock) {
  DRIFTLOCK_ASSERT(!contains(lock.token));
  HeldLock& held = held_.insert(lock.token, {});
  digest_ += digest_of_hold(lock.token);
  held.record = lock.record;
  held.ticket = lock.ticket;
  held.depth = lock.depth;
  held.since_local_ns = lock.since_local_ns;
  held.view = lock.view;
  for (const std::uint64_t former : lock.former_tokens) note_reissued(former, lock.token);
  return held;
}

void HeldLocks::lose_views() {
  for (auto& [token, held] : held_) held.view->lose();
}

void HeldLocks::lose_all() {
  lose_views();
  held_.clear();
  digest_ = 0;
  reissued_.clear();
  revoked_before_grant_.clear();
  early_ = 0;
}

void HeldLocks::note_reissued(std::uint64_t token, std::uint64_t later) {
  if (token == later) return;
  reissued_.emplace_back(token, later);
  if (reissued_.size() > kReissuedMax) reissued_.pop_front();
}

std::shared_ptr<LockView> HeldLocks::convert(std::uint64_t token, wire::Mode mode,
                                             const wire::Grant& to) {
  const auto found = held_.find(token);
  if (found == held_.end()) return nullptr;
  HeldLock held = std::move(found->second);
  held_.erase(found);
  digest_ += digest_of_hold(to.token) - digest_of_hold(token);
  note_reissued(token, to.token);
  held.record.mode = mode;
  held.lowered = false;
  held.ticket = to.ticket;
  held_.insert(to.token, held);
  return held.view;
}

MovingLock HeldLocks::moving(std::uint64_t token, const HeldLock& held) const {
  MovingLock lock{held.record, token, held.ticket, held.depth, held.since_local_ns, held.view};
  if (held.lowered) lock.record.mode = wire::Mode::kShared;
  for (const auto& [former, later] : reissued_) {
    if (newest(former) == token) lock.former_tokens.push_back(former);
  }
  return lock;
}

void HeldLocks::note_lowered(const wire::Request& record, bool asked) {
  HeldLock* held = find(wire::token_of(record));
  if (held != nullptr && record.mode == wire::Mode::kShared) held->lowered = asked;
}

bool HeldLocks::release_here(const Operation& operation) {
  HeldLock* held = find(newest(operation.token));
  if (held == nullptr || held->depth_here == 0 || name_in(held->record) != operation.name) {
    return false;
  }
  --held->depth_here;
  return true;
}

void HeldLocks::revoke(std::uint64_t token) {
  const auto found = held_.find(token);
  if (found == held_.end()) return;
  found->second.view->lose();
  erase(found);
  outcomes_.tell_revoked(token);
}

void HeldLocks::hear_revoked(std::uint64_t token) {
  revoke(token);
  // A late answer may still grant this token, even once more to a re-entering acquire.
  if (std::ranges::count(revoked_before_grant_, token) != 0) return;
  revoked_before_grant_.push_back(token);
  if (revoked_before_grant_.size() > kReissuedMax) revoked_before_grant_.pop_front();
}

void HeldLocks::revoke_heard_before() {
  for (const std::uint64_t token : revoked_before_grant_) revoke(token);
}

void HeldLocks::note_early_use(std::uint64_t token, Nanoseconds confirm_at_ns,
                               Nanoseconds used_after_ns) {
  HeldLock& held = held_.at(token);
  held.early = EarlyUse::kUntold;
  held.confirm_at_ns = confirm_at_ns;
  held.used_after_us = static_cast<std::uint32_t>(
      std::clamp<Nanoseconds>(used_after_ns / kMicrosecond, 0, 0xFFFFFFFF));
  ++early_;
}

bool HeldLocks::confirms_first(const Operation& operation) const {
  if (!acquires(operation)) return false;
  return std::any_of(held_.begin(), held_.end(), [&](const auto& each) {
    return each.second.early != EarlyUse::kNone && asks_for(operation, each.second.record);
  });
}

void HeldLocks::begin_adoption(HeldLock& held) {
  held.adopting = true;
  adopted_names_.insert(hash_of(name_in(held.record)));
}

bool HeldLocks::takes_up_first(const Operation& operation) const {
  if (!acquires(operation)) return false;
  const auto was_adopted = [this](const LockName& name) {
    return adopted_names_.contains(hash_of(name));
  };
  if (!was_adopted(operation.name) &&
      std::ranges::none_of(operation.group, was_adopted, &GroupMember::name))
    return false;
  return std::any_of(held_.begin(), held_.end(), [&](const auto& each) {
    return each.second.adopting && asks_for(operation, each.second.record);
  });
}

void HeldLocks::note_release_sent(const wire::Request& record, const LocalTime& now) {
  const HeldLock* held = find(wire::token_of(record));
  if (held == nullptr || held->depth > 1) return;
  prefetch_node(*held->view);  // for end()
  hold_times_.record(key_text(record), now.local_ns - held->since_local_ns, record.namespace_id);
}

}  // namespace driftlock::client
