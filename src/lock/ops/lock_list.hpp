// The locks of a namespace that are in use, page by page.
#pragma once

#include <span>

#include "src/lock/failover/slot_ownership.hpp"
#include "src/lock/tables/ledger.hpp"

namespace driftlock {

// Writes the page that begins at `request.page`. A lock that is in use throughout is listed exactly
// once. Work is bounded, so a page may be empty. `more` is empty, and has room for the longest
// name.
void write_lock_list(const Ledger& ledger, const SlotOwnership& ownership, const ClockReading& now,
                     const wire::ListRequest& request, std::span<wire::More> more,
                     wire::ListReply& reply);

}  // namespace driftlock
