#include "src/lock/ops/claimants.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kBody = sizeof(wire::More::body);
constexpr std::uint32_t kClaimantsScanned = 64;

// Writes a byte stream across the bodies of several records.
class Bodies {
 public:
  explicit Bodies(std::span<wire::More> more) : more_(more) {}
  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return at_ + bytes <= more_.size() * kBody;
  }
  void append(const void* bytes, std::size_t size) {
    const auto* from = static_cast<const std::uint8_t*>(bytes);
    for (const std::size_t end = at_ + size; at_ < end;) {
      const std::size_t part = std::min(end - at_, kBody - at_ % kBody);
      std::memcpy(&more_[at_ / kBody].body[at_ % kBody], from, part);
      from += part;
      at_ += part;
    }
  }

 private:
  std::span<wire::More> more_;
  std::size_t at_ = 0;
};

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
  std::array<char, wire::kOpsMax * kBody> text;
  const std::uint64_t length = request.text_bytes;
  if (length > more.size() * kBody) {
    reply.status = wire::Status::kBadRequest;
    return;
  }
  for (std::size_t i = 0; i < length; ++i) {
    text[i] = static_cast<char>(more[i / kBody].body[i % kBody]);
  }
  const std::string_view said(text.data(), length);
  if (request.key_length == 0) {
    return ledger.descriptions.describe(session, ledger.sessions.at(session).id, said);
  }
  const auto key = request.key_bytes();
  const std::string_view name(reinterpret_cast<const char*>(key.data()), key.size());
  if (!ledger.descriptions.name(name, said)) reply.status = wire::Status::kBadRequest;
}

}  // namespace driftlock
