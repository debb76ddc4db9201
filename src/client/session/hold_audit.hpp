// HoldAudit: a safety net for bugs. It compares a session's holds with the node's at each renewal.
// If two renewals in a row show the same difference, and no request explains it, the audit lists
// the node's holds, releases those that the program does not have, and reports the others as lost.
// Owned by one thread.
//
// Invariant: nothing is repaired unless the repairs add up to exactly that difference.
#pragma once

#include <optional>
#include <span>
#include <unordered_set>
#include <utility>
#include <vector>

#include "src/client/session/lock_moves.hpp"

namespace driftlock::client {

class HoldAudit {
 public:
  HoldAudit(HeldLocks& held, const Flights& flights, Outbox& outbox, LockMoves& moves)
      : held_(held), flights_(flights), outbox_(outbox), moves_(moves) {}

  // A resumed session is never audited: this process does not know its holds.
  void begin_session() {
    is_audited_ = true;
    difference_ = 0;
    listing_.reset();
  }
  // `should_agree`: no new map, reclaim or revocation accounts for a difference.
  void compare(const wire::RenewReply& renewal, bool should_agree, const LocalTime& now);
  void take_page(const wire::HeldReply& reply, std::span<const std::uint8_t> page,
                 const LocalTime& now);
  // For the next renewal, which reports them to the node's metrics.
  [[nodiscard]] std::uint8_t take_repairs();

 private:
  struct Listing {
    HoldDigest difference = 0;
    std::uint32_t map_version = 0;
    std::vector<LockName> taken_again;             // at the start
    std::unordered_set<std::uint64_t> unlisted{};  // held since the start
    std::vector<wire::HeldRecord> strays{};
  };

  [[nodiscard]] bool has_old_request(std::uint64_t waiting_slots) const;
  void ask_page(std::uint64_t from, const LocalTime& now);
  void repair(Listing listing, const LocalTime& now);

  HeldLocks& held_;
  const Flights& flights_;
  Outbox& outbox_;
  LockMoves& moves_;
  bool is_audited_ = false;
  HoldDigest difference_ = 0;  // the node's minus ours, at the last renewal
  Nanoseconds compared_ns_ = kLongAgo;
  OperationId last_reclaim_ = 0;  // at the last renewal
  std::optional<Listing> listing_;
  std::size_t repairs_ = 0;
};

}  // namespace driftlock::client
