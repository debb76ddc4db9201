#include "src/lock/failover/slot_ownership.hpp"

#include <algorithm>

#include "src/wire/map_runs.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

using wire::Status;

const SlotDuty& SlotOwnership::clustered_duty_of(const LockKey& name) const {
  return duty_of_slot(slot_of(name));
}

const SlotDuty& SlotOwnership::duty_of_slot(std::uint16_t slot) const {
  if (duties_ == nullptr) return kForeign;
  return returned_.test(slot) ? kReturned : duties_->slots[slot];
}

const SlotDuty& SlotOwnership::lone_duty_of_slot(std::uint16_t slot) const {
  const auto found = std::ranges::find(longer_, slot, &LongLease::slot);
  return found == longer_.end() ? alone_ : found->duty;
}

const SlotDuty& SlotOwnership::clustered_duty_of_lock(std::uint32_t lock) const {
  return duty_of_slot(ledger_.slot_of_lock(lock));
}

const ReclaimWindow* SlotOwnership::window_of(std::uint16_t slot) const {
  return stopped_ ? nullptr : windows_.of(slot, duty_of_slot(slot).epoch);
}

bool SlotOwnership::is_awaited(const ClockReading& now, LockPrint lock) const {
  const ReclaimWindow* window = window_of(slot_of(lock));
  return window == nullptr || window->keeps(lock, steady_earliest(now));
}

bool SlotOwnership::may_be_reclaimed(const ClockReading& now, LockPrint lock) const {
  const std::uint16_t slot = slot_of(lock);
  const SlotDuty& duty = options_.clustered ? duty_of_slot(slot) : lone_duty_of_slot(slot);
  return has_unknown_holders(now, duty) && is_awaited(now, lock);
}

bool SlotOwnership::is_settled(const ClockReading& now, std::uint16_t slot) const {
  const SlotDuty& duty = duty_of_slot(slot);
  // Until it has joined, the map gives a node the slots of its former incarnation.
  if (is_stale(duty) || !owns_anything(now)) return false;
  if (!has_unknown_holders(now, duty)) return true;
  const ReclaimWindow* window = window_of(slot);
  return window != nullptr && !window->reserves_slot(slot, steady_earliest(now));
}

bool SlotOwnership::serves_in_cluster(const LockKey& name, const ClockReading& now,
                                      RequestSlot& slot) const {
  const SlotDuty& duty = clustered_duty_of(name);
  // Without a clock the ownership lease ends soon. The client should wait for the next owner.
  const bool is_replaced =
      now.state == ClockState::kLost && serve_until_ns_.load(std::memory_order_relaxed) != kNever;
  if (duty.state == DutyState::kServed && owns_anything(now) && !is_replaced) return true;
  slot.status = duty.state == DutyState::kMoving ? Status::kMoving : Status::kWrongOwner;
  const std::uint64_t owner = duty.state == DutyState::kForeign ? duty.owner : 0;
  slot.elsewhere = {owner, owner == 0 ? 0 : duty.epoch};
  return false;
}

void SlotOwnership::set_duties(const Duties* duties) {
  for (std::uint32_t slot = 0; duties_ != nullptr && slot < kSlotCount; ++slot) {
    const SlotDuty& before = duties_->slots[slot];
    const SlotDuty& after = duties->slots[slot];
    const bool kept = before.state != DutyState::kForeign && after.state != DutyState::kForeign;
    if (kept && before.epoch != after.epoch) returned_.set(slot);
  }
  duties_ = duties;
}

Nanoseconds SlotOwnership::last_handed_over_end() const {
  Nanoseconds last_ns = kLongAgo;
  for (const LongLease& each : longer_) last_ns = std::max(last_ns, each.duty.leases_until_tai_ns);
  last_ns = std::max(last_ns, options_.ready_after_tai_ns);
  if (duties_ != nullptr) {
    for (const SlotDuty& duty : duties_->slots) {
      last_ns = std::max(last_ns, duty.leases_until_tai_ns);
    }
  }
  return as_set(last_ns);
}

void SlotOwnership::add_leases_before(const ClockReading& now, LeaseHorizon& needed) const {
  // The earlier leases' ends are unknown, and must not be written as "never". Until the clock is
  // judged the disk keeps them; after stop_granting() the next incarnation waits as for an unknown
  // past.
  if (stopped_ || set_ahead_before_ns_.load(std::memory_order_relaxed) == kNever) return;
  const Nanoseconds earliest_ns = now.tai.earliest;
  if (ready_after() >= earliest_ns) needed.raise_all(ready_after());
  for (const LeaseHorizon::SlotEnd& each : options_.slots_ready_after) {
    const Nanoseconds end_ns = as_set(each.end_ns);
    if (end_ns >= earliest_ns) needed.raise(each.slot, end_ns);
  }
}

void SlotOwnership::write_map(const wire::SlotMapRequest& request, std::span<wire::More> more,
                              wire::SlotMapReply& reply) {
  if (duties_ == nullptr) {
    // A cluster node has no duties yet.
    if (options_.clustered) reply.status = Status::kNotReady;
    if (!options_.clustered) reply.is_alone = 1;
    return;
  }
  std::span<const std::uint8_t> bytes = duties_->map_bytes;
  if ((request.flags & wire::kWithIpv6) == 0)
    bytes = bytes.first(bytes.size() - duties_->ipv6_bytes);
  std::array<std::uint8_t, wire::kOpsMax * sizeof(wire::More::body)> runs;
  if ((request.flags & wire::kInRuns) != 0 && request.offset == 0) {
    const std::span room = std::span(runs).first(more.size() * sizeof(wire::More::body));
    if (const std::size_t size = wire::pack_map(bytes, room)) bytes = room.first(size);
  }
  reply.map_version = duties_->version;
  reply.map_bytes = bytes.size();
  reply.own_address = duties_->own_word;
  std::size_t at = std::min<std::uint64_t>(request.offset, bytes.size());
  for (wire::More& record : more) {
    const std::size_t count = std::min(record.body.size(), bytes.size() - at);
    std::copy_n(bytes.begin() + static_cast<std::ptrdiff_t>(at), count, record.body.begin());
    at += count;
  }
}

}  // namespace driftlock
