// Who holds a lock and who waits for it, as a client with the right to read is told: entries one
// after another in the bodies of the records that follow its query.
#pragma once

#include <cstdint>
#include <span>

#include "src/base/time.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// What the claim is to its session, apart from how long it has been so.
[[nodiscard]] inline wire::ClaimantKind kind_of(const Claim& claim) {
  if (!claim.holds()) return wire::ClaimantKind::kWaits;
  if (claim.granted_early()) return wire::ClaimantKind::kGrantedEarly;
  return claim.depth == 0 ? wire::ClaimantKind::kKeptForGroup : wire::ClaimantKind::kHolds;
}

// Holders first, then who waits, in order of arrival: as many as there is room for.
void write_claimants(const Ledger& ledger, std::uint32_t lock, Nanoseconds now_ns,
                     std::span<wire::More> more);

// What a client says of itself, or of a lock's full name.
void take_description(Ledger& ledger, std::uint32_t session, const wire::PageRequest& request,
                      std::span<const wire::More> more, wire::Reply& reply);

}  // namespace driftlock
