// Encodes a lock's holders and waiters into the records that follow a query, for a client with read
// access.
#pragma once

#include <cstdint>
#include <span>

#include "src/base/time.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// The claim's kind on the wire.
[[nodiscard]] inline wire::ClaimantKind kind_of(const Claim& claim) {
  if (!claim.holds()) return wire::ClaimantKind::kWaits;
  if (claim.granted_early()) return wire::ClaimantKind::kGrantedEarly;
  return claim.depth == 0 ? wire::ClaimantKind::kKeptForGroup : wire::ClaimantKind::kHolds;
}

// Writes holders, then waiters in order of arrival, as many as fit.
void write_claimants(const Ledger& ledger, std::uint32_t lock, Nanoseconds now_ns,
                     std::span<wire::More> more);

// Stores a client's description, or a lock's full name.
void take_description(Ledger& ledger, std::uint32_t session, const wire::PageRequest& request,
                      std::span<const wire::More> more, wire::Reply& reply);

}  // namespace driftlock
