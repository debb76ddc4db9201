#include "src/lock/failover/transfers.hpp"

#include <algorithm>
#include <utility>

namespace driftlock {

using wire::Status;

// The token from before a conversion, which the client may still use if the conversion was the last
// request in its request slot.
std::uint64_t Transfers::former_token(const Claim& holder) const {
  for (const std::span<RequestSlot> part : ledger_.sessions.all_slots(holder.session)) {
    for (const RequestSlot& slot : part) {
      if (slot.op != wire::Op::kConvert || slot.state != SlotState::kAnswered) continue;
      if (slot.granted.token != holder.token || slot.former_low == kNil) continue;
      return ledger_.far_tokens.before(slot.granted.token, slot.former_low);
    }
  }
  return 0;
}

bool Transfers::describe(std::uint32_t lock, std::uint32_t holder, HandedClaim& claim) {
  const Claim& from = ledger_.locks.claim(holder);
  if (from.depth == 0 || ledger_.is_keepers(from)) return false;
  claim.client_id = ledger_.sessions.at(from.session).client_id;
  claim.token = from.token;
  claim.former_token = from.granted_early() ? from.token : former_token(from);
  claim.permits = from.permits;
  // A semaphore that was cut may have more holders than its size.
  claim.permits_max =
      std::max(ledger_.locks.lock(lock).permits_max, ledger_.locks.lock(lock).permits_used);
  claim.namespace_id = ledger_.locks.namespace_of(lock);
  claim.key_length = static_cast<std::uint8_t>(ledger_.locks.copy_key(lock, claim.key));
  const Nanoseconds end_s =
      saturating_add(authority_.leases.end_to_hand_over(from.session), kSecond - 1) / kSecond;
  claim.end_s = std::in_range<std::uint32_t>(end_s) ? static_cast<std::uint32_t>(end_s) : 0;
  return true;
}

std::uint32_t Transfers::stand_in_for(std::uint64_t client_id, Nanoseconds end_ns) {
  const bool scarce = stand_ins_.size() >= kEndsApartMax ||
                      ledger_.sessions.active() > ledger_.sessions.capacity() / 2;
  for (StandIn& each : stand_ins_) {
    if (each.client_id != client_id || (each.end_ns != end_ns && !scarce)) continue;
    each.end_ns = std::max(each.end_ns, end_ns);
    return each.session;
  }
  const std::uint32_t session = sessions_.stand_in_for(client_id);
  if (session != kNil) stand_ins_.push_back({client_id, end_ns, session});
  return session;
}

bool Transfers::take_in(const HandedClaim& claim) {
  if (!sessions_.know_time()) return false;
  Status why_not = Status::kOk;
  const std::uint32_t lock =
      ledger_.find_or_create(ledger_.locks.hash(claim.name()), claim.name(), claim.permits_max,
                             why_not, LockRight::kPromised);
  if (lock == kNil) return false;
  const std::uint32_t session =
      stand_in_for(claim.client_id, claim.end_s == 0 ? kNever : claim.end_s * kSecond);
  const std::uint32_t holder =
      session == kNil ? kNil
                      : ledger_.add_earlier_holder(lock, session, claim.permits, claim.permits_max,
                                                   claim.token, why_not);
  if (holder == kNil) {
    ledger_.forget_if_idle(lock);
    return false;
  }
  if (claim.former_token == claim.token) {  // the mark of an early grant
    claims_.early.adopt(holder);
  } else {
    former_tokens_.note(claim.former_token, claim.token);
  }
  if (ledger_.locks.claim(holder).is_in_use()) ledger_.begin_use(holder, HoldStep::kResumed);
  return true;
}

void Transfers::follow_duties() {
  const LockTable& locks = ledger_.locks;
  std::erase_if(stand_ins_, [&](const StandIn& each) {
    Nanoseconds last_ns = kLongAgo;
    bool served = true;
    for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(each.session).claims);
         i != kNil; i = locks.next_of_session(i)) {
      const SlotDuty& duty = authority_.ownership.duty_of_lock(locks.lock_of(i));
      served = served && duty.state == DutyState::kServed;
      last_ns = std::max(last_ns, duty.leases_until_tai_ns);
    }
    if (served)
      sessions_.set_end(each.session, authority_.ownership.as_set(std::min(last_ns, each.end_ns)));
    return served;
  });
}

// A client that released its lock while it moved says so to the current owner, too.
std::uint32_t Transfers::find(std::uint32_t lock, std::uint64_t token,
                              std::uint64_t client_id) const {
  for (const std::uint64_t each : {token, former_tokens_.newest(token)}) {
    const std::uint32_t holder = ledger_.holder_under(lock, each);
    if (holder == kNil) continue;
    const Session& session = ledger_.sessions.at(ledger_.locks.claim(holder).session);
    if (!session.has_client() && session.client_id == client_id) return holder;
  }
  return kNil;
}

void Transfers::forget() {
  for (const StandIn& each : stand_ins_) sessions_.end(each.session);
  stand_ins_.clear();
}

// Withdraws the cached answer of a grant that has moved. A repeat or a pending push sends the
// client to the new owner, to release the hold there.
void Transfers::forget_answer(std::uint32_t session, std::uint64_t token) {
  for (const std::span<RequestSlot> part : ledger_.sessions.all_slots(session))
    forget_answer(part, token);
}

void Transfers::forget_answer(std::span<RequestSlot> slots, std::uint64_t token) {
  for (RequestSlot& slot : slots) {
    if (slot.state != SlotState::kAnswered) continue;
    // The rest of a group stays held until its client cancels it. That cancel must not free this
    // hold if its slot comes back.
    if (slot.op == wire::Op::kAcquireGroup && slot.group != kNil) {
      LockGroup& group = ledger_.groups.at(slot.group);
      for (std::size_t member = 0; member < group.count; ++member) {
        if (group.grants[member].token != token && group.reissued[member] != token) continue;
        if (slot.status == Status::kOk) slot.status = Status::kWrongOwner;
        group.moved[member] = token;
        group.grants[member] = {};
        group.reissued[member] = 0;
      }
      continue;
    }
    if (slot.status != Status::kOk) continue;
    const bool acquires = wire::acquires_one(slot.op);
    const bool grants = acquires || slot.op == wire::Op::kConvert || slot.op == wire::Op::kReclaim;
    const bool names_it =
        grants && (slot.granted.token == token || claims_.holds.held_under(slot) == token);
    const bool reclaims_many = slot.op == wire::Op::kReclaim && slot.granted.ticket == 0;
    if (!names_it && !reclaims_many) continue;
    slot.status = Status::kWrongOwner;
    slot.elsewhere = {0, acquires ? claims_.holds.held_under(slot) : 0};
    if (slot.op != wire::Op::kAcquireItem) slot.reissued_low = kNil;
  }
}

void Transfers::drop_foreign(std::uint32_t lock, const ClockReading& now) {
  const SlotDuty& duty = authority_.ownership.duty_of_lock(lock);
  if (duty.state != DutyState::kForeign && !SlotOwnership::is_stale(duty)) return;
  queues_.end_all(lock, Status::kWrongOwner);
  queues_.serve(now);
  if (!ledger_.locks.in_use(lock)) return;
  for (std::uint32_t i = ledger_.locks.first_holder(lock); i != kNil;) {
    const std::uint32_t next = ledger_.locks.next_holder(i);
    const std::uint32_t session = ledger_.locks.claim(i).session;
    // A hold that has just arrived is in a slot that will be served soon.
    const bool taken_in =
        std::ranges::find(stand_ins_, session, &StandIn::session) != stand_ins_.end();
    if (!taken_in) {
      if (ledger_.locks.claim(i).granted_early()) claims_.early.forget(i);
      forget_answer(session, ledger_.locks.claim(i).token);
      ledger_.remove_holder(i, HoldStep::kMoved);
    }
    i = next;
  }
  ledger_.forget_if_idle(lock);
}

}  // namespace driftlock
