// Claims: the parts that begin and end a session's claim on a lock, one for each kind of claim.
// Owned by one lcore.
#pragma once

#include "src/lock/early_grants.hpp"
#include "src/lock/groups.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/waits.hpp"

namespace driftlock {

struct Claims {
  Claims(Ledger& ledger, Outputs& out, Authority& authority, std::pmr::memory_resource* memory)
      : holds(ledger, out, authority),
        early(ledger, out, authority, holds, memory),
        waits(ledger, out, authority, early, memory),
        groups(ledger, out, authority, holds, early, waits) {}

  Holds holds;
  EarlyGrants early;
  Waits waits;
  Groups groups;
};

}  // namespace driftlock
