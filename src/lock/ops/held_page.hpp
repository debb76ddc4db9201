// The locks that a client holds, in whatever session, page by page.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "src/lock/failover/slot_ownership.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// Writes the page that begins at `request.page`.
// A lock that is held throughout is listed exactly once. Work is bounded: a page may
// be empty, and checks a limited number of each lock's holders.
inline void write_held_page(const Ledger& ledger, const SlotOwnership& ownership,
                            std::uint32_t asker, const wire::HeldRequest& request,
                            std::span<wire::More> more, wire::HeldReply& reply) {
  constexpr std::uint32_t kLocksScanned = 2048;
  constexpr std::uint32_t kHoldersScanned = 1024;
  constexpr int kHolderShift = 32;  // the cursor's bits above the lock's index name the next holder
  const LockTable& locks = ledger.locks;
  const std::uint64_t client_id = ledger.sessions.at(asker).client_id;
  const std::uint64_t from = request.page;
  auto lock = static_cast<std::uint32_t>(std::min<std::uint64_t>(from & kNil, locks.locks_max()));
  auto first = static_cast<std::uint32_t>(from >> kHolderShift);
  const std::uint32_t end = lock + std::min(kLocksScanned, locks.locks_max() - lock);
  for (; lock < end; ++lock, first = 0) {
    if (!locks.in_use(lock)) continue;
    std::uint32_t place = 0;
    for (std::uint32_t i = locks.first_holder(lock); i != kNil && place < kHoldersScanned;
         i = locks.next_holder(i), ++place) {
      const Claim& holder = locks.claim(i);
      const Session& session = ledger.owner_of(holder);
      const bool told =
          holder.is_in_use() &&
          ((request.flags & wire::kOfThisSession) == 0 ||
           (holder.session == asker && ownership.duty_of_lock(lock).state == DutyState::kServed));
      if (place < first || !told || session.client_id != client_id) continue;
      if (reply.count == more.size()) {
        reply.next_page = (std::uint64_t{place} << kHolderShift) + lock;
        return;
      }
      std::array<std::uint8_t, wire::kKeyBytesMax> key{};
      const auto length = static_cast<std::uint8_t>(locks.copy_key(lock, key));
      wire::store(
          more[reply.count].body.data(),
          wire::HeldRecord{holder.token, session.has_client() ? session.id : 0,
                           session.lease_end_ns, holder.permits, locks.lock(lock).permits_max,
                           locks.namespace_of(lock), length, key});
      ++reply.count;
    }
  }
  reply.next_page = lock < locks.locks_max() ? lock : 0;
}

}  // namespace driftlock
