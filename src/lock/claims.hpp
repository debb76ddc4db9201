// Claims: the parts that begin and end a session's claim on a lock, one for each kind of claim.
// Owned by one lcore.
#pragma once

#include "src/lock/early_grants.hpp"
#include "src/lock/groups.hpp"
#include "src/lock/holds.hpp"
#include "src/lock/waits.hpp"
#include "src/lock/yields.hpp"

namespace driftlock {

struct Claims {
  Claims(Ledger& ledger, Outputs& out, Authority& authority, std::pmr::memory_resource* memory)
      : holds(ledger, out, authority),
        early(ledger, out, authority, holds, memory),
        ranks(ledger, memory),
        pools(ledger, authority, ranks, memory),
        yields(ledger, out, authority, ranks, pools, memory),
        waits(ledger, out, authority, early, ranks, pools, memory),
        groups(ledger, out, authority, holds, early, waits) {}

  Holds holds;
  EarlyGrants early;
  Ranks ranks;
  Pools pools;
  Yields yields;
  Waits waits;
  Groups groups;
};

}  // namespace driftlock
