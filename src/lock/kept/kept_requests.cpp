#include "src/lock/kept/kept_requests.hpp"

#include <algorithm>

#include "src/lock/ops/bodies.hpp"

namespace driftlock {
namespace {

using wire::Status;

// A lock is kept this much longer than asked, so that a repeat that takes longer on its way is
// satisfied by what was stored.
constexpr Nanoseconds kKeptSpareNs = 20 * kMillisecond;

// A client that gives up on a request to keep undoes it with this secret. The undo may arrive late,
// so it ends nothing that has been confirmed meanwhile.
std::uint64_t provisional(std::uint64_t secret) {
  return ~secret;
}

// False if the session has had this number or a higher one. A client without numbers sends 0.
bool take_keep_number(Session& session, std::uint32_t number) {
  if (number <= session.keep_number) return number == 0;
  session.keep_number = number;
  return true;
}

void write_value(const KeptHold* hold, std::span<wire::More> more, wire::ValueReply& reply) {
  const std::string_view value = hold != nullptr ? hold->stored.value.view() : std::string_view();
  Bodies bodies(more);
  if (!bodies.has_room(value.size())) {
    reply.status = Status::kBadRequest;
    return;
  }
  bodies.append(value.data(), value.size());
  reply.text_bytes = static_cast<std::uint32_t>(value.size());
}

}  // namespace

void KeptRequests::answer(std::uint32_t session, const wire::Request& request,
                          std::span<wire::More> more, const ClockReading& now, wire::Reply& reply) {
  const auto& asked = wire::as<wire::TextRequest>(request);
  BodyText text;
  const bool has_text = read_text(more, asked.text_bytes, text);
  std::ranges::fill(more, wire::More{});
  Subject subject = find(session, asked);
  subject.may_prolong = request.op == wire::Op::kKeepFor &&
                        take_keep_number(ledger_.sessions.at(session), request.sequence);
  if (request.op == wire::Op::kGetValue)
    return write_value(subject.hold, more, wire::as<wire::ValueReply>(reply));
  if (!has_text) {
    reply.status = Status::kBadRequest;
  } else if (ledger_.sessions.at(session).state != SessionState::kActive) {
    reply.status = Status::kNoSession;
  } else if (now.state == ClockState::kLost) {
    reply.status = Status::kClockLost;
  } else if (request.op == wire::Op::kKeepFor) {
    reply.status = keep(subject, wire::as<wire::KeepForRequest>(request).for_ns, text.view(), now);
  } else if (request.op == wire::Op::kEndKept) {
    reply.status = end(subject, wire::as<wire::EndKeptRequest>(request).secret, now);
  } else {
    reply.status =
        set_value(subject, wire::as<wire::SetValueRequest>(request).serial, text.view(), now);
  }
  auto& told = wire::as<wire::StoreReply>(reply);
  if (reply.status == Status::kTooLong) told.longest_ns = longest_ns(request.namespace_id);
  if (reply.status != Status::kOk && reply.status != Status::kNotStored) return;
  told.obstacle = kept_.obstacle();
  const std::uint64_t secret = subject.hold->stored.secret;
  told.secret = reply.status == Status::kOk ? secret : provisional(secret);
  told.kept_until_ns = std::max(subject.hold->stored_until_ns, now.tai.earliest);
}

KeptRequests::Subject KeptRequests::find(std::uint32_t session, const wire::TextRequest& request) {
  Subject subject{session, {request.namespace_id, request.key_bytes()}};
  const std::uint32_t lock = ledger_.locks.find(ledger_.locks.hash(subject.name), subject.name);
  const std::uint32_t claim = lock == kNil ? kNil : ledger_.holder_under(lock, request.token);
  if (claim != kNil && ledger_.locks.claim(claim).depth != 0 &&
      ledger_.owner_of(ledger_.locks.claim(claim)).client_id ==
          ledger_.sessions.at(session).client_id) {
    subject.claim = claim;
  }
  KeptHold* const hold = ledger_.kept.find(request.token);
  if (hold != nullptr && hold->stored.namespace_id == request.namespace_id &&
      hold->stored.key.view() == as_text(request.key_bytes())) {
    subject.hold = hold;
  }
  return subject;
}

Status KeptRequests::check_handle(const Subject& subject, std::uint64_t secret) const {
  if (subject.hold == nullptr || !subject.hold->is_kept()) return Status::kNotHeld;
  const StoredHold& stored = subject.hold->stored;
  const bool is_shared = stored.permits_max == kRwPermits && stored.permits != kRwPermits;
  if (!rights_.may(subject.session, stored.namespace_id,
                   is_shared ? Access::kRead : Access::kWrite))
    return Status::kDenied;
  return stored.secret == secret ? Status::kOk : Status::kNotHeld;
}

// For the holder. It may have no record yet.
Status KeptRequests::open_record(Subject& subject, const ClockReading& now) {
  if (subject.claim == kNil) {
    const bool may_come = authority_.ownership.may_be_reclaimed(now, subject.name) ||
                          (subject.hold != nullptr && subject.hold->is_suspended());
    return may_come ? Status::kMoving : Status::kNotHeld;
  }
  const Claim& holder = ledger_.locks.claim(subject.claim);
  if (holder.granted_early()) {
    if (holder.session != subject.session) return Status::kMoving;  // its client will reclaim it
    claims_.early.use(subject.claim, 0, now);
    queues_.end_try(ledger_.locks.lock_of(subject.claim));
    queues_.serve(now);
  }
  if (subject.hold == nullptr) {
    if (ledger_.kept.find(holder.token) != nullptr) return Status::kStaleToken;
    if (!kept_.is_within_quota(subject.name.namespace_id)) return Status::kQuota;
    subject.hold = kept_.add(subject.claim);
    if (subject.hold == nullptr) return Status::kFull;
  }
  subject.hold->is_deleted = false;
  ledger_.kept.set_due(*subject.hold, kLongAgo);
  return Status::kOk;
}

Nanoseconds KeptRequests::longest_ns(std::uint16_t namespace_id) const {
  const Nanoseconds hold_max_ns =
      ledger_.namespaces.options(namespace_id).hold_max_ms * kMillisecond;
  return std::min(wire::kKeptSMax * kSecond, hold_max_ns != 0 ? hold_max_ns : kNever);
}

// Each keeping has a secret of its own, so that a late request to end one ends no later one.
void KeptRequests::begin_keeping(const Subject& subject, const ClockReading& now) {
  StoredHold& stored = subject.hold->stored;
  stored.permits = ledger_.locks.claim(subject.claim).permits;
  // No ticket is for 0 permits, so none reveals the secret.
  stored.secret = make_ticket(ledger_.options.ticket_key, stored.client_id,
                              static_cast<std::uint64_t>(now.tai.latest) + subject.hold->version,
                              stored.token, 0);
}

Status KeptRequests::keep(Subject& subject, Nanoseconds for_ns, std::string_view secret,
                          const ClockReading& now) {
  if (for_ns <= 0) return Status::kBadRequest;
  if (for_ns > longest_ns(subject.name.namespace_id)) return Status::kTooLong;
  if (secret.size() == sizeof(std::uint64_t)) {
    const auto* const bytes = reinterpret_cast<const std::uint8_t*>(secret.data());
    if (const Status found = check_handle(subject, wire::load<std::uint64_t>(bytes));
        found != Status::kOk)
      return found;
    if (subject.hold->is_ending) return Status::kNotHeld;
  } else {
    // An upgrade would change the token.
    const std::uint32_t head =
        subject.claim == kNil ? kNil
                              : ledger_.locks.first_waiter(ledger_.locks.lock_of(subject.claim));
    if (head != kNil && ledger_.locks.claim(head).wait_kind == WaitKind::kUpgrade &&
        ledger_.locks.claim(head).session == ledger_.locks.claim(subject.claim).session) {
      return Status::kModeConflict;
    }
    if (const Status opened = open_record(subject, now); opened != Status::kOk) return opened;
    if (!subject.hold->is_kept()) begin_keeping(subject, now);
  }
  KeptHold& hold = *subject.hold;
  if (hold.is_ending) return Status::kNotStored;  // its holder keeps it anew after that
  const Nanoseconds needed_ns = saturating_add(now.tai.latest, for_ns);
  if (hold.stored_until_ns >= needed_ns) {
    hold.is_confirmed = true;
    return Status::kOk;
  }
  // The time counts from the arrival, so a late copy would keep the lock for longer than was asked.
  // If the request was only overtaken, its client asks again with a new number.
  const bool is_on_its_way =
      hold.stored.until_ns >= needed_ns && hold.stored_version < hold.version;
  if (!is_on_its_way && subject.may_prolong) {
    hold.keep_until(std::max(saturating_add(needed_ns, kKeptSpareNs), hold.stored.until_ns + 1),
                    now);
    ledger_.kept.note_change(hold);
  }
  // A slow store never catches up with a short time. Once that has passed, the client asks for 1
  // ns, and its hold has lasted for all of the time.
  const bool has_passed = for_ns == 1 && secret.empty();
  return has_passed && kept_.store_works(now) ? Status::kOk : Status::kNotStored;
}

Status KeptRequests::end(const Subject& subject, std::uint64_t secret, const ClockReading& now) {
  const bool is_undo =
      check_handle(subject, provisional(secret)) == Status::kOk && !subject.hold->is_confirmed;
  if (const Status found = check_handle(subject, secret); found != Status::kOk && !is_undo)
    return found;
  KeptHold& hold = *subject.hold;
  // No client was told that it is kept, so a store that is away must not keep it taken.
  if (!hold.is_confirmed) {
    kept_.end(hold, HoldStep::kReleased, now);
    return Status::kOk;
  }
  if (!std::exchange(hold.is_ending, true)) ledger_.kept.note_change(hold);
  return Status::kNotStored;
}

Status KeptRequests::set_value(Subject& subject, std::uint64_t serial, std::string_view value,
                               const ClockReading& now) {
  if (value.size() > wire::kValueBytesMax || serial == 0) return Status::kBadRequest;
  if (const Status opened = open_record(subject, now); opened != Status::kOk) return opened;
  KeptHold& hold = *subject.hold;
  if (serial > hold.stored.value_serial) {
    hold.stored.value_serial = serial;
    hold.stored.value.assign(value);
    ledger_.kept.note_change(hold);
    hold.value_version = hold.version;
    if (ledger_.changes.any()) ledger_.log_change(ledger_.locks.lock_of(subject.claim), true);
  }
  // A leader must not fail because the store is away. Its value is stored when that is back.
  const bool is_done = value.empty() || hold.stored_version >= hold.value_version ||
                       kept_.obstacle() != wire::Obstacle::kNone;
  return is_done ? Status::kOk : Status::kNotStored;
}

}  // namespace driftlock
