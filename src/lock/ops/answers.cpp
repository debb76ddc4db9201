#include "src/lock/ops/answers.hpp"

#include <algorithm>

#include "src/lock/ops/bodies.hpp"

namespace driftlock {

using wire::Op;
using wire::Status;

namespace {

void write_not_granted(const RequestSlot& slot, wire::Reply& reply) {
  if (slot.status == Status::kNotReady) {
    wire::as<wire::WaitReply>(reply).blocked_until_ns = slot.granted.ticket;
  } else if (slot.status == Status::kModeConflict && slot.lock_size != kNil) {
    wire::as<wire::ConflictReply>(reply).lock_size = slot.lock_size;
  } else if (slot.status == Status::kParked) {
    auto& parked = wire::as<wire::ParkedReply>(reply);
    parked.place = slot.parked.place;
    parked.evictions = slot.parked.evictions;
    parked.is_deadlocked = slot.parked.is_deadlocked;
  }
}

void write_item(const RequestSlot& slot, wire::Reply& reply) {
  if (slot.op != Op::kAcquireItem) return;
  wire::as<wire::ItemReply>(reply).item = slot.item.index;
  wire::as<wire::ItemReply>(reply).suffix = slot.item.suffix;
}

void write_redirect(const RequestSlot& slot, wire::Reply& reply) {
  auto& redirect = wire::as<wire::RedirectReply>(reply);
  redirect.owner = slot.elsewhere.endpoint;
  redirect.epoch = slot.elsewhere.epoch_or_token;
  // If part of a group has moved, the rest stays held until its client cancels the group.
  if (slot.op == Op::kAcquireGroup && slot.group != kNil) redirect.is_divided = 1;
  write_item(slot, reply);
}

void write_cause(std::string_view text, Push& push) {
  push.more.fill(wire::More{});
  push.more_count = (text.size() + kBodyBytes - 1) / kBodyBytes;
  Bodies(push.more).append(text.data(), text.size());
  wire::as<wire::HoldNotice>(push.reply).cause_length = static_cast<std::uint8_t>(text.size());
}

[[gnu::noinline]] void write_waiting(const Ledger& ledger, const RequestSlot& slot,
                                     wire::WaitReply& reply) {
  reply.status = Status::kQueued;
  reply.is_deadlocked = slot.status == Status::kDeadlock ? 1 : 0;
  if (slot.op != Op::kAcquireGroup) reply.waiters_ahead = ledger.locks.waiters_before(slot.waiter);
  if (wire::acquires_one(slot.op)) reply.blocked_until_ns = slot.granted.ticket;
}

// What the client compares with its own state. Holds and waits are read at each repeat.
[[gnu::noinline]] void write_session_state(const Ledger& ledger, const TakeBacks& take_backs,
                                           std::uint32_t session, const RequestSlot& renewal,
                                           wire::RenewReply& reply) {
  reply.evictions = renewal.evictions;
  reply.slots = ledger.sessions.at(session).slot_count;
  reply.hold_digest = ledger.sessions.at(session).holds - take_backs.digest_of_revoked(session);
  reply.cannot_resume = reply.hold_digest != 0 && ledger.resumes.lacks_record(session);
  for (std::uint8_t i = 0; i < ledger.sessions.at(session).slot_count && i < wire::kWaitSlotsMax;
       ++i) {
    if (ledger.sessions.slot(session, i).state == SlotState::kWaiting)
      reply.waiting_slots |= std::uint64_t{1} << i;
  }
}

}  // namespace

void Answers::write(std::uint32_t session, const RequestSlot& slot, wire::Reply& reply) const {
  reply.status = slot.status;
  if (authority_.ownership.duties() != nullptr) {
    reply.map_version = authority_.ownership.duties()->version;
    if (slot.status == Status::kWrongOwner) return write_redirect(slot, reply);
  }
  switch (slot.op) {
    case Op::kAcquireItem:
    case Op::kAcquire:
    case Op::kAcquireGroup:
    case Op::kConvert:
    case Op::kReclaim:
    case Op::kRenew:
    case Op::kAdvance:
      reply.term_ns = ledger_.sessions.at(session).term_ns();
      if (slot.state == SlotState::kWaiting) {
        write_waiting(ledger_, slot, wire::as<wire::WaitReply>(reply));
      } else if (slot.status != Status::kOk && wire::acquires_one(slot.op)) {
        write_not_granted(slot, reply);
      } else if (slot.status == Status::kOk) {
        reply.token = slot.granted.token;
        reply.ticket = slot.granted.ticket;
        const Session& told = ledger_.sessions.at(session);
        reply.lease_end_ns = told.lease_end_ns;
        // The horizon on disk may have fallen below the lease of a session that holds nothing.
        if (told.claims.empty())
          reply.lease_end_ns = std::min(told.lease_end_ns, authority_.leases.horizon());
        if (authority_.leases.hides_ends()) [[unlikely]]
          reply.lease_end_ns = 0;
        if (slot.op == Op::kAcquire) break;
        write_item(slot, reply);
        if (slot.op == Op::kRenew)
          write_session_state(ledger_, take_backs_, session, slot,
                              wire::as<wire::RenewReply>(reply));
      }
      break;
    case Op::kCancel:
      wire::as<wire::CancelReply>(reply).is_divided =
          static_cast<std::uint32_t>(slot.granted.ticket);
      wire::as<wire::CancelReply>(reply).released_token = slot.granted.token;
      break;
    case Op::kRelease:
      wire::as<wire::ReleaseReply>(reply).clock_residual_ns = slot.released.clock_residual_ns;
      wire::as<wire::ReleaseReply>(reply).behaviour_residual_ns =
          slot.released.behaviour_residual_ns;
      break;
    default:
      break;
  }
}

bool Answers::write(const PushRef& ref, Push& push) const {
  push.session = ref.session;
  push.more_count = 0;
  push.traffic_class = ref.traffic_class;
  const Session& session = ledger_.sessions.at(ref.session);
  if (session.state == SessionState::kFree || !session.has_client()) return false;
  switch (ref.what) {
    case PushRef::What::kAnswer:
      return ref.slot < session.slot_count && write_late_answer(ref, push);
    case PushRef::What::kRevoked:
      push.reply = wire::Reply{};
      push.reply.status = Status::kRevoked;
      push.reply.token = ref.token;
      return true;
    case PushRef::What::kAskRenewal:
      push.reply = wire::Reply{};
      push.reply.op = Op::kAskRenewal;
      push.reply.lease_end_ns = authority_.leases.hides_ends() ? 0 : session.lease_end_ns;
      push.reply.term_ns = session.term_ns();
      return session.state == SessionState::kActive;
    case PushRef::What::kPlace:
    case PushRef::What::kStepDown:
    case PushRef::What::kTakeBack:
    case PushRef::What::kYield:
      push.reply = wire::Reply{};
      push.reply.op = ref.what == PushRef::What::kPlace ? Op::kPlace : Op::kStepDown;
      if (ref.what == PushRef::What::kTakeBack)
        wire::as<wire::HoldNotice>(push.reply).is_taken_back = 1;
      if (ref.what == PushRef::What::kStepDown) add_cause(session.id, push);
      if (ref.what == PushRef::What::kYield) write_cause("has a lower priority", push);
      push.reply.token = ref.token;
      return true;
    case PushRef::What::kEarlyGrant:
      return !authority_.leases.hides_ends() && claims_.early.write(ref, push);
    case PushRef::What::kEarlyWanted:
      return claims_.early.write(ref, push);
  }
  return false;
}

void Answers::add_cause(std::uint64_t session_id, Push& push) const {
  const auto found = std::ranges::lower_bound(causes_, session_id, {}, &FailureWords::session_id);
  if (found != causes_.end() && found->session_id == session_id)
    write_cause(found->text.view(), push);
}

bool Answers::write_late_answer(const PushRef& ref, Push& push) const {
  const RequestSlot& slot = ledger_.sessions.slot(ref.session, ref.slot);
  // Skip it if a repeat has been answered meanwhile, or the record belongs to another session now.
  if (slot.sequence != ref.sequence || slot.state != SlotState::kAnswered) return false;
  push.reply = wire::Reply{};
  push.reply.op = slot.op;
  push.reply.slot = ref.slot;
  push.reply.mode = slot.mode;
  push.reply.sequence = slot.sequence;
  write(ref.session, slot, push.reply);
  if (slot.op == Op::kAcquireGroup && slot.status == Status::kOk) {
    push.more.fill(wire::More{});
    push.more_count = claims_.groups.write_grants(slot, push.more);
  }
  return true;
}

}  // namespace driftlock
