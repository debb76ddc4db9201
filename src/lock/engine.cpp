#include "src/lock/engine.hpp"

#define XXH_INLINE_ALL  // records of a known size: the call would cost more than the hash
#include <xxhash.h>

#include <algorithm>
#include <array>

namespace driftlock {
namespace {

using wire::Op;
using wire::Reply;
using wire::Request;
using wire::Status;

// A bound on what one turn does besides serving packets, so that none takes long.
constexpr std::uint32_t kTimersPerTurn = 1024;

std::uint32_t digest_of(const void* bytes, std::size_t size) {
  return static_cast<std::uint32_t>(XXH3_64bits(bytes, size));
}

// Where the request names a lock, its hash stands for the key.
std::uint32_t digest_of(const Request& request, std::uint64_t key_hash) {
  if (key_hash == 0) return digest_of(&request, sizeof(request));
  return static_cast<std::uint32_t>(XXH3_64bits_withSeed(&request, wire::kKeyOffset, key_hash));
}

void begin_reply(const Request& request, Reply& reply) {
  reply = Reply{};
  reply.op = request.op;
  reply.slot = request.slot;
  reply.sequence = request.sequence;
  reply.mode = request.mode;
}

}  // namespace

Engine::Engine(const EngineOptions& options, const Keyring& keyring,
               std::pmr::memory_resource* memory)
    : ledger_(options, keyring, memory),
      out_(ledger_, memory),
      authority_(ledger_, memory),
      claims_(ledger_, out_, authority_, memory),
      path_reports_(ledger_.sessions),
      queues_(ledger_, out_, authority_, claims_),
      suspects_(ledger_, out_, authority_, claims_),
      sessions_(ledger_, out_, authority_, claims_, queues_, memory),
      take_backs_(ledger_, out_, suspects_, sessions_, memory),
      transfers_(ledger_, authority_, claims_, queues_, sessions_, memory),
      kept_(ledger_, out_, authority_, claims_, queues_, sessions_),
      suspensions_(ledger_, out_, authority_, kept_),
      rights_(ledger_, out_, claims_, queues_, sessions_),
      locking_(ledger_, out_, authority_, claims_, queues_, suspects_, take_backs_, transfers_,
               kept_),
      kept_requests_(ledger_, authority_, claims_, queues_, rights_, kept_),
      questions_(ledger_, authority_, rights_, locking_, kept_requests_),
      answers_(ledger_, authority_, claims_, take_backs_) {
  DRIFTLOCK_ASSERT(options.epoch > 0 && options.epoch < (1U << 23));
  DRIFTLOCK_ASSERT(options.term_min_ns > 0 && options.term_min_ns <= options.term_default_ns &&
                   options.term_default_ns <= options.term_max_ns);
}

void Engine::advance(const ClockReading& reading, Nanoseconds unread_ns) {
  // A lost bound may cover a step that is not counted yet, so no timer goes by it.
  static constexpr ClockReading kNoTime;
  const ClockReading& now = reading.state == ClockState::kLost ? kNoTime : reading;
  ledger_.trail.turn(now);
  follow_clock(now);
  if (ledger_.resumes.is_in_use()) suspensions_.turn(now);
  sessions_.turn(now, unread_ns, kTimersPerTurn);
  claims_.waits.turn(now, kTimersPerTurn, [&](std::uint32_t claim) {
    queues_.end(claim, Status::kTimeout, true);
    queues_.serve(now);
  });
  claims_.early.turn(now, kTimersPerTurn);
  if (claims_.yields.any() && now.state != ClockState::kLost) claims_.yields.turn(ClockNow(now));
  if (take_backs_.any() && now.state != ClockState::kLost) take_backs_.turn(ClockNow(now));
  queues_.serve(now);
  sessions_.give_back_claims(now);
  if (ledger_.kept.any()) kept_.turn(now, [&](KeptHold& hold) { suspensions_.check(hold, now); });
  queues_.resume(now);
  authority_.roster.turn(
      now, [&](std::uint16_t slot) { return authority_.ownership.is_settled(now, slot); });
  if (now.state != ClockState::kLost) {
    ledger_.changes.turn(now.tai.earliest, [this](std::uint32_t session, std::uint64_t place) {
      out_.pushes.call(session, place);
    });
  }
  update_gauges(now);
  DRIFTLOCK_ASSERT_IN_TESTS(ledger_.is_consistent());
}

wire::OpenReply Engine::open(std::uint64_t client_id, const SecretKey& client_key,
                             const wire::OpenRequest& request, const RequestContext& context) {
  // Before its first session nobody can know this incarnation's epoch either.
  const bool is_first = ledger_.sessions.used() == (ledger_.kept.keeper() == kNil ? 0 : 1);
  const std::uint32_t known = ledger_.options.epoch - (is_first ? 1 : 0);
  const auto [first_skipped, skipped_end] = ledger_.options.skipped_epochs;
  const bool is_skipped =
      context.client_epoch >= first_skipped && context.client_epoch < skipped_end;
  if (ledger_.options.past_unconfirmed && (context.client_epoch > known || is_skipped) &&
      ledger_.keyring.may_lock(client_id)) {
    out_.gauges.unknown_epoch.set(context.client_epoch);
    authority_.ownership.stop_granting();
  }
  return sessions_.open(client_id, client_key, request, context);
}

wire::SlotMapReply Engine::first_map(const wire::SlotMapRequest& request,
                                     std::span<wire::More> more) {
  wire::SlotMapReply reply;
  reply.op = request.op;
  reply.slot = wire::kNoSlot;
  authority_.ownership.write_map(request, more, reply);
  return reply;
}

std::uint32_t Engine::witness(std::uint64_t client_id, const wire::WitnessRecord& report,
                              const ClockReading& now) {
  if (report.has_closed != 0) {
    authority_.windows.take_farewell(client_id, report.client_life);
    return kNil;
  }
  const std::uint32_t session = sessions_.witness(client_id, report.client_life, report.fate);
  queues_.serve(now);
  sessions_.give_back_claims(now);  // now: an idle node may sleep before its next turn
  return session;
}

std::uint64_t Engine::prefetch(std::uint32_t session, const Request& request) const {
  ledger_.sessions.prefetch_slot(session, request.slot);
  if (!names_lock(request)) return 0;
  const std::uint64_t hash = ledger_.locks.hash(lock_named_by(request));
  ledger_.locks.prefetch_index(hash, ledger_.sessions.at(session).claims);
  return hash;
}

[[gnu::flatten]] void Engine::handle(std::uint32_t session, const Request& request,
                                     std::uint64_t key_hash, const RequestContext& context,
                                     Reply& reply) {
  begin_reply(request, reply);
  if (request.op != Op::kAcquire && request.op != Op::kRelease) [[unlikely]] {
    if (!wire::uses_slot(request.op))
      return questions_.tell(session, request, key_hash, context, reply);
    if (request.op == Op::kAcquireGroup) {  // without the records that name its locks
      reply.status = Status::kBadRequest;
      return;
    }
  }
  const std::uint32_t digest = digest_of(request, key_hash);
  if (!admit(session, request, digest, context, reply)) return;
  RequestSlot& slot = begin(session, request, digest, context);
  if (!rights_.may(session, request)) {
    slot.status = Status::kDenied;
  } else if (key_hash == 0 ||
             authority_.ownership.serves(lock_named_by(request), context.now, slot)) {
    serve(session, request, key_hash, slot, context);
    queues_.serve(context.now);
  }
  answers_.write(session, slot, reply);
  if ((request.flags & wire::kGrantAgain) != 0)
    grant_again(session, request, key_hash, context.now, reply);
}

void Engine::serve(std::uint32_t session, const Request& request, std::uint64_t key_hash,
                   RequestSlot& slot, const RequestContext& context) {
  const ClockReading& now = context.now;
  switch (request.op) {
    case Op::kAcquire:
      return locking_.acquire(session, wire::as<wire::AcquireRequest>(request), key_hash, slot,
                              now);
    case Op::kRelease:
      return locking_.release(session, wire::as<wire::ReleaseRequest>(request), key_hash, slot,
                              now);
    case Op::kConvert:
      return locking_.convert(session, wire::as<wire::ConvertRequest>(request), key_hash, slot,
                              now);
    case Op::kReclaim:
      return locking_.reclaim(session, wire::as<wire::ReclaimRequest>(request), key_hash, slot,
                              now);
    case Op::kRenew:
      return sessions_.renew(session, wire::as<wire::RenewRequest>(request), slot, now);
    case Op::kCancel:
      return locking_.cancel(session, wire::as<wire::CancelRequest>(request), slot, now);
    case Op::kPlace:
      return locking_.leave(session, wire::as<wire::LeaveRequest>(request));
    case Op::kAdvance:
      return locking_.keep(session, wire::as<wire::KeepRequest>(request), key_hash, slot, now);
    case Op::kRecall:
      return locking_.give_back_unused(session, wire::as<wire::GiveBackRequest>(request), key_hash,
                                       slot, now);
    case Op::kProbeReport:
      slot.status = path_reports_.accept(session, wire::as<wire::ProbeReport>(request), context);
      return;
    case Op::kClose:
      return sessions_.end(session);
    case Op::kAcquireItem:  // without the records that list its items
      slot.status = Status::kBadRequest;
      return;
    default:
      DRIFTLOCK_ASSERT(false && "the table says that it uses a slot");
  }
}

void Engine::handle_group(std::uint32_t session, const Request& request, std::span<wire::More> more,
                          const RequestContext& context, Reply& reply) {
  begin_reply(request, reply);
  if (!wire::uses_slot(request.op)) {
    return questions_.tell_more(session, request, more, context, reply);
  }
  std::array<std::uint8_t, wire::kOpsMax * sizeof(wire::More::body)> names;
  std::size_t names_bytes = (request.flags & wire::kNamesInKey) != 0 ? request.key.size() : 0;
  std::copy_n(request.key.begin(), names_bytes, names.begin());
  for (wire::More& record : more) {
    std::copy(record.body.begin(), record.body.end(), names.begin() + names_bytes);
    names_bytes += record.body.size();
    record = wire::More{};
  }
  const std::uint32_t digest =
      digest_of(&request, sizeof(request)) ^ digest_of(names.data(), names_bytes);
  if (admit(session, request, digest, context, reply)) {
    RequestSlot& slot = begin(session, request, digest, context);
    GroupLocks members;
    const auto& group = wire::as<wire::AcquireGroupRequest>(request);
    const bool fits = more.size() >= wire::more_records(group.lock_count);
    if (request.op == Op::kReclaim) {
      reclaim_many(session, request.flags, {names.data(), names_bytes}, slot, context.now);
    } else if (request.op == Op::kAcquireItem) {
      acquire_item(session, request, {names.data(), names_bytes}, slot, context.now);
    } else if (fits && claims_.groups.parse(group, {names.data(), names_bytes}, members)) {
      acquire_group(session, group, {members.data(), group.lock_count}, slot, context.now);
      queues_.serve(context.now);
    } else {
      slot.status = Status::kBadRequest;
    }
    answers_.write(session, slot, reply);
  }
  // What is repeated may pass for the group's by its digest, and be another operation.
  const bool has_tokens = reply.status == Status::kOk || reply.status == Status::kWrongOwner ||
                          reply.status == Status::kCancelled;
  if (has_tokens && reply.op == Op::kAcquireGroup)
    claims_.groups.write_grants(ledger_.sessions.slot(session, request.slot), more);
}

// Stops at the first refusal. The answer is the number of reclaimed holds, or that refusal if there
// is none.
void Engine::reclaim_many(std::uint32_t session, std::uint8_t flags,
                          std::span<const std::uint8_t> entries, RequestSlot& slot,
                          const ClockReading& now) {
  std::uint64_t count = 0;
  slot.status = Status::kBadRequest;
  for (wire::ReclaimRequest each; wire::next_reclaim(entries, each); ++count) {
    const LockKey name = lock_named_by(each);
    each.flags = flags;
    slot.status = Status::kDenied;
    if (rights_.may(session, wire::as<Request>(each)) &&
        authority_.ownership.serves(name, now, slot)) {
      locking_.reclaim(session, each, ledger_.locks.hash(name), slot, now);
      queues_.serve(now);
    }
    // Only the answer to a single reclaim has room for a new ticket.
    if (slot.status == Status::kOk && slot.granted.ticket != each.ticket)
      slot.status = Status::kDenied;
    if (slot.status != Status::kOk) break;
  }
  if (count == 0) return;
  slot.status = Status::kOk;
  slot.granted = {count, 0};
}

void Engine::acquire_group(std::uint32_t session, const wire::AcquireGroupRequest& request,
                           std::span<const GroupLock> members, RequestSlot& slot,
                           const ClockReading& now) {
  for (const GroupLock& member : members) {
    const Access wanted = member.permits == kRwPermits ? Access::kWrite : Access::kRead;
    if (!rights_.may(session, member.name.namespace_id, wanted)) {
      slot.status = Status::kDenied;
      return;
    }
    if (!authority_.ownership.serves(member.name, now, slot)) return;
  }
  claims_.groups.acquire(session, request, members, slot, now);
  if (slot.status == Status::kOk && slot.state == SlotState::kAnswered) {
    Session& extended = ledger_.sessions.at(session);
    authority_.leases.extend(extended, now, extended.term_us);
  }
}

// The answer that had the early grant was probably lost. If the slot moved, nobody would free it.
[[gnu::noinline]] void Engine::recall_missed_grant(std::uint32_t session, const Request& release,
                                                   const ClockReading& now) {
  if (!ledger_.options.has_peers || !names_lock(release)) return;
  const LockKey name = lock_named_by(release);
  const std::uint32_t lock = ledger_.locks.find(ledger_.locks.hash(name), name);
  const std::uint32_t claim = lock == kNil ? kNil : claims_.early.on(lock);
  if (claim != kNil && ledger_.locks.claim(claim).session == session)
    claims_.early.want_back(lock, now);
}

bool Engine::admit(std::uint32_t session_index, const Request& request, std::uint32_t digest,
                   const RequestContext& context, Reply& reply) {
  const Session& session = ledger_.sessions.at(session_index);
  if (ledger_.resumes.is_in_use()) [[unlikely]]
    suspensions_.hear(session_index, context.now);
  if (request.slot >= session.slot_count) {
    // A session that has ended may have been wide.
    reply.status =
        session.state == SessionState::kActive ? Status::kBadRequest : Status::kNoSession;
    return false;
  }
  const RequestSlot& slot = ledger_.sessions.slot(session_index, request.slot);
  if (request.sequence == slot.sequence && slot.state != SlotState::kEmpty) {
    if (slot.state == SlotState::kCancelledAhead) {
      reply.status = Status::kCancelled;
    } else if (slot.digest != digest) {
      reply.status = Status::kFalseRepeat;
    } else {
      answers_.write(session_index, slot, reply);
      if (request.op == Op::kRelease && (request.flags & wire::kGrantAgain) != 0)
        recall_missed_grant(session_index, request, context.now);
    }
    return false;
  }
  // A lease that has run out is ended by its timer; nothing may come in between.
  if (session.state != SessionState::kActive ||
      sessions_.has_expired(session_index, context.now.tai.earliest,
                            context.received.tai.earliest)) {
    reply.status = Status::kNoSession;
    return false;
  }
  if (request.sequence != slot.sequence + 1 || slot.state == SlotState::kWaiting) {
    const auto ahead = static_cast<std::int32_t>(request.sequence - slot.sequence);
    reply.status = ahead <= 0 ? Status::kStaleSequence : Status::kMisordered;
    return false;
  }
  return true;
}

RequestSlot& Engine::begin(std::uint32_t session_index, const Request& request,
                           std::uint32_t digest, const RequestContext& context) {
  Session& session = ledger_.sessions.at(session_index);
  session.peer = context.peer;
  if (context.client_time_ns != 0 && context.received.state != ClockState::kLost) {
    // The estimate is the most certain that the node has, the cluster's where that is better; the
    // middle of the bound moves with whatever the bound is widened by.
    const ClockReading& at = context.received;
    session.clock_floor.record(at.tai.contains(at.estimate_ns) ? at.estimate_ns : at.tai.middle(),
                               context.client_time_ns);
  }
  RequestSlot& slot = ledger_.sessions.slot(session_index, request.slot);
  DRIFTLOCK_ASSERT_IN_TESTS(request.sequence == slot.sequence + 1 &&
                            slot.state != SlotState::kWaiting);
  ledger_.groups.release(slot);
  slot.sequence = request.sequence;
  slot.digest = digest;
  slot.op = request.op;
  slot.mode = request.mode;
  slot.status = Status::kOk;
  slot.state = SlotState::kAnswered;
  slot.granted = {};
  slot.waiter = kNil;
  return slot;
}

bool Engine::next_push(Push& push) {
  while (!out_.pushes.empty()) {
    if (answers_.write(out_.pushes.take(), push)) return true;
  }
  return false;
}

void Engine::set_duties(const Duties* duties) {
  authority_.roster.follow(authority_.ownership.duties(), *duties);
  authority_.ownership.set_duties(duties);
  ledger_.own_slots = kSlotCount - static_cast<std::uint32_t>(std::ranges::count(
                                       duties->slots, DutyState::kForeign, &SlotDuty::state));
  // The new duties may allow grants to waiters, so their queues are served again.
  if (ledger_.waiters() != 0) ledger_.vacancies.put_off();
  transfers_.follow_duties();
  kept_.follow_duties();
  if (std::ranges::count(duties->slots, DutyState::kMoving, &SlotDuty::state) == 0) {
    authority_.leases.end_hand_over();
  }
}

bool Engine::inherit(std::uint16_t slot, std::span<const HandedClaim> holders, Duties& duties,
                     const ClockReading& now) {
  if (now.state == ClockState::kLost) return false;
  const auto is_taken_in = [this](const HandedClaim& claim) {
    const std::uint64_t hash = ledger_.locks.hash(claim.name());
    return locking_.is_held(hash, claim.name(), claim.token) || transfers_.take_in(claim);
  };
  if (!std::ranges::all_of(holders, is_taken_in)) {
    forget_taken_in(now);
    return false;
  }
  duties.slots[slot].handed_over = true;
  authority_.ownership.review_duties();
  ledger_.vacancies.put_off();
  transfers_.follow_duties();
  return true;
}

void Engine::follow_restart(Nanoseconds earlier_leases_end_ns, RestartWindows& windows) {
  authority_.ownership.follow_restart(earlier_leases_end_ns, windows);
  for (std::unique_ptr<ReclaimWindow>& window : windows) {
    if (window != nullptr) open_window(window);
  }
}

void Engine::know_kept(const std::bitset<kSlotCount>& slots, Duties& duties) {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    if (slots[slot]) duties.slots[slot].awaits_kept = false;
  }
  authority_.ownership.review_duties();
  if (ledger_.waiters() != 0) ledger_.vacancies.put_off();
}

void Engine::forget_taken_in(const ClockReading& now) {
  transfers_.forget();
  queues_.serve(now);
}

std::uint32_t Engine::drop_foreign(std::uint32_t cursor, std::uint32_t records,
                                   const ClockReading& now) {
  const std::uint32_t reached =
      visit_locks(cursor, records, [&](std::uint32_t lock) { transfers_.drop_foreign(lock, now); });
  if (reached >= ledger_.locks.locks_max()) authority_.ownership.forget_returned();
  return reached;
}

std::uint32_t Engine::ask_sessions(std::uint32_t cursor, std::uint32_t records) {
  const std::uint32_t end = cursor + std::min(records, ledger_.sessions.capacity() - cursor);
  for (; cursor < end && !out_.pushes.crowded(); ++cursor) {
    const bool active = ledger_.sessions.at(cursor).state == SessionState::kActive;
    if (!active || authority_.leases.is_fixed(cursor)) continue;
    out_.pushes.ask_renewal(cursor, 0);
  }
  return cursor;
}

void Engine::update_gauges(const ClockReading& now) {
  out_.gauges.sessions_active.set(ledger_.sessions.active());
  out_.gauges.sessions_wide.set(ledger_.sessions.wide_sessions());
  out_.gauges.locks_in_use.set(ledger_.locks.locks_in_use());
  out_.gauges.waiters.set(ledger_.waiters());
  out_.gauges.pooled_claims.set(ledger_.locks.claims_in_use());
  out_.gauges.holders.set(ledger_.holders());
  out_.gauges.tokens_used.set(authority_.ownership.tokens_used());
  ledger_.locks.expire_reserve(now.tai.earliest);
  out_.gauges.places_kept.set(ledger_.locks.reserve().kept());
  const SlotOwnership& ownership = authority_.ownership;
  const Nanoseconds ready_after_ns = ownership.ready_after();
  out_.gauges.ready_after_tai_ns.set(
      static_cast<std::uint64_t>(std::max<Nanoseconds>(0, ready_after_ns)));
  const Nanoseconds any_lock_ns = ownership.any_lock_until();
  out_.gauges.any_lock_tai_ns.set(
      static_cast<std::uint64_t>(std::max<Nanoseconds>(0, any_lock_ns)));
  const bool grants = now.tai.earliest > any_lock_ns && ownership.may_grant(now) == Status::kOk &&
                      (!ownership.awaits_kept() || ledger_.options.has_peers);
  if (!std::exchange(grants_, grants) && grants) authority_.roster.hurry();  // to list its slots
  const bool is_ready = grants && now.tai.earliest > ready_after_ns;
  out_.gauges.ready.set(is_ready ? 1 : 0);
  expects_reclaims_ = !is_ready || now.tai.earliest <= ownership.earlier_leases_end();
}

}  // namespace driftlock
