#include "src/node/settings/ticket_renewal.hpp"

#include <set>

#include "src/node/admin/health.hpp"

namespace driftlock {
namespace {

std::set<cluster::NodeId> nodes_that_take_slots(const ClusterReport& report) {
  std::set<cluster::NodeId> nodes;
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.alive && node.answers && node.record.state == cluster::NodeState::kUp)
      nodes.insert(node.record.id);
  }
  return nodes;
}

// Each node gives to the next one in a ring, so the shares stay equal.
void pass_slots_on(const SettingsView& view, const ClusterReport& report,
                   const cluster::SlotSet& slots) {
  const std::set<cluster::NodeId> nodes = nodes_that_take_slots(report);
  const auto next = nodes.upper_bound(report.self);
  const cluster::NodeId to = next != nodes.end() ? *next : *nodes.begin();
  const Nanoseconds now_ns = view.clock.now().tai.earliest;
  const auto is_due = [&](std::uint16_t slot) {
    const cluster::SlotEntry& entry = report.map.slots[slot];
    return slots[slot] && entry.owner.node == report.self && now_ns > entry.fresh_after_tai_ns();
  };
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (!is_due(slot)) continue;
    const std::uint16_t first = slot;
    while (slot + 1U < kSlotCount && is_due(slot + 1)) ++slot;
    if (!view.cluster.move(first, slot, to)) return;
  }
}

}  // namespace

cluster::SlotSet slots_with_old_tickets(const SettingsView& view, const ClusterReport& report) {
  const std::uint32_t old_epoch = view.cluster_keyring.progress().old_epoch;
  cluster::SlotSet slots;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot)
    slots[slot] = report.map.slots[slot].epoch <= old_epoch;
  return slots;
}

bool may_move_for_tickets(const SettingsView& view, const ClusterReport& report) {
  return view.options.cluster.rebalance && nodes_that_take_slots(report).size() > 1 &&
         !lack_of_room(view);
}

void TicketRenewal::turn(const SettingsView& view) {
  const ClusterKeyring::Progress own = view.cluster_keyring.progress();
  if (own.old_epoch == 0) return;
  const ClusterReport report = view.cluster.report();
  const ClockReading now = view.clock.now();
  if (!report.serving || !report.trouble.empty() || now.state == ClockState::kLost) return;
  if (const cluster::SlotSet slots = slots_with_old_tickets(view, report); slots.any()) {
    if (may_move_for_tickets(view, report)) pass_slots_on(view, report, slots);
    return;
  }
  if (std::exchange(serial_, own.serial) != own.serial) old_leases_end_ns_ = kNever;
  Nanoseconds left_ns = 0;
  for (const cluster::SlotEntry& slot : report.map.slots)
    left_ns = std::max(left_ns, saturating_add(slot.leases_until_tai_ns, -now.tai.earliest));
  const Nanoseconds steady_ns =
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
  // That clock may run fast by 1 part in 1,000.
  old_leases_end_ns_ =
      std::min(old_leases_end_ns_, saturating_add(steady_ns + left_ns / 1000, left_ns));
  if (steady_ns >= old_leases_end_ns_ && view.cluster_keyring.forget_old_tickets(own.serial).ok())
    view.audit.note("old_tickets_refused", {{"serial", std::to_string(own.serial)}});
}

}  // namespace driftlock
