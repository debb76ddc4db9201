#include "src/lock/ops/claimants.hpp"

#include <algorithm>

#include "src/lock/ops/bodies.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kClaimantsScanned = 64;

bool append_claimant(const Ledger& ledger, const Claim& claim, std::uint32_t now_us,
                     Bodies& bodies) {
  const std::string_view text = ledger.description_of(claim);
  wire::ClaimantRecord entry = ledger.claimant(claim);
  if (!bodies.has_room(sizeof(entry) + text.size())) return false;
  entry.since_ms = (now_us - claim.since_us) / 1000;
  bodies.append(&entry, sizeof(entry));
  bodies.append(text.data(), text.size());
  return true;
}

}  // namespace

void write_claimants(const Ledger& ledger, std::uint32_t lock, Nanoseconds now_ns,
                     std::span<wire::More> more) {
  const LockTable& locks = ledger.locks;
  const std::uint32_t now_us = wrapped_us(now_ns);
  Bodies bodies(more);
  std::uint32_t budget = kClaimantsScanned;
  for (std::uint32_t i = locks.first_holder(lock); i != kNil && budget > 0;
       i = locks.next_holder(i)) {
    --budget;
    if (!append_claimant(ledger, locks.claim(i), now_us, bodies)) return;
  }
  for (std::uint32_t i = locks.first_waiter(lock); i != kNil && budget > 0;
       i = locks.next_waiter(i)) {
    --budget;
    if (!append_claimant(ledger, locks.claim(i), now_us, bodies)) return;
  }
}

void tell_stored(const KeptTable& kept, wire::QueryReply& reply) {
  const KeptHold* const hold = kept.any() ? kept.find(reply.newest_token) : nullptr;
  reply.value_serial =
      hold != nullptr && !hold->stored.value.empty() ? hold->stored.value_serial : 0;
  reply.kept_until_ns = hold != nullptr ? hold->stored.until_ns : 0;
  reply.is_suspended = hold != nullptr && hold->is_suspended();
}

void write_next_change(Ledger& ledger, std::uint32_t session, const wire::QueryRequest& request,
                       std::uint32_t epoch, std::span<wire::More> more, wire::QueryReply& reply) {
  const LockKey name{request.namespace_id, request.key_bytes()};
  const std::uint64_t key_hash = ledger.locks.hash(name);
  ChangeLog::Watched* watched = ledger.changes.watch(key_hash, epoch);
  if (watched == nullptr) return;
  reply.change = watched->last_change;
  if (request.after_change == watched->last_change) {
    reply.status = wire::Status::kParked;
    wire::as<wire::ParkedReply>(reply).place = ledger.changes.park(*watched, session);
    return;
  }
  HolderChange state{.number = watched->last_change, .newest = {}};
  if (const HolderChange* next = ledger.changes.change_after(*watched, request.after_change)) {
    state = *next;
  } else if (const std::uint32_t lock = ledger.locks.find(key_hash, name); lock != kNil) {
    ledger.read_holders(lock, state);
  }
  reply.change = state.number;
  reply.previous_change = state.previous;
  reply.holders = state.holders;
  reply.newest_token = state.newest.token;
  tell_stored(ledger.kept, reply);
  if (state.number == watched->last_change) return;  // the rest of `reply` is still true
  reply.waiters = state.waiters;
  reply.mode = state.mode;
  reply.lease_end_ns = state.newest.lease_end_ns;
  std::ranges::fill(more, wire::More{});
  Bodies bodies(more);
  if (!bodies.has_room(sizeof(state.newest) + state.newest.text_length)) return;
  bodies.append(&state.newest, sizeof(state.newest));
  bodies.append(state.description.data(), state.newest.text_length);
}

void take_description(Ledger& ledger, std::uint32_t session, const wire::DescribeRequest& request,
                      std::span<const wire::More> more, wire::Reply& reply) {
  BodyText text;
  if (!read_text(more, request.text_bytes, text)) {
    reply.status = wire::Status::kBadRequest;
    return;
  }
  const std::string_view said = text.view();
  if (request.key_length == 0) {
    return ledger.descriptions.describe(session, ledger.sessions.at(session).id, said);
  }
  if (!ledger.descriptions.name({request.namespace_id, request.key_bytes()}, said, ledger.locks))
    reply.status = wire::Status::kBadRequest;
}

}  // namespace driftlock
