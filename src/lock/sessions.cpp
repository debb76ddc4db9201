#include "src/lock/sessions.hpp"

#include <algorithm>
#include <utility>

#include "src/lock/audit.hpp"

namespace driftlock {
namespace {

using wire::Status;

constexpr std::uint32_t kClaimsPerTurn = 256;  // given back of ended sessions in one turn

// How the holds of an ended session end. Only a failed hand-over ends a session without a client
// before its lease is over.
HoldStep end_of_holds(const Session& session, const SessionTable::Origin& origin, bool can_renew,
                      const ClockReading& now) {
  if (origin.has_died) return HoldStep::kDied;
  if (origin.is_withdrawn) return HoldStep::kWithdrawn;
  if (session.lease_end_ns < now.tai.earliest)
    return can_renew ? HoldStep::kExpired : HoldStep::kNotServed;
  return session.has_client() ? HoldStep::kReleased : HoldStep::kMoved;
}

}  // namespace

Sessions::Sessions(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims,
                   Queues& queues, std::pmr::memory_resource* memory)
    : ledger_(ledger),
      out_(out),
      authority_(authority),
      claims_(claims),
      queues_(queues),
      timers_(ledger.options.sessions.sessions_max, memory),
      gate_(ledger.options.node_secret, ledger.options.ticket_key, ledger.sessions, memory),
      share_(derive_key(ledger.options.node_secret, "driftlock v1 key share")) {}

wire::OpenReply Sessions::open(std::uint64_t client_id, const SecretKey& client_key,
                               const wire::OpenRequest& request, const RequestContext& context) {
  wire::OpenReply reply;
  const auto name_service = [&] {
    wire::as<wire::CookieReply>(reply).is_single = ledger_.options.has_peers ? 0 : 1;
    wire::as<wire::CookieReply>(reply).service = authority_.ownership.service();
  };
  // A node that its cluster has left behind must not pass for a second service.
  if (!ledger_.options.has_peers) name_service();
  if (context.now.state == ClockState::kLost) {
    reply.status = Status::kClockLost;
    return reply;
  }
  if (!authority_.ownership.can_promise(context.now) ||
      !authority_.leases.can_begin(request, context.now)) {
    reply.status = Status::kNotReady;
    return reply;
  }
  if (ledger_.keyring.must_encrypt(client_id) && (request.flags & wire::kEncrypted) == 0) {
    reply.status = Status::kDenied;
    return reply;
  }
  const std::optional<std::uint32_t> admitted =
      gate_.admit({client_id, request, context}, authority_.ownership.duties());
  if (!admitted) {
    reply.status = Status::kCookie;
    name_service();
    reply.cookie = gate_.cookie_for({client_id, request, context});
    // Like the cookie, the pass reaches only a client at this address.
    if (ledger_.options.clustered && (request.flags & wire::kWithPass) != 0) {
      reply.features = wire::kMapsAtOpen;
      reply.pass = gate_.pass_for({client_id, request, context});
    }
    return reply;
  }
  std::uint32_t index = *admitted;
  if (index == kNil &&
      !ledger_.clients.may_open(client_id, ledger_.options.sessions_per_client_max)) {
    reply.status = Status::kQuota;
    return reply;
  }
  if (index == kNil) index = begin(client_id, client_key, request, context);
  if (index == kNil) {
    reply.status = Status::kFull;
    return reply;
  }
  return accept({client_id, request, context}, index);
}

wire::OpenReply Sessions::accept(const OpenGate::Open& open, std::uint32_t index) const {
  const wire::OpenRequest& request = open.request;
  const Session& session = ledger_.sessions.at(index);
  wire::OpenReply reply;
  reply.slots = session.slot_count;
  reply.session_id = session.id;
  reply.node_nonce = node_nonce(session, request.client_nonce);
  reply.term_ns = session.term_ns();
  reply.lease_end_ns = session.lease_end_ns;
  reply.features = wire::kRequiredFeatures | wire::kRanksWaits;
  if (ledger_.options.sessions.wide_sessions_max != 0) reply.features |= wire::kAddsSlots;
  reply.hold_max_ms = ledger_.namespaces.options(request.namespace_id).hold_max_ms;
  if (ledger_.options.clustered) {
    reply.features |= wire::kGivesPasses;
    reply.pass = gate_.pass_for(open);
  }
  if (authority_.ownership.awaits_former_sessions()) reply.features |= wire::kAwaitsReclaims;
  if (ledger_.options.takes_segments) reply.features |= wire::kTakesSegments;
  if (SessionTable::is_encrypted(session.id)) set_public_key(reply, share_.public_key());
  if (is_for_aes_gcm(session.key)) reply.features |= wire::kUsesAesGcm;
  return reply;
}

std::uint32_t Sessions::begin(std::uint64_t client_id, const SecretKey& client_key,
                              const wire::OpenRequest& request, const RequestContext& context) {
  const bool encrypted = (request.flags & wire::kEncrypted) != 0;
  const std::uint32_t index = ledger_.sessions.allocate(encrypted);
  if (index == kNil) return kNil;
  Session& session = ledger_.sessions.at(index);
  session.client_id = client_id;
  ledger_.sessions.origin(session) = {wire::load<std::uint64_t>(request.client_nonce.data()),
                                      static_cast<std::uint32_t>(fingerprint(client_key))};
  ledger_.sessions.index_by_life(index);
  out_.gauges.arrivals.note(ledger_.sessions.origin(session).client_life, context.now.tai.middle());
  session.slot_count = static_cast<std::uint8_t>(
      std::clamp<std::uint32_t>(request.slots, 1, ledger_.sessions.slots_per_session()));
  session.peer = context.peer;
  ledger_.resumes.session_began(index, request.resume_root);
  claims_.early.note_session(index, (request.flags & wire::kTakesAdvances) != 0);
  out_.losses.begin(index, (request.flags & wire::kHearsLosses) != 0);
  session.key = derive_session_key(client_key, request.client_nonce,
                                   node_nonce(session, request.client_nonce), session.id);
  if (encrypted) {
    session.key = share_.agree(session.key, public_key_of(request)).value_or(nobodys_key(session));
    if ((request.flags & wire::kOffersAesGcm) != 0 && has_aes_gcm())
      session.key = for_aes_gcm(session.key);
  }
  authority_.leases.begin(index, session, request, context.now);
  timers_.schedule(index, authority_.leases.steady(session.lease_end_ns));
  gate_.note_begun({client_id, request, context}, session.id);
  ledger_.clients.session_began(index, client_id);
  return index;
}

std::uint32_t Sessions::stand_in_for(std::uint64_t client_id) {
  const std::uint32_t index = ledger_.sessions.allocate();
  if (index == kNil) return kNil;
  Session& session = ledger_.sessions.at(index);
  session.client_id = client_id;
  session.slot_count = 0;
  session.lease_end_ns = kNever;
  session.key = nobodys_key(session);
  ledger_.clients.session_stands_in(index, client_id);
  authority_.roster.session_began(index);
  return index;
}

std::uint32_t Sessions::open_keeper() {
  const std::uint32_t index = ledger_.sessions.allocate();
  if (index == kNil) return kNil;
  ledger_.sessions.ended();
  Session& session = ledger_.sessions.at(index);
  session.state = SessionState::kKeeper;
  session.lease_end_ns = kLongAgo;  // no horizon and no roster need to cover it
  session.key = nobodys_key(session);
  return index;
}

void Sessions::set_end(std::uint32_t session, Nanoseconds end_ns) {
  ledger_.sessions.at(session).lease_end_ns = end_ns;
  timers_.schedule(session, authority_.leases.steady(end_ns));
}

void Sessions::clock_was_set(Nanoseconds by_ns) {
  for (std::uint32_t i = 0; i < ledger_.sessions.used(); ++i) {
    Session& session = ledger_.sessions.at(i);
    const bool lasts =
        session.state == SessionState::kActive || session.state == SessionState::kDelayed;
    // A client that does not hear of losses lets its lease grow by a step back.
    if (lasts && by_ns < 0 && session.has_client() && !out_.losses.are_heard(i)) {
      authority_.leases.want_horizon(session, session.lease_end_ns);
      authority_.roster.relist(i);
      continue;
    }
    session.lease_end_ns = after_setting(session.lease_end_ns, by_ns);  // late answers tell it, too
  }
}

void Sessions::renew(std::uint32_t index, const wire::RenewRequest& request, RequestSlot& slot,
                     const ClockReading& now) {
  if (now.state == ClockState::kLost) {
    slot.status = Status::kClockLost;  // a lease end that cannot be judged must not be promised
    return;
  }
  Session& session = ledger_.sessions.at(index);
  const std::uint64_t client_life = ledger_.sessions.origin(session).client_life;
  out_.gauges.arrivals.note(client_life, now.tai.middle());
  if (authority_.leases.note_renewal(index)) {
    out_.gauges.hearing.note(client_life, now.tai.middle());
    out_.gauges.answers_arrived.add();
  }
  if (!authority_.ownership.owns_anything(now)) {
    slot.status = Status::kWrongOwner;  // the next owner would not know of the extension
    return;
  }
  slot.granted.token = out_.losses.next(index, request.heard_loss);
  slot.evictions = claims_.waits.tell_evictions(index);
  ledger_.sessions.widen(index, request.slots);
  out_.gauges.holds_repaired.add(request.repairs);
  authority_.leases.want_term(index, request.term_ns);
  session.term_us = authority_.roster.allow_term(index, authority_.leases.wanted_us(index));
  authority_.leases.extend(session, now, session.term_us);
}

void Sessions::turn(const ClockReading& now, Nanoseconds unread_ns, std::uint32_t budget) {
  timers_.advance(authority_.leases.steady(now.tai.earliest), budget, [&](std::uint32_t session) {
    lease_passed(session, now, unread_ns);
    queues_.serve(now);
  });
}

// The session's lease timer has fired. The lease was renewed meanwhile, has ended, or has ended
// along with its lock delay.
void Sessions::lease_passed(std::uint32_t index, const ClockReading& now, Nanoseconds unread_ns) {
  Session& session = ledger_.sessions.at(index);
  const Nanoseconds delay_ns = Nanoseconds{session.lock_delay_ms} * kMillisecond;
  const Nanoseconds end_ns = saturating_add(session.lease_end_ns, delay_ns);
  if (session.state == SessionState::kActive) {
    const Nanoseconds now_ns = now.tai.earliest;
    if (!has_expired(index, now_ns, saturating_add(now_ns, -unread_ns))) {
      timers_.schedule(index, authority_.leases.steady(std::max(session.lease_end_ns, now_ns)));
      return;
    }
    out_.gauges.sessions_expired.add();
    audit_end(ledger_.options.audit, AuditEvent::Kind::kExpired, ledger_, index);
    if (delay_ns == 0) return end(index);
    leave_to_lease(index);
  }
  if (session.state != SessionState::kDelayed) return;
  if (end_ns >= now.tai.earliest) {
    timers_.schedule(index, authority_.leases.steady(end_ns));
  } else {
    end(index);
  }
}

std::uint32_t Sessions::witness(std::uint64_t client_id, std::uint64_t client_life,
                                wire::Fate fate) {
  std::uint32_t newest = kNil;
  ledger_.sessions.visit_incarnation(client_id, client_life, [&](std::uint32_t index) {
    const Session& session = ledger_.sessions.at(index);
    if (authority_.leases.is_fixed(index)) return;  // it is meant to outlive its program
    const bool has_died = fate == wire::Fate::kDied || fate == wire::Fate::kGone;
    if (session.state == SessionState::kActive && has_died) {
      out_.gauges.sessions_died.add();
      ledger_.sessions.origin(session).has_died = true;
      audit_end(ledger_.options.audit, AuditEvent::Kind::kDied, ledger_, index);
      leave_to_lease(index);
    }
    if (session.state == SessionState::kDelayed && fate == wire::Fate::kGone) end(index);
    if (session.state == SessionState::kActive) newest = index;
  });
  if (fate == wire::Fate::kGone) authority_.windows.take_death(client_id, client_life);
  return newest;
}

void Sessions::leave_to_lease(std::uint32_t index) {
  Session& session = ledger_.sessions.at(index);
  ledger_.sessions.ended();
  if (session.has_client()) ledger_.clients.session_ended(index);
  session.state = SessionState::kDelayed;
  queues_.end_all_of(index, Status::kSessionEnded);
}

void Sessions::end(std::uint32_t index) {
  Session& session = ledger_.sessions.at(index);
  if (session.state == SessionState::kActive) {
    ledger_.sessions.ended();
    if (session.has_client()) ledger_.clients.session_ended(index);
  }
  session.state = SessionState::kEnding;
  authority_.roster.relist(index);
  ledger_.suspects.remove(index);
  out_.losses.end(index);
  timers_.cancel(index);
  session.next = std::exchange(ending_, index);
  ledger_.namespaces.session_ended(index);
  queues_.end_all_of(index, Status::kSessionEnded);
}

void Sessions::give_back_claims(const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  std::uint32_t budget = kClaimsPerTurn;
  while (ending_ != kNil) {
    const std::uint32_t index = ending_;
    const Session& session = ledger_.sessions.at(index);
    const bool can_renew = now.state != ClockState::kLost && authority_.ownership.can_promise(now);
    const HoldStep how = end_of_holds(session, ledger_.sessions.origin(session), can_renew, now);
    while (!session.claims.empty()) {
      if (budget-- == 0) return;
      const std::uint32_t claim = locks.last_of_session(session.claims);
      if (!locks.claim(claim).holds()) {
        queues_.end(claim, Status::kSessionEnded, true);
      } else if (locks.claim(claim).granted_early()) {
        // A client that has failed may have used its early grant without saying so.
        if (how != HoldStep::kReleased && session.has_client()) ledger_.note_step(claim, how);
        claims_.early.drop(claim);
      } else {
        claims_.holds.give_back(claim, now, 0, false, how);
      }
      queues_.serve(now);
    }
    ending_ = session.next;
    forget_groups(index);
    ledger_.resumes.session_ended(index);
    ledger_.sessions.linger(index);
  }
}

void Sessions::forget_groups(std::uint32_t index) {
  for (std::uint8_t i = 0; i < ledger_.sessions.at(index).slot_count; ++i) {
    RequestSlot& slot = ledger_.sessions.slot(index, i);
    if (slot.op != wire::Op::kAcquireGroup || slot.group == kNil) continue;
    ledger_.groups.release(slot);
    if (slot.status != Status::kCancelled) slot.status = Status::kSessionEnded;
  }
}

KeyAge Sessions::key_age(const Session& session) const {
  const bool in_clear = !SessionTable::is_encrypted(session.id);
  if (in_clear && ledger_.keyring.must_encrypt(session.client_id)) return KeyAge::kWithdrawn;
  return ledger_.keyring.age_of(session.client_id,
                                ledger_.sessions.origin(session).key_fingerprint);
}

// A key that no client knows, so that the session accepts no request.
SecretKey Sessions::nobodys_key(const Session& session) const {
  return derive_session_key(ledger_.options.node_secret, {}, {}, session.id);
}

wire::Bytes16 Sessions::node_nonce(const Session& session,
                                   const wire::Bytes16& client_nonce) const {
  struct [[gnu::packed]] {
    std::uint8_t label = 'N';
    std::uint64_t session_id = 0;
    wire::Bytes16 client_nonce{};
  } message;
  message.session_id = session.id;
  message.client_nonce = client_nonce;
  return compute_mac(ledger_.options.node_secret,
                     {reinterpret_cast<const std::uint8_t*>(&message), sizeof(message)});
}

}  // namespace driftlock
