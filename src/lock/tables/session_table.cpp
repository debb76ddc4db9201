#include "src/lock/tables/session_table.hpp"

namespace driftlock {

SessionTable::SessionTable(const Limits& limits, std::uint32_t epoch,
                           std::pmr::memory_resource* memory)
    : buckets_(std::max(std::min(limits.sessions_max, 1024U), limits.sessions_max / 64),
               kLastInBucket, memory),
      sessions_(limits.sessions_max, memory),
      origins_(limits.sessions_max, memory),
      slots_(limits.sessions_max, limits.slots_per_session,
             std::min(limits.wide_sessions_max, limits.sessions_max), memory),
      first_generation_(limits.first_generation),
      epoch_(static_cast<std::uint16_t>(epoch)) {
  DRIFTLOCK_ASSERT(limits.sessions_max > 0 && limits.sessions_max <= kSessionsMax);
  for (std::uint32_t i = limits.sessions_max; i-- > 0;) {
    sessions_[i].next = free_head_;
    free_head_ = i;
  }
}

std::uint32_t SessionTable::allocate(bool encrypted) {
  std::uint32_t index = free_head_;
  if (index != kNil) {
    free_head_ = sessions_[index].next;
  } else if (linger_head_ != kNil) {
    index = linger_head_;
    linger_head_ = sessions_[index].next;
    if (linger_head_ == kNil) linger_tail_ = kNil;
  } else {
    return kNil;
  }
  Session& session = sessions_[index];
  const std::uint64_t last = session.id != 0 ? session.id >> kIndexBits : first_generation_;
  const std::uint64_t generation = (last + 1) & (kSessionsMax / 2 - 1);
  session = Session{};
  origins_[index] = {};
  session.state = SessionState::kActive;
  session.id = (std::uint64_t{epoch_} << (2 * kIndexBits)) | (generation << kIndexBits) | index;
  if (encrypted) session.id |= kEncryptedBit;
  slots_.clear_own(index);
  ++active_;
  used_ = std::max(used_, index + 1);
  return index;
}

void SessionTable::widen(std::uint32_t session, std::uint8_t count) {
  if (count > sessions_[session].slot_count && slots_.widen(session, count))
    sessions_[session].slot_count = count;
}

// A bucket has a limit, so that no client can make the walk long. A session that does not fit ends
// by its lease.
void SessionTable::relink(std::uint32_t session, std::uint32_t from, std::uint32_t to) {
  constexpr int kBucketMax = 256;
  std::uint32_t& first = buckets_[bucket_of(origins_[session].client_life)];
  if (first == from) {
    first = to;
    return;
  }
  std::uint32_t at = first;
  for (int count = 1; count < kBucketMax && at != kLastInBucket; ++count) {
    if (origins_[at].next_in_bucket == from) {
      origins_[at].next_in_bucket = to & kLastInBucket;
      return;
    }
    at = origins_[at].next_in_bucket;
  }
}

void SessionTable::index_by_life(std::uint32_t session) {
  relink(session, kLastInBucket, session);
}

void SessionTable::linger(std::uint32_t index) {
  relink(index, index, origins_[index].next_in_bucket);
  Session& session = sessions_[index];
  DRIFTLOCK_ASSERT(session.claims.empty());
  session.state = SessionState::kLingering;
  session.slot_count =
      std::min(session.slot_count, static_cast<std::uint8_t>(slots_.per_session()));
  slots_.narrow(index);
  session.next = kNil;
  if (linger_tail_ != kNil) {
    sessions_[linger_tail_].next = index;
  } else {
    linger_head_ = index;
  }
  linger_tail_ = index;
}

}  // namespace driftlock
