#include "tests/sim/simulator/cluster_ownership.hpp"

#include <algorithm>

namespace driftlock::sim {
namespace {

std::string node_name(std::uint32_t node) {
  return "node " + std::to_string(node + 1);
}

std::string in_seconds(Nanoseconds tai_ns) {
  return std::to_string(static_cast<double>(tai_ns - kStartTai) / 1e9) + " s";
}

}  // namespace

Ownership::Ownership(Events& events, std::vector<std::uint16_t> slots, std::uint32_t nodes,
                     bool has_standbys, Look look)
    : events_(events),
      slot_of_key_(std::move(slots)),
      nodes_(nodes),
      has_standbys_(has_standbys),
      look_(std::move(look)) {
  for (const std::uint16_t slot : slot_of_key_) slots_[slot];
}

bool Ownership::serves(const NodeView& view, std::uint16_t slot) {
  return view.runs && view.duties != nullptr &&
         view.duties->slots[slot].state == DutyState::kServed &&
         view.now.state != ClockState::kLost && view.now.tai.latest < view.serve_until_tai_ns;
}

void Ownership::turned(std::uint32_t node, Nanoseconds promised_tai_ns) {
  const NodeView view = look_(node, true);
  if (view.duties == nullptr) return;
  for (auto& [number, slot] : slots_) {
    const SlotDuty& duty = view.duties->slots[number];
    if (duty.state == DutyState::kForeign) continue;
    if (duty.epoch > slot.newest_epoch) slot.owners[duty.epoch] = {node, view.monitor->restarts()};
    if (promised_tai_ns != kLongAgo) {
      const auto [promised, fresh] = slot.promised_tai.try_emplace(duty.epoch, promised_tai_ns);
      if (!fresh) promised->second = std::max(promised->second, promised_tai_ns);
    }
    check_slot(node, number, view);
  }
}

void Ownership::check_slot(std::uint32_t node, std::uint16_t number, const NodeView& view) {
  if (!serves(view, number)) return;
  Slot& slot = slots_[number];
  const std::uint32_t epoch = view.duties->slots[number].epoch;
  if (epoch < slot.newest_epoch) {
    events_.violate("epoch", node_name(node) + " serves slot " + std::to_string(number) +
                                 " under epoch " + std::to_string(epoch) + " after " +
                                 std::to_string(slot.newest_epoch));
  }
  slot.newest_epoch = std::max(slot.newest_epoch, epoch);
  for (std::uint32_t other = 0; other < nodes_; ++other) {
    const Duties* duties = other == node ? nullptr : look_(other, false).duties;
    if (duties == nullptr || duties->slots[number].state != DutyState::kServed) continue;
    if (!serves(look_(other, true), number)) continue;
    events_.violate("owner", "slot " + std::to_string(number) + " is served by " + node_name(node) +
                                 " and by " + node_name(other));
  }
}

void Ownership::granted(std::uint32_t node, std::uint32_t key, std::uint64_t token) {
  const NodeView view = look_(node, true);
  const std::uint16_t number = slot_of_key_[key];
  Slot& slot = slots_[number];
  const std::string what = node_name(node) + " grants k" + std::to_string(key) + " in slot " +
                           std::to_string(number) + " under token " + std::to_string(token);
  if (view.duties == nullptr) return events_.violate("owner", what + " and has no slots");
  const SlotDuty& duty = view.duties->slots[number];
  const std::uint32_t epoch = duty.epoch;
  const bool is_of_tenure =
      duty.first_token == 0 ? epoch_around(token) == epoch : token >= duty.first_token;
  if (!is_of_tenure || epoch < slot.newest_epoch) {
    events_.violate("epoch", what + "; its epoch is " + std::to_string(epoch) +
                                 ", the newest that was served is " +
                                 std::to_string(slot.newest_epoch));
  }
  if (const auto given = keys_by_token_.try_emplace(token, key).first; given->second != key)
    events_.violate("token", what + ", which k" + std::to_string(given->second) + " has had");
  if (duty.handed_over) return;  // its holders are known: the oracle of beliefs judges
  const auto own = slot.owners.lower_bound(epoch);
  const Owner* const former = own == slot.owners.begin() ? nullptr : &std::prev(own)->second;
  // The slot may have come back from a node that never saw it. A restart loses the roster.
  const bool has_roster = has_standbys_ && former != nullptr &&
                          (former->node != node || former->restarts == view.monitor->restarts());
  for (const auto& [before, promised_tai_ns] : slot.promised_tai) {
    if (before >= epoch || events_.true_tai() > promised_tai_ns) continue;
    if (has_roster) return check_holders(what, key, former->node, view);
    events_.violate("horizon", what + " while epoch " + std::to_string(before) +
                                   " has promised leases until " + in_seconds(promised_tai_ns));
  }
}

// Of the former owner. A client that has died believes nothing, so the oracle of beliefs would miss
// a lock that is granted before its lease and lock delay are over.
void Ownership::check_holders(const std::string& grant, std::uint32_t key, std::uint32_t former,
                              const NodeView& view) {
  const Monitor* const monitor = look_(former, false).monitor;
  for (const Monitor::Holder& holder : monitor->last_holders(key, monitor == view.monitor)) {
    if (events_.true_tai() > holder.until_tai_ns) continue;
    if (view.monitor->has_reclaimed_all(holder.client_life)) continue;
    events_.violate("horizon", grant + " while a silent client of " + node_name(former) +
                                   " has it until " + in_seconds(holder.until_tai_ns));
  }
}

}  // namespace driftlock::sim
