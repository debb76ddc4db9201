// Holds: grants and ends holds. A hold is a holder's claim with its fencing token; its ticket
// proves it to the node's next incarnation. When a hold ends, its lock is noted in Vacancies. Owned
// by one lcore.
#pragma once

#include <cstdint>

#include "src/lock/audit.hpp"
#include "src/lock/engine_gauges.hpp"
#include "src/lock/event_log.hpp"
#include "src/lock/failover/authority.hpp"
#include "src/lock/failover/slot_ownership.hpp"
#include "src/lock/failover/ticket.hpp"
#include "src/lock/outputs.hpp"
#include "src/lock/tables/group_table.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/lock/tables/losses.hpp"
#include "src/lock/tables/push_queue.hpp"
#include "src/lock/tables/vacancies.hpp"

namespace driftlock {

class Holds {
 public:
  Holds(Ledger& ledger, Outputs& out, Authority& authority)
      : ledger_(ledger), out_(out), authority_(authority) {}

  // A new hold, under a new token; kNil if the pool of claims is used up.
  [[nodiscard]] std::uint32_t grant(std::uint32_t lock, std::uint32_t session,
                                    std::uint16_t permits, std::uint32_t predicted_release_us,
                                    const ClockReading& now, std::uint32_t waited_us = 0) {
    DRIFTLOCK_ASSERT_IN_TESTS(now.state != ClockState::kLost);
    const std::uint32_t index =
        ledger_.add_holder(lock, session, permits, authority_.ownership.new_token(lock));
    if (index == kNil) return kNil;
    Claim& claim = ledger_.locks.claim(index);
    // Add the wait, which the client's predicted release time cannot include.
    claim.predicted_release_us = predicted_release_us == 0 ? 0 : predicted_release_us + waited_us;
    claim.since_us = wrapped_us(now.tai.middle());
    return index;
  }
  // Token and ticket of a holder, for the answer to its client.
  [[nodiscard]] GrantAnswer answer_for(std::uint32_t claim, std::uint64_t key_hash) const {
    const Claim& holder = ledger_.locks.claim(claim);
    const std::uint64_t client_id = ledger_.sessions.at(holder.session).client_id;
    return {holder.token, make_ticket(ledger_.options.ticket_key, client_id, key_hash, holder.token,
                                      holder.permits, ledger_.priority_of(claim))};
  }

  // Ends a hold that is not an early grant (see EarlyGrants); its waiters are served soon.
  // key_hash: 0 if unknown. after_early: the hold began as an early grant. Returns how long
  // it was held, in microseconds.
  std::uint32_t give_back(std::uint32_t claim, const ClockReading& now, std::uint64_t key_hash = 0,
                          bool after_early = false, HoldStep how = HoldStep::kReleased);
  // Ends an unused early grant. wanted_since_ns: when it was recalled, or kLongAgo.
  void give_back_unused(std::uint32_t claim, Nanoseconds wanted_since_ns);
  // Releases the hold with this token once; a re-entered lock stays held.
  void give_back_token(std::uint32_t session, std::uint64_t token, const ClockReading& now);
  // Ends the hold at once and notifies its holder. Not for early grants.
  void revoke(std::uint32_t claim);
  // Like revoke(), for a take-over; see Suspects.
  void take_from(std::uint32_t claim) {
    revoke(claim);
    out_.gauges.take_overs.add();
  }

  // Like take_from(), for a hold that may be resumed. Its record would let the holder resume at a
  // later owner, so the keeper has the lock until the record's deletion is stored.
  void take_resumable(std::uint32_t claim, KeptHold& hold);

  // The hold goes on under a new token. Returns the low half of the old one.
  [[nodiscard]] std::uint32_t reissue(std::uint32_t claim, std::uint32_t waited_us = 0);
  // The current token of the hold that this request slot's acquire was granted.
  [[nodiscard]] std::uint64_t held_under(const RequestSlot& slot) const {
    if (slot.reissued_low == kNil || slot.op == wire::Op::kAcquireItem) return slot.granted.token;
    return ledger_.far_tokens.after(slot.granted.token, slot.reissued_low);
  }

 private:
  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
};

}  // namespace driftlock
