#include "src/lock/tables/ledger.hpp"

#include <algorithm>

namespace driftlock {

wire::ClaimantRecord Ledger::claimant(const Claim& claim) const {
  const Session& session = sessions.at(claim.session);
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
  if (locks.lock(locks.lock_of(holder)).permits_max != kRwPermits) return wire::Mode::kSemaphore;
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
    if (permits != locks.lock(lock).permits_used || permits > locks.lock(lock).permits_max)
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
