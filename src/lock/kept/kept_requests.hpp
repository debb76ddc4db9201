// KeptRequests: answers the requests about kept locks and values. A request that changes a record
// is answered `not_stored` until the change is stored, and its client repeats it. So no request
// waits at the node, and a repeat after a crash or a failover makes the change again. Owned by one
// lcore.
#pragma once

#include <span>
#include <string_view>

#include "src/lock/kept/kept_locks.hpp"
#include "src/lock/rights.hpp"

namespace driftlock {

class KeptRequests {
 public:
  KeptRequests(Ledger& ledger, Authority& authority, Claims& claims, Queues& queues,
               const Rights& rights, KeptLocks& kept)
      : ledger_(ledger),
        authority_(authority),
        claims_(claims),
        queues_(queues),
        rights_(rights),
        kept_(kept) {}

  [[nodiscard]] static bool answers(wire::Op op) {
    return op >= wire::Op::kKeepFor && op <= wire::Op::kGetValue;
  }
  // This node serves the request's lock. `more` is read and then overwritten.
  void answer(std::uint32_t session, const wire::Request& request, std::span<wire::More> more,
              const ClockReading& now, wire::Reply& reply);

 private:
  // The hold that a request names.
  struct Subject {
    std::uint32_t session;  // of the request
    LockKey name;
    std::uint32_t claim = kNil;  // if the request's client holds it
    KeptHold* hold = nullptr;
    bool may_prolong = false;  // the request is a keep_for, and no copy of an earlier one
  };
  [[nodiscard]] Subject find(std::uint32_t session, const wire::TextRequest& request);
  [[nodiscard]] wire::Status check_handle(const Subject& subject, std::uint64_t secret) const;
  [[nodiscard]] wire::Status open_record(Subject& subject, const ClockReading& now);
  [[nodiscard]] Nanoseconds longest_ns(std::uint16_t namespace_id) const;

  void begin_keeping(const Subject& subject, const ClockReading& now);
  [[nodiscard]] wire::Status keep(Subject& subject, Nanoseconds for_ns, std::string_view secret,
                                  const ClockReading& now);
  [[nodiscard]] wire::Status end(const Subject& subject, std::uint64_t secret,
                                 const ClockReading& now);
  [[nodiscard]] wire::Status set_value(Subject& subject, std::uint64_t serial,
                                       std::string_view value, const ClockReading& now);

  Ledger& ledger_;
  Authority& authority_;
  Claims& claims_;
  Queues& queues_;
  const Rights& rights_;
  KeptLocks& kept_;
};

}  // namespace driftlock
