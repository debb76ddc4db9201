// KeptLocks: holds that outlive their sessions, the values of holds, and the sizes of resized
// semaphores. Owned by one lcore. A control thread stores the changes and loads what earlier owners
// stored, both by tasks.
//
// When the session of a kept hold releases it or ends, the hold passes to the keeper, a session
// without a client (Ledger::remove_holder()). So the queues treat it as any other hold. No lease
// horizon, roster or hand-over covers the keeper: the next owner loads its holds from the store.
//
// Invariants:
//  - a client is told that its lock is kept until some time only after that time is stored;
//  - a kept lock has a holder with its token, and with at least its permits, until its time, or
//    until its release is stored, or until an operator or a holder with a higher token ends it.
#pragma once

#include <atomic>
#include <cstdint>

#include "src/lock/claims.hpp"
#include "src/lock/queues.hpp"
#include "src/lock/sessions.hpp"

namespace driftlock {

class KeptLocks {
 public:
  KeptLocks(Ledger& ledger, Outputs& out, Authority& authority, Claims& claims, Queues& queues,
            Sessions& sessions)
      : ledger_(ledger),
        out_(out),
        authority_(authority),
        claims_(claims),
        queues_(queues),
        sessions_(sessions) {}

  // A record for a session's hold that has none; null if there is no room.
  [[nodiscard]] KeptHold* add(std::uint32_t claim);
  [[nodiscard]] bool is_within_quota(std::uint16_t namespace_id) const;
  // The hold is no longer kept. Its lock is free, unless a session holds it or may resume it.
  void end(KeptHold& hold, HoldStep how, const ClockReading& now);

  // Stores the size of a resized semaphore until it is idle, if there is room. Nobody waits for the
  // store. `before`: its size so far.
  void store_size(const LockKey& name, std::uint16_t size, std::uint16_t before,
                  const ClockReading& now);

  // Ends the kept locks whose time is over, and forgets the values of holds that have ended.
  // Calls check_suspended(KeptHold&) for the suspended holds that are due.
  template <typename Check>
  void turn(const ClockReading& now, const Check& check_suspended) {
    if (now.state == ClockState::kLost) return;
    ledger_.kept.visit_due(now.tai.earliest, [&](KeptHold& hold) {
      check(hold, now);
      if (hold.is_suspended()) check_suspended(hold);
    });
  }
  // `by_ns` is negative for a step back.
  void clock_was_set(Nanoseconds by_ns, const ClockReading& now);
  // Forgets the records in slots that have another owner or epoch now.
  void follow_duties();

  // Takes in a record of an earlier owner or incarnation. False if a table is full.
  // `is_corrected`: its end differs from the stored one, so it is stored again.
  [[nodiscard]] bool load(const StoredHold& stored, const ClockReading& now,
                          bool is_corrected = false);
  // False if nothing more has changed.
  [[nodiscard]] bool take_change(KeptChange& change, const ClockReading& now);
  void take_receipt(const KeptReceipt& receipt, const ClockReading& now);
  // Every record counts as changed.
  void store_all();
  // The number of changes so far. Any thread.
  [[nodiscard]] std::uint64_t changes() const { return ledger_.kept.changes(); }
  // Why changes are not stored at present. writer: the thread that stores them.
  void set_obstacle(wire::Obstacle obstacle) {
    obstacle_.store(obstacle, std::memory_order_relaxed);
  }
  [[nodiscard]] wire::Obstacle obstacle() const {
    return obstacle_.load(std::memory_order_relaxed);
  }
  // Also true of a store that answers late, for a second after each of its receipts.
  [[nodiscard]] bool store_works(const ClockReading& now) const;

 private:
  [[nodiscard]] KeptHold* add(const StoredHold& stored);
  [[nodiscard]] std::uint32_t share_of_table() const;
  [[nodiscard]] bool has_room(std::uint16_t namespace_id) const;
  void check(KeptHold& hold, const ClockReading& now);
  [[nodiscard]] bool is_proof(const StoredHold& stored) const;
  void refresh_proof(KeptHold& hold);
  [[nodiscard]] bool make_way(const StoredHold& stored, const ClockReading& now);
  [[nodiscard]] bool occupy(KeptHold& hold, const ClockReading& now);
  [[nodiscard]] std::uint32_t find_lock(const LockKey& name) const {
    return ledger_.locks.find(ledger_.locks.hash(name), name);
  }
  // kept_sizes.cpp
  void check_size(KeptHold& record, const ClockReading& now);
  [[nodiscard]] bool load_size(const StoredHold& stored, const ClockReading& now);

  Ledger& ledger_;
  Outputs& out_;
  Authority& authority_;
  Claims& claims_;
  Queues& queues_;
  Sessions& sessions_;
  std::uint32_t highest_epoch_ = ledger_.options.epoch;  // of any slot
  std::atomic<wire::Obstacle> obstacle_{wire::Obstacle::kNone};
  Nanoseconds last_receipt_ns_ = kLongAgo;
};

}  // namespace driftlock
