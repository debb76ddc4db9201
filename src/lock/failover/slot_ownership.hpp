// SlotOwnership: which locks this node may serve, whether it may grant them now, and under which
// tokens. The node tells it its duties (ownership.hpp).
// Owned by one lcore, except for the end of service, which the cluster thread sets.
//
// Invariant: a lock's tokens rise, also over restarts and owners: see tokens.hpp.
#pragma once

#include <atomic>
#include <bitset>
#include <cstdint>
#include <span>
#include <vector>

#include "src/lock/engine_gauges.hpp"
#include "src/lock/failover/client_times.hpp"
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
        every_slot_{DutyState::kServed, false, options.epoch, options.ready_after_tai_ns},
        same_duty_(options.clustered ? &kForeign : &every_slot_),
        ready_after_ns_(options.ready_after_tai_ns),
        serve_until_ns_(options.clustered ? kLongAgo : kNever),
        service_(options.service) {}

  [[nodiscard]] const SlotDuty& duty_of(const LockKey& name) const {
    return same_duty_ != nullptr ? *same_duty_ : own_duty_of(name);
  }
  [[nodiscard]] const SlotDuty& duty_of_lock(std::uint32_t lock) const {
    return same_duty_ != nullptr ? *same_duty_ : own_duty_of_lock(lock);
  }
  // Whether the slot has had another owner since its locks entered the table. They must be dropped.
  [[nodiscard]] static bool is_stale(const SlotDuty& duty) { return &duty == &kReturned; }

  // Nothing is served and no lease extended from that steady time on. Unless that is kNever, the
  // same holds after the clock has made more steps than `jumped_ns`. writer: the cluster thread.
  void set_serve_until(Nanoseconds until_ns, Nanoseconds jumped_ns) {
    serve_until_ns_.store(until_ns, std::memory_order_relaxed);
    serve_jumped_ns_.store(jumped_ns, std::memory_order_release);
  }
  // See wire::CookieReply. writer: the cluster thread.
  void set_service(std::uint64_t service) { service_.store(service, std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t service() const { return service_.load(std::memory_order_relaxed); }
  // By the clock of `now`.
  [[nodiscard]] Nanoseconds serve_until(const ClockReading& now) const {
    const Nanoseconds jumped_ns = serve_jumped_ns_.load(std::memory_order_acquire);
    const Nanoseconds until_ns = serve_until_ns_.load(std::memory_order_relaxed);
    if (until_ns == kNever) return kNever;
    return jumped_ns == now.jumped_ahead_ns ? saturating_add(until_ns, jumped_ns) : kLongAgo;
  }
  [[nodiscard]] bool owns_anything(const ClockReading& now) const {
    return serve_until_ns_.load(std::memory_order_relaxed) == kNever ||
           now.tai.latest < serve_until(now);
  }
  // Whether any lease can be promised. False until the cluster thread has set the horizon.
  [[nodiscard]] bool can_promise(const ClockReading& now) const {
    return owns_anything(now) &&
           leases_.horizon() >= saturating_add(now.tai.latest, options_.term_min_ns);
  }

  // A steady lease end as a time of day; kNever after stop_granting().
  [[nodiscard]] Nanoseconds as_set(Nanoseconds end_ns) const {
    return stopped_ ? kNever : after_setting(end_ns, leases_.jumped());
  }
  // Leases of former owners, or of earlier incarnations, end here at the latest.
  [[nodiscard]] Nanoseconds leases_until(const SlotDuty& duty) const {
    return as_set(duty.leases_until_tai_ns);
  }
  // Until then, clients of earlier incarnations may return.
  [[nodiscard]] Nanoseconds earlier_leases_end() const { return as_set(ready_after_ns_); }
  // Until then, their leases keep more than some named locks from being granted.
  [[nodiscard]] Nanoseconds any_lock_until() const {
    return restart_end(&ReclaimWindow::any_lock_until);
  }
  // Until then, their leases keep some lock from being granted. Long leases do not count.
  [[nodiscard]] Nanoseconds ready_after() const {
    return restart_end(&ReclaimWindow::some_lock_until);
  }
  // A single node has joined. These are the only windows that it ever opens.
  void follow_restart(Nanoseconds earlier_leases_end_ns, const RestartWindows& windows) {
    ready_after_ns_ = earlier_leases_end_ns;
    restart_ = {windows[0].get(), windows[1].get()};
  }
  [[nodiscard]] bool awaits_former_sessions() const {
    return restart_[0] != nullptr || restart_[1] != nullptr;
  }
  // Stops granting permanently, because the node's record of earlier leases is wrong.
  void stop_granting() { stopped_ = true; }

  [[nodiscard]] wire::Status may_grant(const ClockReading& now, const SlotDuty& duty) const {
    if (now.state == ClockState::kLost) return wire::Status::kClockLost;
    if (!owns_anything(now)) return wire::Status::kWrongOwner;
    if (duty.state != DutyState::kServed || duty.awaits_kept) return wire::Status::kMoving;
    if (duty.first_token != 0 && outruns_clock(now)) return wire::Status::kMoving;
    if (has_unknown_holders(now, duty)) return wire::Status::kNotReady;
    return wire::Status::kOk;
  }
  // Like may_grant() for a slot, but allows a lock that is known to have no earlier holder.
  [[nodiscard]] wire::Status may_grant(const ClockReading& now, const LockKey& name) const {
    const wire::Status status = may_grant(now, duty_of(name));
    if (status != wire::Status::kNotReady) return status;
    return is_awaited(now, print_of(name), name.namespace_id) ? status : wire::Status::kOk;
  }
  [[nodiscard]] wire::Status may_grant(const ClockReading& now, std::uint32_t lock) const {
    const wire::Status status = may_grant(now, duty_of_lock(lock));
    if (status != wire::Status::kNotReady) return status;
    const std::uint16_t space = ledger_.locks.namespace_of(lock);
    return is_awaited(now, ledger_.print_of_lock(lock), space) ? status : wire::Status::kOk;
  }
  // Whether a client may hold the lock under an earlier lease that the table does not show.
  [[nodiscard]] bool may_be_reclaimed(const ClockReading& now, const LockKey& name) const;
  // Whether no lock in the slot may still be reclaimed.
  [[nodiscard]] bool is_settled(const ClockReading& now, std::uint16_t slot) const;
  // Whether the table has every holder of the slot's locks.
  [[nodiscard]] bool knows_holders(const ClockReading& now, std::uint16_t slot) const {
    return duty_of_slot(slot).state == DutyState::kServed && is_settled(now, slot);
  }
  // The served slots in which such a lock may still be reclaimed. None without a clock.
  [[nodiscard]] std::bitset<kSlotCount> awaited_slots(const ClockReading& now,
                                                      const LockInterest& question) const;
  [[nodiscard]] bool serves(const ClockReading& now, std::uint16_t slot) const {
    return duty_of_slot(slot).state == DutyState::kServed && may_grant(now) == wire::Status::kOk;
  }
  // Whether the kept locks of any slot are still to be loaded.
  [[nodiscard]] bool awaits_kept() const { return awaits_kept_; }
  // The checks that do not depend on a slot.
  [[nodiscard]] wire::Status may_grant(const ClockReading& now) const {
    if (now.state == ClockState::kLost) return wire::Status::kClockLost;
    return owns_anything(now) ? wire::Status::kOk : wire::Status::kWrongOwner;
  }
  // Whether this node serves the lock. If not, the refusal is written to the request slot.
  [[nodiscard]] bool serves(const LockKey& name, const ClockReading& now, RequestSlot& slot) const {
    const bool serves_all = serve_until_ns_.load(std::memory_order_relaxed) == kNever &&
                            same_duty_ != nullptr && same_duty_->state == DutyState::kServed;
    return serves_all || serves_slot(name, now, slot);
  }

  // The next fencing token for a lock.
  [[nodiscard]] std::uint64_t new_token(std::uint32_t lock) {
    const SlotDuty& duty = duty_of_lock(lock);
    return duty.first_token == 0 ? tokens_.next_in(duty.epoch) : tokens_.next_in_lanes();
  }
  [[nodiscard]] std::uint64_t tokens_end_in_lanes() const { return tokens_.end_in_lanes(); }
  [[nodiscard]] std::uint64_t tokens_used() const { return tokens_.used(highest_epoch_); }

  // The caller owns the duties. A slot whose epoch changed is answered kMoving until drop_foreign()
  // has passed all locks; see forget_returned().
  void set_duties(const Duties* duties);
  // Call it after the caller has changed the duties in place.
  void review_duties();
  void forget_returned() {
    returned_.reset();
    review_duties();
  }
  [[nodiscard]] const Duties* duties() const { return duties_; }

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
  [[nodiscard]] Nanoseconds restart_end(Nanoseconds (ReclaimWindow::*until)() const) const {
    Nanoseconds end_ns = awaits_former_sessions() ? kLongAgo : kNever;
    for (const ReclaimWindow* window : restart_) {
      if (window != nullptr) end_ns = std::max(end_ns, (window->*until)());
    }
    return as_set(std::min(ready_after_ns_, end_ns));
  }
  static constexpr SlotDuty kForeign{};  // used until duties are set
  static constexpr SlotDuty kReturned{DutyState::kMoving, false, 0, kLongAgo, 0};

  [[nodiscard]] bool has_unknown_holders(const ClockReading& now, const SlotDuty& duty) const {
    return !duty.handed_over && now.tai.earliest <= leases_until(duty);
  }
  [[nodiscard]] Nanoseconds steady_earliest(const ClockReading& now) const {
    return after_setting(now.tai.earliest, -leases_.jumped());
  }
  [[nodiscard]] bool outruns_clock(const ClockReading& now) const;
  void follow_lanes();
  // For a lock in a slot whose earlier leases may still run.
  [[nodiscard]] bool is_awaited(const ClockReading& now, LockPrint lock,
                                std::uint16_t namespace_id) const;
  [[nodiscard]] const ReclaimWindow* window_of(std::uint16_t slot) const;
  [[nodiscard]] const SlotDuty& own_duty_of(const LockKey& name) const;
  [[nodiscard]] const SlotDuty& own_duty_of_lock(std::uint32_t lock) const;
  [[nodiscard]] const SlotDuty& duty_of_slot(std::uint16_t slot) const;
  [[nodiscard]] bool serves_slot(const LockKey& name, const ClockReading& now,
                                 RequestSlot& slot) const;

  const EngineOptions& options_;
  const Ledger& ledger_;
  const Leases& leases_;
  const ReclaimWindows& windows_;
  const SlotDuty every_slot_;  // of an engine without duties
  const SlotDuty* same_duty_;  // if all slots have the same duty, which saves hashing the name
  Nanoseconds ready_after_ns_;
  std::array<const ReclaimWindow*, 2> restart_{};
  const Duties* duties_ = nullptr;
  std::bitset<kSlotCount> returned_;  // had other owners meanwhile: to be emptied
  TokenCounter tokens_;
  std::uint32_t highest_epoch_ = 0;  // of any slot
  bool awaits_kept_ = false;
  bool stopped_ = false;
  std::atomic<Nanoseconds> serve_until_ns_;
  std::atomic<Nanoseconds> serve_jumped_ns_{0};
  std::atomic<std::uint64_t> service_;
  Unreachable unreachable_;
};

}  // namespace driftlock
