#include "src/lock/take_backs.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr Duration kAskAgain{200 * kMillisecond};

}  // namespace

TakeBacks::TakeBacks(Ledger& ledger, Outputs& out, Suspects& suspects, Sessions& sessions,
                     std::pmr::memory_resource* memory)
    : ledger_(ledger), out_(out), suspects_(suspects), sessions_(sessions), holds_(memory) {
  holds_.reserve(ledger.options.take_backs_max);
}

bool TakeBacks::begin(std::uint32_t lock, std::uint64_t token, Duration grace,
                      const ClockNow& now) {
  const std::uint32_t claim = ledger_.holder_under(lock, token);
  if (claim == kNil || !ledger_.locks.claim(claim).is_in_use()) return false;
  if (has(token)) return true;
  const std::uint32_t index = ledger_.locks.claim(claim).session;
  const Session& session = ledger_.sessions.at(index);
  if (!session.has_client() || holds_.size() == ledger_.options.take_backs_max) return false;
  const Duration patience =
      std::max(grace, Duration(session.term_ns())) + Duration(session.lock_delay_ms * kMillisecond);
  holds_.push_back({token, session.id, lock, index, Stage::kAsked, now.latest() + patience, {}});
  return true;
}

bool TakeBacks::has(std::uint64_t token) const {
  return std::ranges::count(holds_, token, &Hold::token) != 0;
}

bool TakeBacks::is_revoked(std::uint64_t token) const {
  const auto hold = std::ranges::find(holds_, token, &Hold::token);
  return hold != holds_.end() && hold->stage != Stage::kAsked;
}

std::uint64_t TakeBacks::digest_of_revoked(std::uint32_t session) const {
  std::uint64_t digest = 0;
  for (const Hold& hold : holds_) {
    if (hold.session == session && hold.stage != Stage::kAsked && is_held(hold))
      digest += digest_of_hold(hold.token);
  }
  return digest;
}

bool TakeBacks::is_held(const Hold& hold) const {
  const Session& session = ledger_.sessions.at(hold.session);
  return session.id == hold.session_id && session.state == SessionState::kActive &&
         ledger_.locks.in_use(hold.lock) &&
         ledger_.holder_of(hold.lock, hold.session, hold.token) != kNil;
}

void TakeBacks::turn(const ClockNow& now) {
  for (std::size_t i = holds_.size(); i-- > 0;) {
    if (follow(holds_[i], now)) continue;
    holds_[i] = holds_.back();
    holds_.pop_back();
  }
}

bool TakeBacks::follow(Hold& hold, const ClockNow& now) {
  if (!is_held(hold)) return false;
  const Session& session = ledger_.sessions.at(hold.session);
  const bool is_due = now.earliest() > hold.stage_ends;
  switch (hold.stage) {
    case Stage::kAsked:
      if (is_due) return revoke(hold);
      if (now.latest() < hold.asked_at + kAskAgain) return true;
      hold.asked_at = now.latest();
      out_.pushes.add(
          {.what = PushRef::What::kTakeBack, .session = hold.session, .token = hold.token});
      return true;
    case Stage::kRevoked:
      if (out_.losses.has(hold.session, hold.token)) return true;
      hold.stage = Stage::kHeard;
      hold.stage_ends =
          now.latest() + Duration(session.term_ns() + session.lock_delay_ms * kMillisecond);
      return true;
    case Stage::kHeard:
      if (is_due) static_cast<void>(suspects_.force_release(hold.lock, hold.token));
      return !is_due;
  }
  return false;
}

bool TakeBacks::revoke(Hold& hold) {
  hold.stage = Stage::kRevoked;
  out_.losses.add(hold.session, hold.token);
  if (!out_.losses.has(hold.session, hold.token)) {
    sessions_.leave_to_lease(hold.session);
    return false;
  }
  out_.pushes.revoked(hold.session, hold.token);
  return true;
}

}  // namespace driftlock
