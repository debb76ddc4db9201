#include "src/lock/ops/lock_list.hpp"

#include <algorithm>

#include "src/lock/ops/bodies.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kListedPerPage = 2048;  // records that are scanned
static_assert(sizeof(wire::ListedLock) + kNameBytesMax <= (wire::kOpsSentMax - 1) * kBodyBytes);

struct ListPage {
  Bodies bodies;
  unsigned count = 0;
  std::uint64_t suspended = 0;  // see wire::ListReply
};

// False if the page has no room for it.
bool list_lock(const Ledger& ledger, std::uint32_t lock, std::string_view prefix, ListPage& page) {
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes;
  std::string_view name =
      ledger.descriptions.name_of(as_text({bytes.data(), ledger.locks.copy_key(lock, bytes)}));
  HolderChange state;
  ledger.read_holders(lock, state);
  const KeptHold* const hold = ledger.kept.find(state.newest.token);
  if (hold != nullptr && !hold->stored.full_name.empty()) name = hold->stored.full_name.view();
  if (!may_begin_with(name, prefix) || state.holders + state.waiters == 0) return true;
  const wire::ListedLock listed{.name_bytes = static_cast<std::uint16_t>(name.size()),
                                .mode = state.mode,
                                .is_kept = hold != nullptr && hold->is_kept(),
                                .holders = state.holders,
                                .waiters = state.waiters,
                                .newest_token = state.newest.token};
  if (page.count == 64 || !page.bodies.has_room(sizeof(listed) + name.size())) return false;
  page.bodies.append(&listed, sizeof(listed));
  page.bodies.append(name.data(), name.size());
  page.suspended |= std::uint64_t{hold != nullptr && hold->is_suspended()} << page.count++;
  return true;
}

}  // namespace

void write_lock_list(const Ledger& ledger, const SlotOwnership& ownership, const ClockReading& now,
                     const wire::ListRequest& request, std::span<wire::More> more,
                     wire::ListReply& reply) {
  if (const Duties* const duties = ownership.duties()) reply.map_version = duties->version;
  if (ownership.awaits_kept() ||
      ownership.awaited_slots(now, {.namespace_id = std::uint16_t{request.namespace_id}}).any()) {
    reply.status = wire::Status::kMoving;
    return;
  }
  const LockTable& locks = ledger.locks;
  auto lock = static_cast<std::uint32_t>(std::min<std::uint64_t>(request.page, locks.locks_end()));
  const std::uint32_t end = lock + std::min(kListedPerPage, locks.locks_end() - lock);
  ListPage page{Bodies(more)};
  for (; lock < end; ++lock) {
    if (!locks.in_use(lock) || locks.namespace_of(lock) != request.namespace_id) continue;
    if (ownership.duty_of_lock(lock).state == DutyState::kForeign) continue;
    if (!list_lock(ledger, lock, as_text(request.key_bytes()), page)) break;
  }
  reply.suspended = page.suspended;
  reply.next_page = lock < locks.locks_end() ? lock : 0;
}

}  // namespace driftlock
