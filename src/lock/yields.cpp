#include "src/lock/yields.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr Duration kLookAgain{200 * kMillisecond};
constexpr Duration kAskToYieldAgain{kSecond};
constexpr Duration kYieldRemembered{600 * kSecond};
constexpr std::uint32_t kDoublingsMax = 6;
constexpr std::size_t kAskersPerTurn = 32;

}  // namespace

Yields::Yields(Ledger& ledger, Outputs& out, const Authority& authority, const Ranks& ranks,
               const Pools& pools, std::pmr::memory_resource* memory)
    : ledger_(ledger),
      out_(out),
      authority_(authority),
      ranks_(ranks),
      pools_(pools),
      askers_(memory) {
  askers_.reserve(ledger.locks.claims_max());
}

void Yields::begin(std::uint32_t waiter, const ClockNow& now) {
  if (askers_.size() == askers_.capacity())
    std::erase_if(askers_, [this](const Asker& each) { return has_left(each); });
  const std::uint32_t doublings = ranks_.is_candidate(waiter) ? recent_of(waiter, now).count : 0;
  const Nanoseconds settle_ns = ranks_.is_candidate(waiter) ? kSettle.count() << doublings : 0;
  askers_.push_back(
      {waiter, ranks_.arrival(waiter), doublings, now.latest() + Duration(settle_ns)});
}

bool Yields::has_left(const Asker& asker) const {
  return ledger_.locks.claim(asker.waiter).holds() || ranks_.arrival(asker.waiter) != asker.arrival;
}

void Yields::turn(const ClockNow& now) {
  for (std::size_t left = std::min(askers_.size(), kAskersPerTurn); left > 0 && any(); --left) {
    Asker& asker = askers_[cursor_++ % askers_.size()];
    if (has_left(asker)) {
      asker = askers_.back();
      askers_.pop_back();
    } else if (now.latest() >= asker.due) {
      follow(asker, now);
    }
  }
}

void Yields::follow(Asker& asker, const ClockNow& now) {
  const std::uint32_t session = ledger_.locks.claim(asker.waiter).session;
  const Nanoseconds lease_end_ns = ledger_.sessions.at(session).lease_end_ns;
  const bool was_asked = asker.lease_end_ns != kNever;
  if (lease_end_ns == asker.lease_end_ns && !authority_.leases.is_fixed(session)) return;
  asker.lease_end_ns = kNever;
  const auto holders =
      is_next(asker.waiter) ? holders_in_way(asker.waiter) : std::span<const std::uint32_t>();
  if (holders.empty() || out_.pushes.crowded()) {
    asker.due = now.latest() + kLookAgain;
  } else if (!was_asked) {
    asker.lease_end_ns = lease_end_ns;
    out_.pushes.ask_renewal(session, 0);
  } else {
    asker.due = now.latest() + kAskToYieldAgain;
    for (const std::uint32_t holder : holders) {
      const Claim& claim = ledger_.locks.claim(holder);
      out_.pushes.add(
          {.what = PushRef::What::kYield, .session = claim.session, .token = claim.token});
      ledger_.note_step(holder, HoldStep::kAskedToYield);
    }
    if (!ranks_.is_candidate(asker.waiter)) return;
    RecentYields& recent = recent_of(asker.waiter, now);
    recent.count = std::clamp(asker.doublings + 1, recent.count, kDoublingsMax);
    recent.until = now.latest() + kYieldRemembered;
  }
}

// Suspect waiters let it go first. An overdue one has the lock before it, but must not block it.
bool Yields::is_next(std::uint32_t waiter) const {
  const LockTable& locks = ledger_.locks;
  std::uint32_t ahead = locks.first_waiter(locks.lock_of(waiter));
  for (std::uint32_t left = Ranks::kPassesMax; ahead != waiter; ahead = locks.next_waiter(ahead)) {
    const bool gives_way =
        ranks_.of(ahead) == Ranks::kOverdue || ledger_.is_unhealthy(locks.claim(ahead).session);
    if (!gives_way || left-- == 0) return false;
  }
  return !ledger_.is_unhealthy(locks.claim(waiter).session);
}

std::span<const std::uint32_t> Yields::holders_in_way(std::uint32_t waiter) {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(waiter);
  std::size_t count = 0;
  const auto add_holders = [&](std::uint32_t of_lock) {
    for (std::uint32_t i = locks.first_holder(of_lock); i != kNil && count < holders_.size();
         i = locks.next_holder(i)) {
      const Claim& holder = locks.claim(i);
      if (holder.is_in_use() && ledger_.sessions.at(holder.session).has_client() &&
          ledger_.priority_of(i) < ledger_.priority_of(waiter) &&
          !ledger_.kept.is_kept(holder.token))
        holders_[count++] = i;
    }
  };
  add_holders(lock);
  if (ledger_.is_pool(lock)) pools_.visit_taken(waiter, add_holders);
  const std::span lower = std::span(holders_).first(count);
  std::ranges::sort(lower, {}, [&](std::uint32_t holder) {
    return std::pair(ledger_.priority_of(holder), ~locks.claim(holder).token);
  });
  const LockRecord& state = locks.lock(lock);
  int lacking = state.permits_used + locks.claim(waiter).permits - state.permits_max;
  std::size_t needed = 0;
  while (lacking > 0 && needed < count) lacking -= locks.claim(lower[needed++]).permits;
  return lower.first(lacking > 0 ? 0 : needed);
}

Yields::RecentYields& Yields::recent_of(std::uint32_t waiter, const ClockNow& now) {
  const Session& session = ledger_.sessions.at(ledger_.locks.claim(waiter).session);
  const std::uint64_t hash = ledger_.locks.hash_of(ledger_.locks.lock_of(waiter)) +
                             std::uint64_t{session.peer.ipv4} * 0x9E3779B97F4A7C15;
  RecentYields& recent = recent_[(hash >> 32) % recent_.size()];
  if (recent.hash != hash || now.latest() > recent.until) recent = {hash, 0, {}};
  return recent;
}

}  // namespace driftlock
