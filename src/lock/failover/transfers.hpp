// Transfers: holds that come from the former owner of their slot, or go to the next one. An
// imported hold is kept by a session without a client, one for each client and lease end, until
// that client reclaims it or its lease is over. Owned by one lcore.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/failover/ownership.hpp"
#include "src/lock/queues.hpp"
#include "src/lock/sessions.hpp"

namespace driftlock {

class Transfers {
 public:
  Transfers(Ledger& ledger, Authority& authority, Claims& claims, Queues& queues,
            Sessions& sessions, std::pmr::memory_resource* memory)
      : ledger_(ledger),
        authority_(authority),
        claims_(claims),
        queues_(queues),
        sessions_(sessions),
        stand_ins_(memory) {
    stand_ins_.reserve(ledger.keyring.places() + kEndsApartMax);
  }

  // Describes a holder for the next owner. False for a member of an incomplete group, whose client
  // knows of no grant, and for the keeper: the next owner loads kept locks from the store.
  [[nodiscard]] bool describe(std::uint32_t lock, std::uint32_t holder, HandedClaim& claim);
  // False if a table is full, or the time has not been known yet.
  [[nodiscard]] bool take_in(const HandedClaim& claim);
  // Starts the leases of the holds that arrived for slots that are served now.
  void follow_duties();
  // Drops the holds imported by a failed hand-over.
  void forget();
  // Frees the lock if its slot now has another owner.
  void drop_foreign(std::uint32_t lock, const ClockReading& now);

  // A hold that was imported for the client, by the current token or the one before; kNil if none.
  [[nodiscard]] std::uint32_t find(std::uint32_t lock, std::uint64_t token,
                                   std::uint64_t client_id) const;
  // The hold's current token; its client may have missed a conversion's answer.
  [[nodiscard]] std::uint64_t newest(std::uint64_t token) const {
    return former_tokens_.newest(token);
  }

 private:
  // Above this number of lease ends, or if sessions are scarce, a client's holds share their latest
  // end.
  static constexpr std::size_t kEndsApartMax = 256;
  struct StandIn {
    std::uint64_t client_id = 0;
    Nanoseconds end_ns = kNever;
    std::uint32_t session = kNil;
  };
  [[nodiscard]] std::uint32_t stand_in_for(std::uint64_t client_id, Nanoseconds end_ns);
  void forget_answer(std::uint32_t session, std::uint64_t token);
  void forget_answer(std::span<RequestSlot> slots, std::uint64_t token);
  [[nodiscard]] std::uint64_t former_token(const Claim& holder) const;

  Ledger& ledger_;
  Authority& authority_;
  Claims& claims_;
  Queues& queues_;
  Sessions& sessions_;
  std::pmr::vector<StandIn> stand_ins_;  // for slots that are not served yet
  FormerTokens former_tokens_;
};

}  // namespace driftlock
