#include "src/lock/failover/slot_ownership.hpp"

#include <algorithm>

#include "src/wire/map_runs.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

using wire::Status;

const SlotDuty& SlotOwnership::own_duty_of(const LockKey& name) const {
  return duty_of_slot(slot_of(name));
}

const SlotDuty& SlotOwnership::duty_of_slot(std::uint16_t slot) const {
  if (same_duty_ != nullptr) return *same_duty_;
  return returned_.test(slot) ? kReturned : duties_->slots[slot];
}

const SlotDuty& SlotOwnership::own_duty_of_lock(std::uint32_t lock) const {
  return duty_of_slot(ledger_.slot_of_lock(lock));
}

const ReclaimWindow* SlotOwnership::window_of(std::uint16_t slot) const {
  return stopped_ ? nullptr : windows_.of(slot, duty_of_slot(slot).epoch);
}

bool SlotOwnership::is_awaited(const ClockReading& now, LockPrint lock,
                               std::uint16_t namespace_id) const {
  const ReclaimWindow* window = window_of(slot_of(lock));
  return window == nullptr || window->keeps(lock, namespace_id, steady_earliest(now));
}

bool SlotOwnership::may_be_reclaimed(const ClockReading& now, const LockKey& name) const {
  return has_unknown_holders(now, duty_of(name)) &&
         is_awaited(now, print_of(name), name.namespace_id);
}

bool SlotOwnership::is_settled(const ClockReading& now, std::uint16_t slot) const {
  const SlotDuty& duty = duty_of_slot(slot);
  // Until it has joined, the map gives a node the slots of its former incarnation.
  if (is_stale(duty) || !owns_anything(now)) return false;
  if (!has_unknown_holders(now, duty)) return true;
  const ReclaimWindow* window = window_of(slot);
  return window != nullptr && !window->reserves_slot(slot, steady_earliest(now));
}

std::bitset<kSlotCount> SlotOwnership::awaited_slots(const ClockReading& now,
                                                     const LockInterest& question) const {
  std::bitset<kSlotCount> slots;
  const ReclaimWindow* asked = nullptr;
  bool concerns = true;
  for (std::uint16_t slot = 0; slot < kSlotCount && now.state != ClockState::kLost; ++slot) {
    if (duty_of_slot(slot).state != DutyState::kServed ||
        !has_unknown_holders(now, duty_of_slot(slot)))
      continue;
    const ReclaimWindow* window = window_of(slot);
    if (std::exchange(asked, window) != window)
      concerns =
          window == nullptr || window->concerns(question, ledger_.keyring, steady_earliest(now));
    slots[slot] = concerns;
  }
  return slots;
}

bool SlotOwnership::serves_slot(const LockKey& name, const ClockReading& now,
                                RequestSlot& slot) const {
  const SlotDuty& duty = duty_of(name);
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
  review_duties();
  follow_lanes();
}

void SlotOwnership::follow_lanes() {
  std::bitset<kSlotCount> lanes;
  std::uint64_t first_token = 0;
  for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const SlotDuty& duty = duties_->slots[slot];
    lanes[slot] = duty.state == DutyState::kServed && duty.first_token != 0;
    first_token = std::max(first_token, duty.first_token);
    highest_epoch_ = std::max(highest_epoch_, duty.epoch);
  }
  tokens_.set_lanes(lanes, first_token);
}

bool SlotOwnership::outruns_clock(const ClockReading& now) const {
  const SteadyInstant latest{after_setting(now.tai.latest, -leases_.jumped())};
  return !tokens_.has_token_in_lanes_below(duties_->pace.end_at(latest));
}

void SlotOwnership::review_duties() {
  if (duties_ == nullptr) return;
  const SlotDuty& first = duties_->slots.front();
  const bool are_alike =
      returned_.none() && std::ranges::count(duties_->slots, first) == kSlotCount;
  same_duty_ = are_alike ? &first : nullptr;
  awaits_kept_ = std::ranges::any_of(duties_->slots, &SlotDuty::awaits_kept);
}

void SlotOwnership::write_map(const wire::SlotMapRequest& request, std::span<wire::More> more,
                              wire::SlotMapReply& reply) {
  if (!options_.clustered) {
    reply.is_alone = 1;
    return;
  }
  if (duties_ == nullptr) {
    reply.status = Status::kNotReady;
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
