// TicketRenewal: the last step of a rotation. A holder gets a new ticket when it reclaims its lock,
// so each node hands its slots over once, and then forgets the former keys of tickets. Owned by the
// settings thread.
//
// Invariant: those keys are forgotten only when every slot has got a new epoch since the rotation,
// and the leases of the earlier epochs have ended.
#pragma once

#include "src/node/node_view.hpp"

namespace driftlock {

[[nodiscard]] cluster::SlotSet slots_with_old_tickets(const SettingsView& view,
                                                      const ClusterReport& report);
// False if slots must stay where they are. They then get new epochs by the next restart or move.
[[nodiscard]] bool may_move_for_tickets(const SettingsView& view, const ClusterReport& report);

class TicketRenewal {
 public:
  void turn(const SettingsView& view);

 private:
  std::uint64_t serial_ = 0;                // of the rotation that the next field is for
  Nanoseconds old_leases_end_ns_ = kNever;  // by a clock that never steps
};

}  // namespace driftlock
