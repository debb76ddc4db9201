#include "src/lock/kept/kept_table.hpp"

namespace driftlock {

KeptTable::KeptTable(std::uint32_t holds_max, std::pmr::memory_resource* memory)
    : holds_(memory),
      free_(memory),
      due_ns_(holds_max, kNever, memory),
      changed_(holds_max, memory),
      is_changed_(holds_max, false, memory) {
  holds_.reserve(holds_max);
  free_.reserve(holds_max);
  by_token_.reserve(holds_max == 0 ? 0 : holds_max - 1);
  counts_.reserve(std::min(holds_max, 1U << 16U));
}

std::uint32_t KeptTable::count_in(std::uint16_t namespace_id) const {
  const std::uint32_t* const count = counts_.find(namespace_id + 1U);
  return count == nullptr ? 0 : *count;
}

void KeptTable::set_count(std::uint16_t namespace_id, std::uint32_t count) {
  if (count == 0) {
    counts_.erase(namespace_id + 1U);
  } else {
    counts_.set(namespace_id + 1U, count);
  }
}

const KeptHold* KeptTable::find(std::uint64_t token) const {
  const std::uint32_t* const index = by_token_.find(token);
  return index == nullptr ? nullptr : &holds_[*index];
}

bool KeptTable::is_kept(std::uint64_t token) const {
  const KeptHold* const hold = find(token);
  return hold != nullptr && hold->is_kept();
}

bool KeptTable::is_resumable(std::uint64_t token) const {
  const KeptHold* const hold = find(token);
  return hold != nullptr && hold->is_resumable();
}

bool KeptTable::is_forced(std::uint64_t token) const {
  const KeptHold* const hold = find(token);
  return hold != nullptr && hold->suspension.is_forced;
}

const Session& KeptTable::owner_of(std::uint64_t token) const {
  const KeptHold* const hold = find(token);
  DRIFTLOCK_ASSERT(hold != nullptr);
  return hold->owner;
}

KeptHold* KeptTable::add(const StoredHold& stored) {
  const std::uint64_t token = stored.token;
  DRIFTLOCK_ASSERT(token != 0 && find(token) == nullptr);
  if (count_ == due_ns_.size()) return nullptr;
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(holds_.size()));
    holds_.emplace_back();
  }
  KeptHold& hold = holds_[free_.back()] = {};
  free_.pop_back();
  hold.stored = stored;
  set_count(stored.namespace_id, count_in(stored.namespace_id) + 1);
  if (count_in(stored.namespace_id) > count_in_largest()) largest_namespace_ = stored.namespace_id;
  // A receipt for an earlier record with this token must not count for this one.
  hold.version = hold.stored_version = changes();
  by_token_.set(token, index_of(hold));
  ++count_;
  return &hold;
}

void KeptTable::erase(KeptHold& hold) {
  DRIFTLOCK_ASSERT(hold.claim == kNil);
  by_token_.erase(std::exchange(hold.stored.token, 0));
  due_ns_[index_of(hold)] = kNever;
  free_.push_back(index_of(hold));
  set_count(hold.stored.namespace_id, count_in(hold.stored.namespace_id) - 1);
  --count_;
}

void KeptTable::stop_keeping(KeptHold& hold) {
  if (!hold.is_kept()) return;
  hold.keep_until(0);
  hold.stored_until_ns = 0;
  hold.is_confirmed = hold.is_ending = false;
  note_change(hold);
  set_due(hold, kLongAgo);
}

void KeptTable::stop_keeping(std::uint64_t token) {
  if (KeptHold* const hold = find(token)) stop_keeping(*hold);
}

void KeptTable::stop_resuming(KeptHold& hold) {
  if (std::exchange(hold.stored.resume_ns, 0) == 0) return;
  hold.suspension = {};
  note_change(hold);
  set_due(hold, kLongAgo);
}

void KeptTable::yield(KeptHold& hold) {
  note_change(hold);
  hold.suspension.yield_version = hold.version;
}

void KeptTable::stop_yielding(KeptHold& hold) {
  hold.suspension.was_tried = false;
  if (std::exchange(hold.suspension.yield_version, 0) != 0) note_change(hold);
}

void KeptTable::note_change(KeptHold& hold) {
  changes_.add();
  hold.version = changes();
  if (is_changed_[index_of(hold)]) return;
  is_changed_[index_of(hold)] = true;
  changed_[(changed_first_ + changed_count_++) % changed_.size()] = index_of(hold);
}

KeptHold* KeptTable::take_changed() {
  while (changed_count_ != 0) {
    const std::uint32_t index = changed_[changed_first_];
    changed_first_ = (changed_first_ + 1) % changed_.size();
    --changed_count_;
    is_changed_[index] = false;
    if (holds_[index].stored.token != 0) return &holds_[index];
  }
  return nullptr;
}

}  // namespace driftlock
