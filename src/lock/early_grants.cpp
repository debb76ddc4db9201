#include "src/lock/early_grants.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr Nanoseconds kAskAgainNs = 20 * kMillisecond;     // a push may be lost
constexpr Nanoseconds kShortestTermNs = 2 * kMillisecond;  // less is not worth a push
constexpr Nanoseconds kUnusedMaxNs = 2 * kSecond;

}  // namespace

EarlyGrants::EarlyGrants(Ledger& ledger, Outputs& out, Authority& authority, Holds& holds,
                         std::pmr::memory_resource* memory)
    : ledger_(ledger),
      out_(out),
      authority_(authority),
      holds_(holds),
      grants_(ledger.options.advances_max, memory),
      timers_(ledger.options.advances_max, memory),
      taken_by_(ledger.options.sessions.sessions_max, false, memory),
      release_runs_(4 * ledger.options.advances_max, ledger.options.sessions.sessions_max, memory) {
  for (std::uint32_t i = ledger.options.advances_max; i-- > 0;) {
    grants_[i].next_free = free_;
    free_ = i;
  }
}

bool EarlyGrants::make(std::uint32_t lock, std::uint32_t session, Nanoseconds term_ns,
                       const ClockReading& now) {
  // Nothing is promised past the lease, which is not extended by this.
  const Nanoseconds end_ns =
      std::min(saturating_add(now.tai.latest, term_ns), ledger_.sessions.at(session).lease_end_ns);
  if (end_ns < now.tai.latest + kShortestTermNs) return false;
  const std::uint32_t index = add(lock, session, end_ns, now);
  if (index == kNil) return false;
  timers_.schedule(index, authority_.leases.steady(end_ns));
  push(index, PushRef::What::kEarlyGrant);
  return true;
}

std::uint32_t EarlyGrants::make_on_release(std::uint32_t lock, std::uint32_t session,
                                           const ClockReading& now) {
  const std::uint32_t index = add(lock, session, kNever, now);
  if (index == kNil) return kNil;
  timers_.schedule(index, authority_.leases.steady(now.tai.latest + kUnusedMaxNs));
  return grants_[index].claim;
}

std::uint32_t EarlyGrants::add(std::uint32_t lock, std::uint32_t session, Nanoseconds end_ns,
                               const ClockReading& now) {
  std::array<std::uint8_t, wire::kKeyBytesMax> key;
  const LockTable& locks = ledger_.locks;
  const LockKey name{locks.namespace_of(lock), {key.data(), locks.copy_key(lock, key)}};
  if (full() || !authority_.leases.covers(session, locks.hash(name), name)) return kNil;
  const std::uint32_t claim = holds_.grant(lock, session, kRwPermits, 0, now);
  if (claim == kNil) return kNil;
  out_.gauges.advances_made.add();
  return note(claim, now.tai.middle(), end_ns);
}

std::uint32_t EarlyGrants::note(std::uint32_t claim, Nanoseconds freed_ns, Nanoseconds end_ns) {
  const std::uint32_t index = free_;
  EarlyGrant& grant = grants_[index];
  free_ = grant.next_free;
  grant = EarlyGrant{};
  grant.claim = claim;
  grant.freed_ns = freed_ns;
  grant.end_ns = end_ns;
  Claim& holder = ledger_.locks.claim(claim);
  grant.token = holder.token;
  holder.is_early = 1;
  holder.early_grant = index;
  out_.gauges.advances.set(out_.gauges.advances.read() + 1);
  return index;
}

void EarlyGrants::push(std::uint32_t index, PushRef::What what) {
  const EarlyGrant& grant = grants_[index];
  out_.pushes.add({.what = what,
                   .session = ledger_.locks.claim(grant.claim).session,
                   .sequence = index,
                   .token = grant.token});
}

void EarlyGrants::forget(std::uint32_t claim) {
  Claim& holder = ledger_.locks.claim(claim);
  const std::uint32_t index = holder.early_grant;
  timers_.cancel(index);
  grants_[index].claim = kNil;
  grants_[index].next_free = free_;
  free_ = index;
  holder.is_early = 0;
  holder.depth = 0;  // not in use
  holder.predicted_release_us = 0;
  out_.gauges.advances.set(out_.gauges.advances.read() - 1);
}

void EarlyGrants::use(std::uint32_t claim, Nanoseconds span_ns, const ClockReading& now) {
  const Nanoseconds freed_ns = of(ledger_.locks.claim(claim)).freed_ns;
  become_ordinary(claim, LockEvent::Kind::kUsed,
                  std::min(now.tai.middle(), saturating_add(freed_ns, span_ns)), span_ns, now);
}

void EarlyGrants::cross(std::uint32_t claim, const ClockReading& now) {
  const Nanoseconds now_ns = now.tai.middle();
  const Nanoseconds freed_ns = of(ledger_.locks.claim(claim)).freed_ns;
  become_ordinary(claim, LockEvent::Kind::kCrossed, now_ns, now_ns - freed_ns, now);
  out_.gauges.advances_crossed.add();
}

void EarlyGrants::become_ordinary(std::uint32_t claim, LockEvent::Kind kind, Nanoseconds since_ns,
                                  Nanoseconds span_ns, const ClockReading& now) {
  Claim& holder = ledger_.locks.claim(claim);
  const std::uint32_t asker = of(holder).asker;
  const std::uint64_t key_hash = ledger_.locks.hash_of(ledger_.locks.lock_of(claim));
  forget(claim);
  holder.since_us = wrapped_us(since_ns);
  holder.depth = 1;
  ledger_.begin_use(claim);
  out_.gauges.advances_used.add();
  release_runs_.used(holder.session);
  out_.events.add(kind, key_hash, holder.session, now, {.span_ns = span_ns});
  if (asker != kNil) out_.events.add(LockEvent::Kind::kAsked, key_hash, asker, now);
}

void EarlyGrants::give_back(std::uint32_t claim, const ClockReading& now) {
  const Claim& holder = ledger_.locks.claim(claim);
  const EarlyGrant grant = of(holder);
  const std::uint32_t lock = ledger_.locks.lock_of(claim);
  const std::uint64_t key_hash = ledger_.locks.hash_of(lock);
  const bool wanted = grant.wanted_since_ns != kLongAgo;
  out_.gauges.advances_returned.add();
  release_runs_.unused(key_hash, holder.session);
  out_.events.add(LockEvent::Kind::kReturned, key_hash, holder.session, now,
                  {.called_back_ns = wanted ? now.tai.middle() - grant.wanted_since_ns : 0});
  if (grant.asker != kNil) out_.events.add(LockEvent::Kind::kAsked, key_hash, grant.asker, now);
  forget(claim);
  // No kFreed event, or the lock would be granted early again and again.
  holds_.give_back_unused(claim, grant.wanted_since_ns);
}

void EarlyGrants::want_back(std::uint32_t lock, const ClockReading& now) {
  const std::uint32_t claim = on(lock);
  if (claim == kNil) return;
  const std::uint32_t index = ledger_.locks.claim(claim).early_grant;
  EarlyGrant& grant = grants_[index];
  if (grant.wanted_since_ns != kLongAgo) return;
  grant.wanted_since_ns = now.tai.middle();
  timers_.schedule(index,
                   authority_.leases.steady(std::min(grant.end_ns, now.tai.latest + kAskAgainNs)));
  push(index, PushRef::What::kEarlyWanted);
  out_.gauges.advances_recalled.add();
}

// The early grant has ended, or its recall must be repeated.
void EarlyGrants::timer_passed(std::uint32_t index, const ClockReading& now) {
  const EarlyGrant& grant = grants_[index];
  if (grant.claim == kNil) return;
  if (grant.end_ns < now.tai.earliest) {
    out_.gauges.advances_expired.add();
    give_back(grant.claim, now);
    return;
  }
  Nanoseconds next_ns = grant.end_ns;
  const bool wanted = grant.wanted_since_ns != kLongAgo;
  if (wanted || grant.end_ns == kNever) {
    push(index, PushRef::What::kEarlyWanted);
    next_ns = std::min(next_ns, now.tai.latest + (wanted ? kAskAgainNs : kUnusedMaxNs));
  }
  timers_.schedule(index, authority_.leases.steady(next_ns));
}

void EarlyGrants::note_asked(std::uint64_t key_hash, std::uint32_t lock, std::uint32_t session,
                             const ClockReading& now) {
  if (!out_.events.logs_all()) return;
  const std::uint32_t claim = on(lock);
  if (claim == kNil) return out_.events.add(LockEvent::Kind::kAsked, key_hash, session, now);
  const Claim& holder = ledger_.locks.claim(claim);
  EarlyGrant& grant = of(holder);
  if (holder.session != session && grant.asker == kNil) grant.asker = session;
}

bool EarlyGrants::write(const PushRef& ref, Push& push) const {
  const EarlyGrant& grant = grants_[ref.sequence];
  if (grant.claim == kNil || grant.token != ref.token) return false;
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(grant.claim);
  const bool granted = ref.what == PushRef::What::kEarlyGrant;
  push.reply = wire::Reply{};
  push.reply.op = granted ? wire::Op::kAdvance : wire::Op::kRecall;
  push.reply.token = grant.token;
  push.reply.lease_end_ns = grant.end_ns;
  push.reply.ticket = holds_.answer_for(grant.claim, locks.hash_of(lock)).ticket;
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
  const std::uint16_t namespace_id = locks.namespace_of(lock);
  const std::size_t length = locks.copy_key(lock, key);
  wire::More& name = push.more[0];
  name = wire::More{};
  wire::store(name.body.data(), wire::GroupName{.namespace_id = namespace_id,
                                                .key_length = static_cast<std::uint8_t>(length)});
  std::copy_n(key.begin(), length, name.body.begin() + wire::kGroupKeyHeadBytes);
  push.more_count = 1;
  return true;
}

}  // namespace driftlock
