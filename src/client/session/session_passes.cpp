// SessionCore: an open with the pass that another node of the cluster gave. It needs no cookie, and
// an acquire goes with it, so the first answer of a new owner is the lock.
//
// Invariant: that acquire is the only flight until the session is open, and ends with its attempt.
#include "src/client/session/session_core.hpp"

namespace driftlock::client {
namespace {

constexpr std::size_t kFirstSlot = 1;  // every session has it

// An acquire that has waited before must state since when by the node's clock, which the session
// does not know yet. An open is readable, so it carries no name that the other session encrypted.
bool may_go_with_open(const Operation& operation, const Pass& pass, const SessionOptions& options) {
  const bool is_secret = options.encrypt || (pass.features & wire::kEncrypts) != 0;
  return operation.op == wire::Op::kAcquire && operation.waited_ns == 0 && !is_secret &&
         options.reopen;
}

}  // namespace

std::optional<Pass> SessionCore::pass(const LocalTime& now) const {
  const bool has_pass = phase_ == Phase::kOpen && (features_ & wire::kGivesPasses) != 0;
  if (!has_pass || !node_clock().measured()) return std::nullopt;
  return Pass{.proof = pass_proof_,
              .time_ns = node_clock().at(now.local_ns).middle(),
              .features = features_,
              .until_ns = saturating_add(now.local_ns, lease_.term_ns())};
}

void SessionCore::open(const Pass& pass, const LocalTime& now) {
  if (opening_.active) return;  // a session that was lost opens the next one by itself
  open(now);
  opening_.pass = pass;
}

std::size_t SessionCore::show_pass(wire::OpenRequest& request, std::span<std::uint8_t> out,
                                   const LocalTime& now) {
  const Pass& pass = *opening_.pass;
  request.flags |= wire::kWithPass;
  if (request.cookie == wire::Bytes16{}) wire::store(request.cookie.data(), pass.proof);
  request.pass_slot = pass.slot;
  request.pass_epoch = pass.epoch;
  request.pass_time_ns = pass.time_ns;
  const Outbox::List& pending = outbox_.pending();
  if (flights_.empty() && !pending.empty() &&
      may_go_with_open(pending.front().operation, pass, options_)) {
    features_ = pass.features;
    flights_.begin(options_.slots_at_open());
    const PendingOperation& first = pending.front();
    if (assign(first, first.operation, first.ready, now)) outbox_.erase(pending.begin());
  }
  Flight* acquire = flights_.in_slot(kFirstSlot);
  if (acquire == nullptr) return 1;
  DRIFTLOCK_ASSERT_IN_TESTS(!flights_.any([&](const Flight& each) { return &each != acquire; }));
  mark_sent(*acquire, now);
  wire::store(wire::record(out.data(), 1), acquire->record);
  return 2;
}

void SessionCore::drop_pass(const LocalTime& now) {
  if (!std::exchange(opening_.pass, std::nullopt)) return;
  flights_.for_each([&](Flight& flight) { finish(flight, Verdict::kSessionLost, {}, now); });
}

}  // namespace driftlock::client
