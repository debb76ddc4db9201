// Authority: the parts that decide what this node may grant, to whom, and until when. Owned by one
// lcore.
#pragma once

#include "src/lock/failover/reclaim_window.hpp"
#include "src/lock/failover/roster.hpp"
#include "src/lock/failover/slot_ownership.hpp"
#include "src/lock/leases.hpp"

namespace driftlock {

struct Authority {
  Authority(Ledger& ledger, std::pmr::memory_resource* memory)
      : roster(ledger.options, ledger, memory),
        windows(ledger.options, memory),
        leases(ledger.options, ledger, roster, memory),
        ownership(ledger.options, ledger, leases, windows) {}

  Roster roster;
  ReclaimWindows windows;
  Leases leases;
  SlotOwnership ownership;
};

}  // namespace driftlock
