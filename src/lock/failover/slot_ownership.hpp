// SlotOwnership: which locks this node may serve, whether it may grant them now, and under which
// tokens. A single node always has every slot; in a cluster it is told its duties (ownership.hpp).
// Owned by one lcore, except for the end of service, which the cluster thread sets.
//
// Invariant: tokens rise: a new one is higher than every one before it, in any slot that this node
// has served under the same epoch, and epochs rise with every incarnation and every owner.
#pragma once

#include <atomic>
#include <bit>
#include <bitset>
#include <cstdint>
#include <span>
#include <vector>

#include "src/base/mark.hpp"
#include "src/lock/engine_gauges.hpp"
#include "src/lock/failover/hearing_clients.hpp"
#include "src/lock/failover/ownership.hpp"
#include "src/lock/failover/reclaim_window.hpp"
#include "src/lock/leases.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

class SlotOwnership {
 public:
  SlotOwnership(const EngineOptions& options, const Ledger& ledger, const Leases& leases,
                const ReclaimWindows& windows)
      : options_(options),
        ledger_(ledger),
        leases_(leases),
        windows_(windows),
        set_ahead_before_ns_(options.clock_in_doubt ? kNever : 0),
        alone_{DutyState::kServed,         false, options.epoch,
               options.ready_after_tai_ns, 0,     options.awaits_kept},
        next_token_(options.first_token) {
    for (const LeaseHorizon::SlotEnd& each : options.slots_ready_after) {
      longer_.push_back({each.slot, alone_});
      longer_.back().duty.leases_until_tai_ns = each.end_ns;
    }
  }

  [[nodiscard]] const SlotDuty& duty_of(const LockKey& name) const {
    if (options_.clustered) return clustered_duty_of(name);
    return longer_.empty() ? alone_ : lone_duty_of_slot(slot_of(name));
  }
  [[nodiscard]] const SlotDuty& duty_of_lock(std::uint32_t lock) const {
    if (options_.clustered) return clustered_duty_of_lock(lock);
    return longer_.empty() ? alone_ : lone_duty_of_slot(ledger_.slot_of_lock(lock));
  }
  // Whether the slot has had another owner since its locks entered the table. They must be dropped.
  [[nodiscard]] static bool is_stale(const SlotDuty& duty) { return &duty == &kReturned; }

  // In a cluster nothing is served and no lease extended from that steady time on, nor after the
  // clock has made more steps than `jumped_ns`. writer: the cluster thread; reader: the lcore.
  void set_serve_until(Nanoseconds until_ns, Nanoseconds jumped_ns) {
    serve_until_ns_.store(until_ns, std::memory_order_relaxed);
    serve_jumped_ns_.store(jumped_ns, std::memory_order_release);
  }
  // By the clock of `now`.
  [[nodiscard]] Nanoseconds serve_until(const ClockReading& now) const {
    const Nanoseconds jumped_ns = serve_jumped_ns_.load(std::memory_order_acquire);
    if (jumped_ns != now.jumped_ahead_ns && options_.horizon_only_rises) return kLongAgo;
    return saturating_add(serve_until_ns_.load(std::memory_order_relaxed), jumped_ns);
  }
  [[nodiscard]] bool owns_anything(const ClockReading& now) const {
    return !options_.clustered || now.tai.latest < serve_until(now);
  }
  // Whether any lease can be promised. False until the cluster thread has set the horizon.
  [[nodiscard]] bool can_promise(const ClockReading& now) const {
    return !options_.clustered ||
           (owns_anything(now) &&
            leases_.horizon() >= saturating_add(now.tai.latest, options_.term_min_ns));
  }

  // Corrects a recorded lease end for clock steps since then; kNever while the step is unknown.
  [[nodiscard]] Nanoseconds as_set(Nanoseconds end_ns) const {
    const Nanoseconds ahead_ns = set_ahead_before_ns_.load(std::memory_order_relaxed);
    return ahead_ns == kNever && end_ns != kLongAgo
               ? kNever
               : after_setting(end_ns, ahead_ns + set_ns_ + leases_.jumped());
  }
  // Leases of former owners, or of earlier incarnations, end here at the latest.
  [[nodiscard]] Nanoseconds leases_until(const SlotDuty& duty) const {
    return as_set(duty.leases_until_tai_ns);
  }
  // The latest lease end of earlier incarnations, over all slots.
  [[nodiscard]] Nanoseconds ready_after() const { return as_set(options_.ready_after_tai_ns); }
  void add_leases_before(const ClockReading& now, LeaseHorizon& needed) const;
  // `by_ns` is negative for a step back. In a cluster, Leases::jumped() counts instead.
  void clock_was_set(Nanoseconds by_ns) {
    DRIFTLOCK_MARK("clock-set-back", by_ns < 0);
    if (!options_.horizon_only_rises) set_ns_ += by_ns;
  }
  // Forward jumps are counted from the clock's start, here and in set_ahead_before(). So a jump
  // between the two threads' readings counts once, whichever reads first.
  void count_first_jumps(const ClockReading& now) {
    if (has_read_clock_ || now.state == ClockState::kLost) return;
    DRIFTLOCK_MARK("jump-before-the-first-turn",
                   options_.clock_in_doubt && now.jumped_ahead_ns != 0);
    has_read_clock_ = true;
    if (options_.clock_in_doubt) clock_was_set(now.jumped_ahead_ns);
  }
  // How far the clock was stepped before this incarnation began. writer: any thread, once.
  void set_ahead_before(Nanoseconds by_ns) {
    set_ahead_before_ns_.store(by_ns, std::memory_order_relaxed);
  }
  // Stops granting permanently, because the node's record of earlier leases is wrong.
  void stop_granting() {
    stopped_ = true;
    set_ahead_before(kNever);
  }

  [[nodiscard]] wire::Status may_grant(const ClockReading& now, const SlotDuty& duty) const {
    if (now.state == ClockState::kLost) return wire::Status::kClockLost;
    if (!owns_anything(now)) return wire::Status::kWrongOwner;
    if (duty.state != DutyState::kServed || duty.awaits_kept) return wire::Status::kMoving;
    if (has_unknown_holders(now, duty)) return wire::Status::kNotReady;
    return wire::Status::kOk;
  }
  // Like may_grant() for a slot, but allows a lock that is known to have no earlier holder.
  [[nodiscard]] wire::Status may_grant(const ClockReading& now, const LockKey& name) const {
    const wire::Status status = may_grant(now, duty_of(name));
    if (status != wire::Status::kNotReady) return status;
    return is_awaited(now, print_of(name)) ? status : wire::Status::kOk;
  }
  [[nodiscard]] wire::Status may_grant(const ClockReading& now, std::uint32_t lock) const {
    const wire::Status status = may_grant(now, duty_of_lock(lock));
    if (status != wire::Status::kNotReady) return status;
    return is_awaited(now, ledger_.print_of_lock(lock)) ? status : wire::Status::kOk;
  }
  // Whether a client may hold the lock under an earlier lease that the table does not show.
  [[nodiscard]] bool may_be_reclaimed(const ClockReading& now, LockPrint lock) const;
  // Whether no lock in the slot may still be reclaimed.
  [[nodiscard]] bool is_settled(const ClockReading& now, std::uint16_t slot) const;
  // Whether the table has every holder of the slot's locks.
  [[nodiscard]] bool knows_holders(const ClockReading& now, std::uint16_t slot) const {
    if (!options_.clustered) return !has_unknown_holders(now, lone_duty_of_slot(slot));
    return duty_of_slot(slot).state == DutyState::kServed && is_settled(now, slot);
  }
  // The table now has every holder that an earlier incarnation had in this slot with long leases.
  void know_lone_holders(std::uint16_t slot) {
    for (LongLease& each : longer_) each.duty.handed_over |= each.slot == slot;
  }
  // Whether the kept locks of any slot are still to be loaded.
  [[nodiscard]] bool awaits_kept() const {
    if (duties_ == nullptr) return alone_.awaits_kept;
    return std::ranges::any_of(duties_->slots, &SlotDuty::awaits_kept);
  }
  // The table of a single node now has the kept locks of its earlier incarnations.
  void know_lone_kept() {
    alone_.awaits_kept = false;
    for (LongLease& each : longer_) each.duty.awaits_kept = false;
  }
  // The checks that do not depend on a slot.
  [[nodiscard]] wire::Status may_grant(const ClockReading& now) const {
    if (!options_.clustered) return may_grant(now, alone_);
    if (now.state == ClockState::kLost) return wire::Status::kClockLost;
    return owns_anything(now) ? wire::Status::kOk : wire::Status::kWrongOwner;
  }
  // Whether this node serves the lock. If not, the refusal is written to the request slot.
  [[nodiscard]] bool serves(const LockKey& name, const ClockReading& now, RequestSlot& slot) const {
    return !options_.clustered || serves_in_cluster(name, now, slot);
  }

  // The next fencing token for a lock. Its low half is never kNil: see Holds::held_under().
  // A double holds every token exactly: above 2^53, the counter leaves out the values between.
  [[nodiscard]] std::uint64_t new_token(std::uint32_t lock) {
    const std::uint32_t epoch = duty_of_lock(lock).epoch;
    if (const std::uint32_t beyond = epoch >> (kDoubleBits - kTokenCounterBits); beyond != 0)
      next_token_ = ((next_token_ - 1) | (std::bit_ceil(beyond + 1) - 1)) + 1;
    if (static_cast<std::uint32_t>(next_token_) == kNil) ++next_token_;
    // The node restarts with a new epoch long before tokens run out (Node::has_tokens()).
    DRIFTLOCK_ASSERT(next_token_ >> kTokenCounterBits == 0);
    return (std::uint64_t{epoch} << kTokenCounterBits) + next_token_++;
  }
  [[nodiscard]] std::uint64_t tokens_given() const { return next_token_; }

  // The caller owns the duties. A slot whose epoch changed is answered kMoving until drop_foreign()
  // has passed all locks; see forget_returned().
  void set_duties(const Duties* duties);
  void forget_returned() { returned_.reset(); }
  [[nodiscard]] const Duties* duties() const { return duties_; }
  // When the last lease is over that a former owner of some slot may have given.
  [[nodiscard]] Nanoseconds last_handed_over_end() const;

  // Any client may fetch the map, in parts. `more` is empty.
  void write_map(const wire::SlotMapRequest& request, std::span<wire::More> more,
                 wire::SlotMapReply& reply);
  void note_unreachable(std::uint64_t owner, Reporter reporter) {
    unreachable_.reporter.store(reporter.word, std::memory_order_relaxed);
    unreachable_.owner.store(owner, std::memory_order_relaxed);
    unreachable_.reports.add();
  }
  [[nodiscard]] const Unreachable& unreachable() const { return unreachable_; }

 private:
  static constexpr SlotDuty kForeign{};  // used until duties are set
  static constexpr SlotDuty kReturned{DutyState::kMoving, false, 0, kLongAgo, 0};

  [[nodiscard]] bool has_unknown_holders(const ClockReading& now, const SlotDuty& duty) const {
    return !duty.handed_over && now.tai.earliest <= leases_until(duty);
  }
  [[nodiscard]] Nanoseconds steady_earliest(const ClockReading& now) const {
    return after_setting(now.tai.earliest, -leases_.jumped());
  }
  // For a lock in a slot whose earlier leases may still run.
  [[nodiscard]] bool is_awaited(const ClockReading& now, LockPrint lock) const;
  [[nodiscard]] const ReclaimWindow* window_of(std::uint16_t slot) const;
  [[nodiscard]] const SlotDuty& clustered_duty_of(const LockKey& name) const;
  [[nodiscard]] const SlotDuty& clustered_duty_of_lock(std::uint32_t lock) const;
  [[nodiscard]] const SlotDuty& duty_of_slot(std::uint16_t slot) const;
  [[nodiscard]] const SlotDuty& lone_duty_of_slot(std::uint16_t slot) const;
  [[nodiscard]] bool serves_in_cluster(const LockKey& name, const ClockReading& now,
                                       RequestSlot& slot) const;

  const EngineOptions& options_;
  const Ledger& ledger_;
  const Leases& leases_;
  const ReclaimWindows& windows_;
  std::atomic<Nanoseconds> set_ahead_before_ns_;
  SlotDuty alone_;  // the duty of every slot if there is no cluster
  struct LongLease {
    std::uint16_t slot = 0;
    SlotDuty duty;
  };
  std::vector<LongLease>
      longer_;  // exceptions: slots in which the previous incarnation gave longer leases
  const Duties* duties_ = nullptr;
  std::bitset<kSlotCount> returned_;  // had other owners meanwhile: to be emptied
  std::uint64_t next_token_;          // the counter bits, without the epoch
  Nanoseconds set_ns_ = 0;            // forward clock steps in this incarnation
  bool has_read_clock_ = false;
  bool stopped_ = false;
  std::atomic<Nanoseconds> serve_until_ns_{kLongAgo};
  std::atomic<Nanoseconds> serve_jumped_ns_{0};
  Unreachable unreachable_;
};

}  // namespace driftlock
