#include "src/cluster/member/member_context.hpp"

#include <algorithm>

#include "src/base/mark.hpp"

namespace driftlock::cluster {

MemberContext::MemberContext(MemberOptions its_options, const Incarnation& incarnation,
                             std::function<ClockReading()> clock,
                             std::function<Nanoseconds()> uptime)
    : options(std::move(its_options)),
      keys{options.prefix},
      time(incarnation.steps),
      now([this, clock = std::move(clock), uptime = std::move(uptime)] {
        const Nanoseconds uptime_ns = uptime();
        return time.read(clock(), uptime_ns);
      }),
      identity(incarnation.identity),
      self(incarnation.record),
      past{.highest_epoch = incarnation.epoch_seen, .map_version = incarnation.map_version},
      tokens(incarnation),
      service(keys, incarnation) {
  DRIFTLOCK_ASSERT(self.id != 0 && self.shards != 0 && identity.known());
  DRIFTLOCK_ASSERT(options.renew_ns > 0 && options.renew_ns < options.ownership_ns);
  self.grace_ns = options.grace_ns;
  self.start = identity.start;
}

// Every node may serve by the lost state until the ownership leases of that state are over. Nobody
// can renew one.
void MemberContext::was_put_back() {
  if (phase == MemberPhase::kLeft || phase == MemberPhase::kOusted) return;
  DRIFTLOCK_MARK("restored-while-the-clock-is-lost", now().state == ClockState::kLost);
  past.restored_by_ns = kNever;
  past.epoch_at_restore = past.highest_epoch;
  ++counters.put_backs;
  phase = MemberPhase::kPutBack;
  notes.kept_out(
      "the cluster's keys in etcd were deleted, or put back to an earlier state: this node joins "
      "anew when every earlier lease is over",
      true);
}

// Two machines cannot be one node. The one that comes second, or wakes up to find itself replaced,
// gives way for good.
void MemberContext::end_service(const NodeRecord& other, const std::string& why) {
  if (phase == MemberPhase::kOusted) return;
  successor = other;
  phase = MemberPhase::kOusted;
  notes.kept_out("node id " + std::to_string(self.id) + " is another machine's, too: " + why +
                     ". This node ends its service; give one of the two another cluster.node_id",
                 true);
}

}  // namespace driftlock::cluster
