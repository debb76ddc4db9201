// Suspects: what is done about holders that seem to fail, by the predictor's orders, by a client
// that takes a lock over, or by an operator. An order never breaks a guarantee: a suspect's locks
// go to others when its lease is over, or by the policy `fence`, under which the resource refuses
// the old token. Owned by one lcore.
#pragma once

#include <cstdint>

#include "src/lock/audit_event.hpp"
#include "src/lock/claims.hpp"
#include "src/lock/early_grants.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/session_order.hpp"
#include "src/lock/tables/suspect_set.hpp"

namespace driftlock {

class Suspects {
 public:
  Suspects(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims)
      : ledger_(ledger), out_(out), authority_(authority), claims_(claims) {}

  [[nodiscard]] OrderOutcome obey(const SessionOrder& order, const ClockReading& now);
  // Takes the lock from holders that are suspect, if its namespace's policy allows that. Returns
  // how many have lost it.
  std::uint32_t take_from(std::uint32_t lock, const ClockReading& now);

  [[nodiscard]] bool has_healthy_waiter(std::uint32_t lock, std::uint32_t holder_session) const;
  // Whether a lock of the policy `fence` can be taken from its holders so that the session fits.
  [[nodiscard]] bool may_take_over(std::uint32_t lock, std::uint32_t by_session,
                                   std::uint16_t wanted) const;
  // Every other holder loses the lock at once; what it guards must refuse their tokens from now on.
  void take_over(std::uint32_t lock, std::uint32_t by_session);
  // The operator's order: the holder with that token, or every holder if it is 0, loses the lock at
  // once.
  std::uint32_t force_release(std::uint32_t lock, std::uint64_t token);

 private:
  [[nodiscard]] OrderResult judge_holder(const SessionOrder& order) const;
  [[nodiscard]] OrderResult keep_term_ahead(const SessionOrder& order);
  [[nodiscard]] OrderResult ask_renewal(const SessionOrder& order);
  [[nodiscard]] OrderResult ask_to_step_down(const SessionOrder& order);
  void ask_successors(std::uint32_t session);
  void take(std::uint32_t claim, AuditEvent::Kind how, std::uint64_t by_client_id = 0);
  [[nodiscard]] std::uint32_t take_all_from(std::uint32_t session, const ClockReading& now);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Claims& claims_;
};

}  // namespace driftlock
