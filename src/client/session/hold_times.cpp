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

// A pipeline tends to repeat the order of its locks, which saves a cache miss in the index.
std::size_t HoldTimes::find(std::uint64_t hash) const {
  if (expected_ >= size() || entries_[expected_].hash != hash) {
    const std::size_t* known = by_hash_.find(hash);
    if (known == nullptr) return kLocksMax;
    expected_ = *known;
  }
  if (expected_ + 2 < size()) prefetch(&entries_[expected_ + 2], sizeof(Entry));
  return expected_++;
}

std::size_t HoldTimes::insert(std::uint64_t hash) {
  std::size_t at = size();
  if (at < kLocksMax) {
    entries_.emplace_back();
  } else {
    do {
      at = hand_++ % kLocksMax;
    } while (std::exchange(entries_[at].was_used, false));
    by_hash_.erase(entries_[at].hash);
  }
  entries_[at] = {.hash = hash};
  by_hash_.set(hash, at);
  return at;
}

void HoldTimes::record(std::string_view name, Nanoseconds held_ns, std::uint16_t namespace_id) {
  const std::uint64_t hash = hash_of(name, namespace_id);
  const std::size_t at = find(hash);
  Entry& entry = entries_[at == kLocksMax ? insert(hash) : at];
  entry.was_used = at != kLocksMax;
  entry.add(std::max<Nanoseconds>(held_ns, 0));
}

Nanoseconds HoldTimes::predict(std::string_view name, std::uint16_t namespace_id) const {
  const std::size_t at = find(hash_of(name, namespace_id));
  if (at == kLocksMax) return 0;
  // The 0.9 quantile by nearest rank: of up to 9 the longest, of up to 19 the second longest.
  static_assert(kHoldsKept < 20);
  const Entry& entry = entries_[at];
  return entry.count < 10 ? entry.longest_ns : entry.second_ns;
}

}  // namespace driftlock::client
