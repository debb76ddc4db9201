#include "src/lock/tables/ledger.hpp"

#include <algorithm>
#include <utility>

namespace driftlock {
namespace {

// Whether a hold leaves its session although its client may still want it.
bool is_interruption(HoldStep how) {
  using enum HoldStep;
  return how == kExpired || how == kNotServed || how == kWithdrawn || how == kMoved;
}

}  // namespace

KeyText Ledger::key_of(std::uint32_t lock) const {
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes;
  KeyText key;
  key.append(as_text(std::span(bytes).first(locks.copy_key(lock, bytes))));
  return key;
}

[[gnu::noinline]] bool Ledger::is_named_like_item(std::uint32_t lock) const {
  return ItemKey::parse(key_of(lock).view()).has_value();
}

std::uint32_t Ledger::pool_of(std::uint32_t lock) const {
  const KeyText key = key_of(lock);
  const std::optional<ItemKey> item = ItemKey::parse(key.view());
  if (!item) return kNil;
  const LockKey name{locks.namespace_of(lock), key.bytes().first(item->pool.size())};
  const std::uint32_t pool = locks.find(locks.hash(name), name);
  return pool != kNil && is_pool(pool) && locks.has_waiters(pool) ? pool : kNil;
}

const KeptHold* Ledger::size_record_of(std::uint32_t lock) const {
  for (std::uint64_t choice = 0; kept.any() && choice < kSizeTokens; ++choice) {
    const KeptHold* const record = kept.find(size_token_of(print_of_lock(lock), choice));
    if (record != nullptr && locks.hash(record->stored.name()) == locks.hash_of(lock))
      return record;
  }
  return nullptr;
}

// A record that is not inherited belongs to the semaphore's last use.
[[gnu::noinline]] void Ledger::restore_size(std::uint32_t lock) {
  const KeptHold* const record = is_pool(lock) ? nullptr : size_record_of(lock);
  if (record != nullptr && record->is_inherited) resize(lock, record->stored.permits);
}

// Earlier grants with different sizes show that the semaphore was resized. Its size is the largest
// of them, unless a record says otherwise.
[[gnu::noinline]] bool Ledger::accepts_size(std::uint32_t lock, std::uint16_t size,
                                            LockRight right) {
  const LockRecord& state = locks.lock(lock);
  if (state.permits_max == kRwPermits || size == kRwPermits) return false;
  if (is_pool(lock) || size == kPoolPermits) return false;
  if (right == LockRight::kPromised && !(state.name.is_resized && size_record_of(lock) != nullptr))
    resize(lock, std::max(size, state.permits_max));
  return state.name.is_resized;
}

std::uint32_t Ledger::holder_under(std::uint32_t lock, std::uint64_t token) const {
  const std::uint32_t holder = locks.holder_with(lock, token);
  return holder != kNil && !is_keepers(locks.claim(holder)) ? holder : kNil;
}

std::uint32_t Ledger::add_earlier_holder(std::uint32_t lock, std::uint32_t session,
                                         std::uint16_t permits, std::uint16_t size,
                                         std::uint64_t token, wire::Status& why_not) {
  const KeptHold* const sizes = locks.lock(lock).name.is_resized ? size_record_of(lock) : nullptr;
  if (sizes != nullptr) size = std::max(size, sizes->stored.permits_max);
  KeptHold* const hold = kept.any() ? kept.find(token) : nullptr;
  if (hold != nullptr && hold->claim != kNil && locks.lock_of(hold->claim) == lock) {
    permits = locks.claim(hold->claim).permits;  // a kept lock is not downgraded
    kept.stop_yielding(*hold);
    if (sessions.at(session).has_client()) hold->suspension = {};
    clients.charge(kept.keeper(), hold->account);
    --holders_;
    remove(std::exchange(hold->claim, kNil));
  } else if (locks.lock(lock).permits_used + permits >
             std::max(size, locks.lock(lock).permits_max)) {
    // The record of a released hold may have outlasted its owner, and its permits were granted
    // again.
    int used = locks.lock(lock).permits_used + permits;
    const bool may_overfill = size != kRwPermits && used < kRwPermits;
    visit_suspended(lock, [&](const KeptHold& each) { used -= each.stored.permits; });
    if (!may_overfill || used > size) {
      why_not = wire::Status::kStaleToken;
      return kNil;
    }
    resize(lock, locks.lock(lock).permits_max);
  }
  const std::uint32_t claim = add_holder(lock, session, permits, token);
  if (claim == kNil) why_not = wire::Status::kFull;
  return claim;
}

bool Ledger::add_keeper(std::uint32_t lock, KeptHold& hold) {
  clients.charge(kept.keeper(), hold.account);
  hold.claim = add_holder(lock, kept.keeper(), hold.stored.permits, hold.stored.token);
  return hold.claim != kNil;
}

[[gnu::noinline]] bool Ledger::want_suspended(std::uint32_t lock, std::uint16_t permits) {
  int lacking = locks.lock(lock).permits_used + permits - locks.lock(lock).permits_max;
  int suspended = 0;
  visit_suspended(lock, [&](const KeptHold& hold) {
    if (!hold.is_kept()) suspended += hold.stored.permits;
  });
  if (suspended == 0 || suspended < lacking) return false;
  visit_suspended(lock, [&](KeptHold& hold) {
    if (hold.is_kept() || lacking <= 0) return;
    hold.suspension.was_tried = true;
    lacking -= hold.stored.permits;
  });
  return true;
}

// The hold goes on, so neither the history nor a watcher is told.
[[gnu::noinline]] bool Ledger::passes_to_keeper(std::uint32_t claim, HoldStep how) {
  const Claim holder = locks.claim(claim);
  KeptHold* const hold = kept.find(holder.token);
  if (hold == nullptr) return false;
  if (hold->claim == claim || !is_interruption(how)) kept.stop_resuming(*hold);
  if (hold->claim == claim) {
    clients.charge(kept.keeper(), hold->account);
    hold->claim = kNil;
    kept.stop_keeping(*hold);
  }
  kept.set_due(*hold, kLongAgo);
  if (!hold->outlives_session()) return false;
  hold->suspension = {.term_ns = sessions.at(holder.session).term_ns(),
                      .return_by_ns = hold->suspension.return_by_ns};
  const std::uint32_t lock = locks.lock_of(claim);
  sessions.at(holder.session).holds -= digest_of_hold(holder.token);
  --holders_;
  remove(claim);
  const bool has_room = add_keeper(lock, *hold);
  DRIFTLOCK_ASSERT(has_room);  // the holder's claim was freed just now
  locks.claim(hold->claim).since_us = holder.since_us;
  if (hold->is_suspended() && changes.any()) log_change(lock, true);
  return true;
}

wire::ClaimantRecord Ledger::claimant(const Claim& claim) const {
  const Session& session = owner_of(claim);
  wire::ClaimantRecord entry;
  entry.kind = kind_of(claim);
  entry.text_length = static_cast<std::uint8_t>(description_of(claim).size());
  entry.permits = claim.permits;
  entry.client_id = session.client_id;
  entry.session_id = session.has_client() ? session.id : 0;
  if (claim.holds()) {
    entry.token = claim.token;
    entry.lease_end_ns = session.lease_end_ns;
  }
  entry.ipv4 = session.peer.ipv4;
  entry.ipv6 = session.peer.ipv6;
  entry.udp_port = session.peer.udp_port;
  return entry;
}

wire::Mode Ledger::mode_of(std::uint32_t holder) const {
  const std::uint16_t size = locks.lock(locks.lock_of(holder)).permits_max;
  if (size != kRwPermits && size != kPoolPermits) return wire::Mode::kSemaphore;
  return locks.claim(holder).permits == kRwPermits ? wire::Mode::kExclusive : wire::Mode::kShared;
}

void Ledger::read_holders(std::uint32_t lock, HolderChange& state) const {
  std::uint32_t newest = kNil;
  for (std::uint32_t i = locks.first_holder(lock); i != kNil && state.holders < kHoldersCounted;
       i = locks.next_holder(i)) {
    if (!locks.claim(i).is_in_use()) continue;
    ++state.holders;
    if (newest == kNil || locks.claim(i).token > locks.claim(newest).token) newest = i;
  }
  state.waiters = locks.waiters(lock);
  if (newest == kNil) return;
  state.mode = mode_of(newest);
  state.newest = claimant(locks.claim(newest));
  std::ranges::copy(description_of(locks.claim(newest)), state.description.begin());
}

bool Ledger::is_consistent() const {
  std::uint32_t holder_count = 0;
  std::uint32_t waiter_count = 0;
  for (std::uint32_t lock = 0; lock < locks.locks_end(); ++lock) {
    if (!locks.in_use(lock)) continue;
    std::uint32_t permits = 0;
    for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
      if (sessions.at(locks.claim(i).session).state == SessionState::kFree) return false;
      permits += locks.claim(i).permits;
      ++holder_count;
    }
    const LockRecord& state = locks.lock(lock);
    if (permits != state.permits_used || (permits > state.permits_max && !state.name.is_resized))
      return false;
    for (std::uint32_t i = locks.first_waiter(lock); i != kNil; i = locks.next_waiter(i))
      ++waiter_count;
  }
  return holder_count == holders_ && waiter_count == waiters_;
}

[[gnu::noinline]] void Ledger::log_change(std::uint32_t lock, bool begins) {
  if (ChangeLog::Watched* watched = changes.find(locks.hash_of(lock)))
    read_holders(lock, changes.add(*watched, begins));
}

}  // namespace driftlock
