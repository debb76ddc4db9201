#include "src/client/session/hold_times.hpp"

#define XXH_INLINE_ALL  // short keys: the call would cost more than the hash
#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace driftlock::client {
namespace {

std::uint64_t hash_of(std::string_view name, std::uint16_t namespace_id) {
  return XXH3_64bits(name.data(), name.size()) + namespace_id;
}

}  // namespace

void HoldTimes::Entry::add(Nanoseconds latest_ns) {
  const auto rank = [this](Nanoseconds each_ns) {
    second_ns = std::max(second_ns, std::min(longest_ns, each_ns));
    longest_ns = std::max(longest_ns, each_ns);
  };
  const Nanoseconds forgotten_ns = std::exchange(held_ns[count++ % kHoldsKept], latest_ns);
  if (forgotten_ns < second_ns) return rank(latest_ns);
  longest_ns = second_ns = 0;
  std::ranges::for_each(held_ns, rank);
}

void HoldTimes::record(std::string_view name, Nanoseconds held_ns, std::uint16_t namespace_id) {
  const std::uint64_t hash = hash_of(name, namespace_id);
  if (const auto* known = by_hash_.find(hash)) {
    entries_.splice(entries_.begin(), entries_, *known);
  } else {
    if (entries_.size() < kLocksMax) {
      entries_.emplace_front();
    } else {
      by_hash_.erase(entries_.back().hash);
      entries_.splice(entries_.begin(), entries_, std::prev(entries_.end()));
    }
    entries_.front() = {.hash = hash};
    by_hash_.set(hash, entries_.begin());
  }
  entries_.front().add(std::max<Nanoseconds>(held_ns, 0));
}

// In two stages: this lock's place in the index, and the entry of the lock before.
void HoldTimes::prefetch(std::string_view name, std::uint16_t namespace_id) {
  if (const auto* known = by_hash_.find(prefetched_hash_)) prefetch_node(**known);
  prefetched_hash_ = hash_of(name, namespace_id);
  by_hash_.prefetch(prefetched_hash_);
}

Nanoseconds HoldTimes::predict(std::string_view name, std::uint16_t namespace_id) const {
  const auto* known = by_hash_.find(hash_of(name, namespace_id));
  if (known == nullptr) return 0;
  // The 0.9 quantile by nearest rank: of up to 9 the longest, of up to 19 the second longest.
  static_assert(kHoldsKept < 20);
  const Entry& entry = **known;
  return entry.count < 10 ? entry.longest_ns : entry.second_ns;
}

}  // namespace driftlock::client
