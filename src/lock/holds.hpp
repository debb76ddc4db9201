// Holds: how a lock comes into a session's hands, and how it leaves them. A hold is a holder's
// claim with its fencing token; its ticket proves it to the node's next incarnation. Whoever may be
// served when one ends is noted in Vacancies. Owned by one lcore.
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
    const std::uint32_t index =
        ledger_.add_holder(lock, session, permits, authority_.ownership.new_token(lock));
    if (index == kNil) return kNil;
    Claim& claim = ledger_.locks.claim(index);
    // A client predicts its hold, and cannot know its wait.
    claim.predicted_release_us = predicted_release_us == 0 ? 0 : predicted_release_us + waited_us;
    claim.since_us = wrapped_us(now.tai.middle());
    if (ledger_.options.audit_grants)
      audit_grant(ledger_.options.audit, ledger_, index, waited_us, now);
    return index;
  }
  // Token and ticket of a holder, for the answer to its client.
  [[nodiscard]] GrantAnswer answer_for(std::uint32_t claim, std::uint64_t key_hash) const {
    const Claim& holder = ledger_.locks.claim(claim);
    const std::uint64_t client_id = ledger_.sessions.at(holder.session).client_id;
    return {holder.token, make_ticket(ledger_.options.ticket_key, client_id, key_hash, holder.token,
                                      holder.permits)};
  }

  // Ends a hold that is not an early grant (see EarlyGrants). Whoever waits behind it is served
  // soon. key_hash: 0 if it is not at hand. after_early: it had been one.
  void give_back(std::uint32_t claim, const ClockReading& now, std::uint64_t key_hash = 0,
                 bool after_early = false);
  // The same, where nobody knows of the hold: an early grant that was not used, and that was wanted
  // back since then, or kLongAgo.
  void give_back_unused(std::uint32_t claim, Nanoseconds wanted_since_ns);
  // Ends a hold under a token, once: a lock that is held twice stays held.
  void give_back_token(std::uint32_t session, std::uint64_t token, const ClockReading& now);
  // Its holder loses it at once, and is told. Not an early grant.
  void revoke(std::uint32_t claim);
  // The same, where somebody wants it so: see Suspects.
  void take_from(std::uint32_t claim) {
    revoke(claim);
    out_.gauges.take_overs.add();
  }

  // The hold goes on under a new token. Returns the low half of the old one.
  [[nodiscard]] std::uint32_t reissue(std::uint32_t claim);
  // The token under which the session now holds what the acquire in this slot was granted. Tokens
  // rise, so that the low half of a newer one says all.
  [[nodiscard]] static std::uint64_t held_under(const RequestSlot& slot) {
    constexpr std::uint64_t kHalf = std::uint64_t{1} << 32;
    if (slot.reissued_low == kNil) return slot.granted.token;
    const std::uint64_t token = slot.granted.token / kHalf * kHalf + slot.reissued_low;
    return token < slot.granted.token ? token + kHalf : token;
  }

 private:
  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
};

}  // namespace driftlock
