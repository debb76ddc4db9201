#include "src/node/lcore/session_survey.hpp"

#include <cstdlib>
#include <utility>

#include "src/lock/ops/claimants.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kSessionsPerTurn = 32;
constexpr std::uint32_t kClaimsScanned = 64;        // of one session
constexpr Nanoseconds kWayNs = 100 * kMillisecond;  // a datagram's delay looks like a late clock
// How long an overlong hold is reported after its end.
constexpr Nanoseconds kEndedToldForNs = 60 * kSecond;

template <typename Visit>
void visit_holds(const LockTable& locks, const Session& session, const Visit& visit) {
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil && budget-- > 0;
       i = locks.next_of_session(i)) {
    if (kind_of(locks.claim(i)) == wire::ClaimantKind::kHolds) visit(i);
  }
}

void note_holds(const Engine& engine, const Session& session, SessionFacts& facts) {
  const LockTable& locks = engine.locks();
  for (const bool wanted : {true, false}) {
    visit_holds(locks, session, [&](std::uint32_t claim) {
      if (locks.has_waiters(locks.lock_of(claim)) != wanted) return;
      if (facts.holds < facts.locks.size()) copy_name(engine, claim, facts.locks[facts.holds]);
      ++facts.holds;
      facts.waiters += locks.waiters(locks.lock_of(claim));
      facts.has_healthy_waiter |= engine.has_healthy_waiter(claim);
    });
  }
}

struct Overlong {
  std::uint32_t claim = kNil;
  Nanoseconds held_ns = 0;
  Nanoseconds predicted_ns = 0;
  Nanoseconds ended_ns = 0;
  bool is_long_awaited = false;
};

Nanoseconds age_of(const Claim& claim, Nanoseconds now_ns) {
  constexpr std::uint32_t kAheadUs = -10'000'000U;  // the clock's middle may go back a little
  const std::uint32_t age_us = wrapped_us(now_ns) - claim.since_us;
  return age_us < kAheadUs ? age_us * kMicrosecond : 0;
}

// The first waiter behind a holder that is no candidate in an election; kNil if there is none.
std::uint32_t first_real_waiter(const Engine& engine, std::uint32_t holder) {
  const LockTable& locks = engine.locks();
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.first_waiter(locks.lock_of(holder)); i != kNil && budget-- > 0;
       i = locks.next_waiter(i)) {
    if (!engine.sessions().origin(engine.sessions().at(locks.claim(i).session)).stands_by) return i;
  }
  return kNil;
}

// Whether a client has waited long during this one hold.
bool is_long_awaited(const Engine& engine, std::uint32_t holder, Nanoseconds now_ns) {
  const auto is_old = [&](std::uint32_t claim) {
    return claim != kNil &&
           age_of(engine.locks().claim(claim), now_ns) >= engine.options().long_wait_ns;
  };
  return is_old(holder) && is_old(first_real_waiter(engine, holder));
}

// After a move, the holder and its waiters come back at different times.
std::uint32_t young_awaited_hold(const Engine& engine, const Session& session, Nanoseconds now_ns) {
  std::uint32_t found = kNil;
  visit_holds(engine.locks(), session, [&](std::uint32_t claim) {
    if (age_of(engine.locks().claim(claim), now_ns) < 2 * engine.options().long_wait_ns &&
        first_real_waiter(engine, claim) != kNil) {
      found = claim;
    }
  });
  return found;
}

void note_young_hold(const Engine& engine, std::uint32_t claim, SessionFacts& facts) {
  const LockTable& locks = engine.locks();
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
  const std::size_t length = locks.copy_key(locks.lock_of(claim), key);
  facts.young.namespace_id = locks.namespace_of(locks.lock_of(claim));
  facts.young.key.assign({reinterpret_cast<const char*>(key.data()), length});
  facts.young.token = locks.claim(claim).token;
  facts.young.long_wait_ns = engine.options().long_wait_ns;
  copy_name(engine, claim, facts.young.name);
}

// Predictions use the client's clock, which lags by `behind_ns`.
Overlong overlong_now(const Engine& engine, const Session& session, Nanoseconds behind_ns,
                      Nanoseconds now_ns) {
  const LockTable& locks = engine.locks();
  Overlong longest;
  visit_holds(locks, session, [&](std::uint32_t claim) {
    const Claim& holder = locks.claim(claim);
    const Nanoseconds held_ns = Nanoseconds{wrapped_us(now_ns) - holder.since_us} * kMicrosecond;
    const auto predicted_us = static_cast<std::int32_t>(holder.predicted_release_us +
                                                        wrapped_us(behind_ns) - holder.since_us);
    const Nanoseconds predicted_ns =
        holder.predicted_release_us == 0 ? 0 : predicted_us * kMicrosecond;
    const bool is_awaited = is_long_awaited(engine, claim, now_ns);
    if (!is_awaited && !is_overlong(held_ns, predicted_ns)) return;
    if (std::pair(is_awaited, held_ns) > std::pair(longest.is_long_awaited, longest.held_ns)) {
      longest = {claim, held_ns, predicted_ns, 0, is_awaited};
    }
  });
  return longest;
}

}  // namespace

void copy_name(const Engine& engine, std::uint32_t claim, ShortText& name) {
  name.namespace_id = engine.locks().namespace_of(engine.locks().lock_of(claim));
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
  const std::size_t length = engine.locks().copy_key(engine.locks().lock_of(claim), key);
  name.assign(engine.descriptions().name_of({reinterpret_cast<const char*>(key.data()), length}));
}

SessionSurvey::SessionSurvey(const ProfileTable& profiles, std::vector<std::uint64_t> wanted)
    : profiles_(profiles), wanted_(std::move(wanted)) {
  found_.reserve(wanted_.size() + 2 * kNotedMax);
}

bool SessionSurvey::run(Engine& engine, const ClockReading& now) {
  const std::uint32_t used = now.state == ClockState::kLost ? 0 : engine.sessions().used();
  for (const std::uint32_t end = std::min(cursor_ + kSessionsPerTurn, used); cursor_ < end;) {
    visit(engine, cursor_++, now);
  }
  return cursor_ >= used;
}

void SessionSurvey::visit(const Engine& engine, std::uint32_t index, const ClockReading& now) {
  const Session& session = engine.sessions().at(index);
  if (session.state != SessionState::kActive || !session.has_client()) return;
  const Nanoseconds now_ns = now.tai.middle();
  Nanoseconds behind_ns = std::max(session.clock_floor.offset_ns(), -kNever);
  if (behind_ns == kNever) behind_ns = 0;
  const bool clock_is_off = std::abs(behind_ns) > kWayNs + now.tai.half_width();
  Overlong overlong = overlong_now(engine, session, behind_ns, now_ns);
  Nanoseconds heard_ns = kLongAgo;
  profiles_.read(index, [&](const ClientProfile& profile) {
    if (profile.session_id != session.id) return;
    heard_ns = profile.last_tai_ns;
    const OverlongHold& last = profile.overlong;
    if (overlong.claim != kNil) return;
    if (last.ended_tai_ns == 0 || now_ns - last.ended_tai_ns > kEndedToldForNs) return;
    overlong = {kNil, last.held_us * kMicrosecond, last.predicted_us * kMicrosecond,
                last.ended_tai_ns};
  });
  const std::uint32_t young = young_awaited_hold(engine, session, now_ns);
  if (!std::ranges::binary_search(wanted_, session.id)) {
    const bool has_finding = clock_is_off || overlong.held_ns != 0;
    std::size_t& noted = has_finding ? others_ : young_;
    if ((!has_finding && young == kNil) || noted == kNotedMax) return;
    ++noted;
  }
  SessionFacts& facts = found_.emplace_back();
  facts.session_id = session.id;
  facts.client_id = session.client_id;
  facts.now_ns = now_ns;
  facts.heard_ns = heard_ns;
  facts.lease_left_ns = std::max<Nanoseconds>(session.lease_end_ns - now.tai.earliest, 0);
  facts.clock_off_ns = clock_is_off ? -behind_ns : 0;
  facts.name.assign(engine.keyring().name_of(session.client_id));
  facts.description.assign(engine.descriptions().of_session(index, session.id));
  note_holds(engine, session, facts);
  facts.held_ns = overlong.held_ns;
  facts.predicted_ns = overlong.predicted_ns;
  facts.is_long_awaited = overlong.is_long_awaited;
  facts.ended_ns = overlong.ended_ns;
  if (overlong.claim != kNil) copy_name(engine, overlong.claim, facts.overlong_lock);
  if (young != kNil) note_young_hold(engine, young, facts);
}

}  // namespace driftlock
