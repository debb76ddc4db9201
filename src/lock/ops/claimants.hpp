// Encodes a lock's holders and waiters into the records that follow a query, for a client with read
// access.
#pragma once

#include <cstdint>
#include <span>

#include "src/base/time.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// Writes holders, then waiters in order of arrival, as many as fit.
void write_claimants(const Ledger& ledger, std::uint32_t lock, Nanoseconds now_ns,
                     std::span<wire::More> more);

// Answers a query with kNextChange. `reply` has the lock's present state; `epoch` is its slot's.
void write_next_change(Ledger& ledger, std::uint32_t session, const wire::QueryRequest& request,
                       std::uint32_t epoch, std::span<wire::More> more, wire::QueryReply& reply);

// Stores a client's description, or a lock's full name.
void take_description(Ledger& ledger, std::uint32_t session, const wire::DescribeRequest& request,
                      std::span<const wire::More> more, wire::Reply& reply);

// Adds to a query's answer whether its newest holder has a value, and is kept.
void tell_stored(const KeptTable& kept, wire::QueryReply& reply);

}  // namespace driftlock
