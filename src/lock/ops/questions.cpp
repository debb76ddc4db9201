#include "src/lock/ops/questions.hpp"

#include <algorithm>

#include "src/lock/ops/claimants.hpp"
#include "src/lock/ops/held_page.hpp"
#include "src/lock/ops/lock_list.hpp"

namespace driftlock {

using wire::Op;
using wire::Status;

void Questions::tell(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
                     const RequestContext& context, wire::Reply& reply) {
  switch (request.op) {
    case Op::kTime: {
      auto& time = wire::as<wire::TimeReply>(reply);
      time.earliest_ns = context.now.tai.earliest;
      time.latest_ns = context.now.tai.latest;
      time.sigma_ns = static_cast<std::uint64_t>(context.now.sigma_ns);
      time.source = static_cast<std::uint32_t>(ledger_.options.time_source);
      break;
    }
    case Op::kQuery:
      query(session, request, key_hash, context.now, reply);
      break;
    case Op::kReclaimComplete: {
      const Session& from = ledger_.sessions.at(session);
      const auto& word = wire::as<wire::ReclaimCompleteRequest>(request);
      const std::uint64_t life = ledger_.sessions.origin(from).client_life;
      authority_.windows.take(session,
                              word.former_life != 0
                                  ? ReclaimsComplete{from.client_id, word.former_life, 0}
                                  : ReclaimsComplete{from.client_id, life, word.map_version});
      break;
    }
    default:
      write_page(session, request, {}, context.now, reply);
      break;
  }
}

void Questions::tell_more(std::uint32_t session, const wire::Request& request,
                          std::span<wire::More> more, const RequestContext& context,
                          wire::Reply& reply) {
  if (request.op == Op::kDescribe) {
    take_description(ledger_, session, wire::as<wire::DescribeRequest>(request), more, reply);
    std::ranges::fill(more, wire::More{});
  } else if (request.op == Op::kQuery) {
    std::ranges::fill(more, wire::More{});
    const std::uint64_t hash = names_lock(request) ? ledger_.locks.hash(lock_named_by(request)) : 0;
    query(session, request, hash, context.now, reply);
    if (reply.status != Status::kOk || hash == 0) return;
    const std::uint32_t lock = ledger_.locks.find(hash, lock_named_by(request));
    if (lock != kNil) write_claimants(ledger_, lock, context.now.tai.middle(), more);
    if ((request.flags & wire::kNextChange) == 0) return;
    const LockKey name = lock_named_by(request);
    write_next_change(ledger_, session, wire::as<wire::QueryRequest>(request),
                      authority_.ownership.duty_of(name).epoch, more,
                      wire::as<wire::QueryReply>(reply));
  } else {
    write_page(session, request, more, context.now, reply);
  }
}

void Questions::write_page(std::uint32_t session, const wire::Request& request,
                           std::span<wire::More> more, const ClockReading& now,
                           wire::Reply& reply) {
  if (KeptRequests::answers(request.op) && names_lock(request)) {
    if (const Duties* const duties = authority_.ownership.duties())
      reply.map_version = duties->version;
    if (admit(session, request, now, reply))
      return kept_.answer(session, request, more, now, reply);
    std::ranges::fill(more, wire::More{});
    return;
  }
  std::ranges::fill(more, wire::More{});
  switch (request.op) {
    case Op::kSlotMap: {
      const auto& part = wire::as<wire::SlotMapRequest>(request);
      const Session& from = ledger_.sessions.at(session);
      if (part.unreachable != 0 && ledger_.keyring.may_lock(from.client_id)) {
        authority_.ownership.note_unreachable(
            part.unreachable, Reporter::at(from.peer, ledger_.sessions.origin(from).client_life));
      }
      return authority_.ownership.write_map(part, more, wire::as<wire::SlotMapReply>(reply));
    }
    case Op::kHeld:
      if (authority_.ownership.duties() != nullptr)
        reply.map_version = authority_.ownership.duties()->version;
      if (more.empty()) break;
      if (authority_.ownership
              .awaited_slots(now, {.client_id = ledger_.sessions.at(session).client_id})
              .any()) {
        reply.status = Status::kMoving;
        return;
      }
      return write_held_page(ledger_, authority_.ownership, session,
                             wire::as<wire::HeldRequest>(request), more,
                             wire::as<wire::HeldReply>(reply));
    case Op::kList:
      if (more.size() < wire::kOpsSentMax - 1 || request.key_length > wire::kKeyBytesMax) break;
      if (!admit(session, request, now, reply)) return;
      return write_lock_list(ledger_, authority_.ownership, now,
                             wire::as<wire::ListRequest>(request), more,
                             wire::as<wire::ListReply>(reply));
    default:
      break;
  }
  reply.status = Status::kBadRequest;
}

bool Questions::admit(std::uint32_t session, const wire::Request& request, const ClockReading& now,
                      wire::Reply& reply) const {
  RequestSlot asked;
  if (!rights_.may(session, request)) {
    reply.status = Status::kDenied;
  } else if (!names_lock(request)) {
    return true;
  } else if (!authority_.ownership.serves(lock_named_by(request), now, asked)) {
    reply.status = asked.status;
    wire::as<wire::RedirectReply>(reply).owner = asked.elsewhere.endpoint;
    wire::as<wire::RedirectReply>(reply).epoch = asked.elsewhere.epoch_or_token;
  } else if (authority_.ownership.duty_of(lock_named_by(request)).awaits_kept) {
    reply.status = Status::kMoving;
  }
  return reply.status == Status::kOk;
}

void Questions::query(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
                      const ClockReading& now, wire::Reply& reply) const {
  if (!admit(session, request, now, reply)) return;
  auto& state = wire::as<wire::QueryReply>(reply);
  locking_.query(request, key_hash, state);
  if (reply.status != Status::kOk || state.holders != 0 ||
      authority_.ownership.may_grant(now, lock_named_by(request)) != Status::kNotReady)
    return;
  // Its holder may not have reclaimed it yet. A watch reports that, and other callers ask again.
  reply.status = (request.flags & wire::kNextChange) != 0 ? Status::kNotReady : Status::kMoving;
}

}  // namespace driftlock
