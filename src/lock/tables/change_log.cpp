#include "src/lock/tables/change_log.hpp"

#include <algorithm>
#include <utility>

namespace driftlock {
namespace {

constexpr std::size_t kWatchedPerBucket = 8;
constexpr std::uint32_t kChangesBehindMax = 1024;    // bounds the work of one question
constexpr Nanoseconds kWatcherKeptNs = 3 * kSecond;  // clients ask again each second

}  // namespace

ChangeLog::ChangeLog(std::uint32_t size, std::uint64_t random, std::pmr::memory_resource* memory)
    : locks_(size + kWatchedPerBucket, memory),
      changes_(size, memory),
      watchers_(size, memory),
      news_(memory),
      last_change_(random >> 2U) {
  news_.reserve(locks_.size());
}

std::span<ChangeLog::Watched> ChangeLog::bucket_of(std::uint64_t key_hash) {
  return std::span(locks_).subspan(key_hash % changes_.size(), kWatchedPerBucket);
}

ChangeLog::Watched* ChangeLog::find(std::uint64_t key_hash) {
  for (Watched& each : bucket_of(key_hash)) {
    if (each.key_hash == 0) break;
    if (each.key_hash != key_hash) continue;
    if (!is_older(each.asked_ns, kRecordedNs)) return &each;
    each.asked_ns = kLongAgo;  // it misses this change, so a step of the clock must not revive it
  }
  return nullptr;
}

ChangeLog::Watched* ChangeLog::watch(std::uint64_t key_hash, std::uint32_t epoch) {
  Watched* lock = find(key_hash);
  if (lock == nullptr) {
    lock = &*std::ranges::min_element(bucket_of(key_hash), {}, &Watched::asked_ns);
    if (!is_older(lock->asked_ns, kRecordedNs)) return nullptr;
    *lock = {.key_hash = key_hash, .has_news = lock->has_news};
  }
  if (std::exchange(lock->epoch, epoch) != epoch) lock->last_change = ++last_change_;
  lock->asked_ns = asked_ns_ = now_ns_;
  lock->ends_unread = false;
  return lock;
}

HolderChange& ChangeLog::add(Watched& lock, bool begins) {
  if (!std::exchange(lock.has_news, true)) news_.push_back(&lock);
  const HolderChange& last = changes_[lock.last_change % changes_.size()];
  const bool replaces = std::exchange(lock.ends_unread, !begins) && last.number == lock.last_change;
  const std::uint64_t previous = replaces ? last.previous : lock.last_change;
  if (!replaces) lock.last_change = ++last_change_;
  return changes_[lock.last_change % changes_.size()] = {
             .number = lock.last_change, .previous = previous, .newest = {}};
}

const HolderChange* ChangeLog::change_after(const Watched& lock, std::uint64_t number) const {
  std::uint64_t at = lock.last_change;
  for (std::uint32_t behind = 0; behind < kChangesBehindMax; ++behind) {
    const HolderChange& change = changes_[at % changes_.size()];
    if (change.number != at) break;
    if (change.previous == number) return &change;
    at = change.previous;
  }
  return nullptr;
}

std::uint64_t ChangeLog::park(Watched& lock, std::uint32_t session) {
  const std::uint64_t place = ++last_place_;
  watchers_[place % watchers_.size()] = {place, std::exchange(lock.last_watcher, place), now_ns_,
                                         session};
  return place;
}

const ChangeLog::Watcher* ChangeLog::watcher(std::uint64_t place) const {
  const Watcher& found = watchers_[place % watchers_.size()];
  return found.place == place && !is_older(found.since_ns, kWatcherKeptNs) ? &found : nullptr;
}

void ChangeLog::forget_all() {
  asked_ns_ = kLongAgo;
  std::ranges::fill(locks_, Watched{});
}

}  // namespace driftlock
