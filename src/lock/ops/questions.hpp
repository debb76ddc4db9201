// Questions: answers the idempotent requests, which need no request slot. Owned by one lcore.
#pragma once

#include <span>

#include "src/lock/kept/kept_requests.hpp"
#include "src/lock/ops/lock_operations.hpp"
#include "src/lock/rights.hpp"

namespace driftlock {

class Questions {
 public:
  Questions(Ledger& ledger, Authority& authority, const Rights& rights,
            const LockOperations& locking, KeptRequests& kept)
      : ledger_(ledger), authority_(authority), rights_(rights), locking_(locking), kept_(kept) {}

  void tell(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
            const RequestContext& context, wire::Reply& reply);
  // For a request with further records, which are read and then overwritten.
  void tell_more(std::uint32_t session, const wire::Request& request, std::span<wire::More> more,
                 const RequestContext& context, wire::Reply& reply);

 private:
  // Whether this node may answer the request about a lock. If not, `reply` is the refusal.
  [[nodiscard]] bool admit(std::uint32_t session, const wire::Request& request,
                           const ClockReading& now, wire::Reply& reply) const;
  void query(std::uint32_t session, const wire::Request& request, std::uint64_t key_hash,
             const ClockReading& now, wire::Reply& reply) const;
  void write_page(std::uint32_t session, const wire::Request& request, std::span<wire::More> more,
                  const ClockReading& now, wire::Reply& reply);

  Ledger& ledger_;
  Authority& authority_;
  const Rights& rights_;
  const LockOperations& locking_;
  KeptRequests& kept_;
};

}  // namespace driftlock
