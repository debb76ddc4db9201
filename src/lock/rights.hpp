// Rights: what each client may lock, and what becomes of its sessions when its key or its rights
// change. Rights are checked when a lock is asked for, or reclaimed; existing holds are not
// affected. Owned by one lcore.
#pragma once

#include <cstdint>
#include <optional>

#include "src/lock/groups.hpp"
#include "src/lock/queues.hpp"
#include "src/lock/sessions.hpp"
#include "src/wire/keyring.hpp"
#include "src/wire/operations.hpp"

namespace driftlock {

class Rights {
 public:
  Rights(Ledger& ledger, Outputs& out, Claims& claims, Queues& queues, Sessions& sessions)
      : ledger_(ledger), out_(out), claims_(claims), queues_(queues), sessions_(sessions) {}

  [[nodiscard]] bool may(std::uint32_t session, std::uint16_t namespace_id, Access wanted) const {
    return !ledger_.keyring.restricts() ||
           ledger_.keyring.allows(ledger_.sessions.at(session).client_id, namespace_id, wanted);
  }
  [[nodiscard]] bool may(std::uint32_t session, const wire::Request& request) const {
    return !ledger_.keyring.restricts() || allows(session, request);
  }
  // See Engine::follow_keyring().
  std::uint32_t follow_keyring(std::uint32_t cursor, std::uint32_t records,
                               const ClockReading& now);
  // See Engine::end_denied_parked().
  [[nodiscard]] bool end_denied_parked(std::uint32_t& cursor, const ClockReading& now);
  // See Engine::follow_rules().
  [[nodiscard]] std::optional<std::uint32_t> follow_rules(NamespaceTable& other,
                                                          std::uint32_t cursor,
                                                          std::uint32_t records);

 private:
  [[nodiscard]] bool allows(std::uint32_t session, const wire::Request& request) const;
  [[nodiscard]] bool may_go_on_waiting(std::uint32_t claim) const;
  void end_denied_waits(std::uint32_t session);

  Ledger& ledger_;
  Outputs& out_;
  Claims& claims_;
  Queues& queues_;
  Sessions& sessions_;
};

}  // namespace driftlock
