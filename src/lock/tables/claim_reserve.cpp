#include "src/lock/tables/claim_reserve.hpp"

#include <algorithm>

namespace driftlock {

bool ClaimReserve::keep(std::uint64_t hash, std::uint32_t places, Nanoseconds until_ns,
                        Nanoseconds now_ns) {
  Entry& entry = entries_[index_of(hash)];
  if (entry.places > 0 && entry.hash != hash) {
    if (entry.until_ns >= now_ns) return false;
    clear(entry);
  }
  if (kept_ - entry.places + places > kept_max_) return false;
  // How many it has already is told by the next change.
  const std::uint32_t filled = std::min(entry.filled, places);
  kept_ += places - entry.places;
  unfilled_ += (places - filled) - (entry.places - entry.filled);
  entry = places == 0 ? Entry{} : Entry{hash, until_ns, places, filled};
  return true;
}

void ClaimReserve::expire(Nanoseconds now_ns) {
  Entry& entry = entries_[next_];
  next_ = (next_ + 1) % kEntries;
  if (entry.places > 0 && entry.until_ns < now_ns) clear(entry);
}

void ClaimReserve::clear(Entry& entry) {
  kept_ -= entry.places;
  unfilled_ -= entry.places - entry.filled;
  entry = Entry{};
}

bool ClaimReserve::allows(std::uint64_t hash, std::uint32_t free) const {
  if (free > unfilled_) return true;
  const Entry& entry = entries_[index_of(hash)];
  return free > 0 && entry.places > entry.filled && entry.hash == hash;
}

void ClaimReserve::changed(std::uint64_t hash, std::uint32_t claims) {
  Entry& entry = entries_[index_of(hash)];
  if (entry.places == 0 || entry.hash != hash) return;
  unfilled_ += entry.filled;
  entry.filled = std::min(claims, entry.places);
  unfilled_ -= entry.filled;
}

}  // namespace driftlock
