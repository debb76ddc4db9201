#include "src/cluster/member/vouching.hpp"

#include <algorithm>

#include "src/base/text_lists.hpp"

namespace driftlock::cluster {

std::string describe_awaited(const std::vector<NodeId>& unclear, NodeId self) {
  std::vector<std::string> ids;
  for (const NodeId id : unclear) {
    if (id != self) ids.push_back(std::to_string(id));
  }
  return "silent nodes may still serve without this one (node " + joined(ids, ", ") +
         "). Start them, or let them reach etcd. If one is gone for good, run `driftlock cluster "
         "remove ID` here. If it still serves, two clients can then hold one lock";
}

Vouching::Vouching(const MemberOptions& options, const Incarnation& self)
    : options_(options),
      self_(self.record.id),
      vouched_at_ns_(self.record.horizon_tai_ns),
      vouched_horizon_ns_(self.record.horizon_tai_ns) {}

void Vouching::turn(bool misses_coordinator, const ClockReading& now) {
  if (now.state == ClockState::kLost) return;
  vouched_at_ns_ = std::min(vouched_at_ns_, now.tai.latest);
  if (misses_coordinator || missed_at_ns_ > now.tai.latest) missed_at_ns_ = now.tai.latest;
}

// A node that has had the coordinator for `grace` vouches no more. So an owner that alone is cut
// off lapses, and is replaced by nodes that can change the map.
bool Vouching::vouch(Nanoseconds horizon_ns, const ClockReading& now) {
  if (now.tai.earliest > saturating_add(missed_at_ns_, options_.grace_ns)) return false;
  horizon_wanted_ns_ = std::max({horizon_wanted_ns_, horizon_ns, now.tai.latest});
  if (disk_horizon_ns_ < now.tai.latest) return false;
  vouched_at_ns_ = now.tai.latest;
  vouched_horizon_ns_ = std::max(vouched_horizon_ns_, std::min(horizon_ns, disk_horizon_ns_));
  DRIFTLOCK_ASSERT(vouched_at_ns_ <= disk_horizon_ns_);
  return true;
}

void Vouching::count_own_lease(Nanoseconds vouched_at_ns, Nanoseconds horizon_ns) {
  vouched_at_ns_ = std::max(vouched_at_ns_, vouched_at_ns);
  own_horizon_ns_ = std::max(own_horizon_ns_, horizon_ns);
}

void Vouching::inherit(Nanoseconds horizon_ns, const ClockReading& now) {
  vouched_at_ns_ = now.tai.latest;
  vouched_horizon_ns_ = std::max(vouched_horizon_ns_, horizon_ns);
  horizon_wanted_ns_ = std::max({horizon_wanted_ns_, horizon_ns, now.tai.latest});
}

VouchStatement Vouching::statement(const ClockReading& now) const {
  return {.stated_at_ns = now.state == ClockState::kLost ? kLongAgo : now.tai.earliest,
          .vouched_at_ns = vouched_at_ns_,
          .horizon_ns = std::max(vouched_horizon_ns_, own_horizon_ns_)};
}

void Vouching::heard(const PeerMessage& message, const ClockReading& now) {
  if (now.state == ClockState::kLost) return;
  VouchStatement said = message.vouched;
  said.stated_at_ns = saturating_add(said.stated_at_ns, -message.spread_ns);
  said.vouched_at_ns = saturating_add(said.vouched_at_ns, -message.spread_ns);
  said.stated_at_ns = std::min(said.stated_at_ns, now.tai.latest);  // its clock may be wrong
  Heard& known = heard_[message.from];
  const bool is_outdated = said.stated_at_ns < known.statement.stated_at_ns &&
                           known.statement.stated_at_ns <= now.tai.latest;
  if (!is_outdated) known = {said, message.op != PeerOp::kNews};
}

DoubtVerdict Vouching::judge(const Doubt& doubt, const Voters& voters,
                             const ClockReading& now) const {
  DoubtVerdict verdict;
  std::vector<Nanoseconds> horizons;  // of the clear nodes
  std::size_t copies = 0;             // clear nodes that may be copies
  const auto weigh = [&](NodeId node, const VouchStatement& said, bool may_be_copy) {
    const Nanoseconds confirmed_ns = std::max(doubt.since_ns, said.vouched_at_ns);
    const bool is_clear = said.stated_at_ns > saturating_add(confirmed_ns, doubt.grace_ns);
    if (is_clear) horizons.push_back(said.horizon_ns);
    if (!is_clear || (may_be_copy && copies++ == 0)) verdict.unclear.push_back(node);
  };
  weigh(self_, statement(now), doubt.asker == Doubt::Asker::kReplacement);
  for (const auto& [id, address] : voters) {
    const auto found = heard_.find(id);
    const Heard said = found == heard_.end() ? Heard{} : found->second;
    weigh(id, said.statement, doubt.asker == Doubt::Asker::kMember && !said.is_of_member);
  }
  std::size_t majority = majority_of(voters);
  if (doubt.majority != 0) majority = std::min<std::size_t>(majority, doubt.majority);
  majority = std::max<std::size_t>(majority, 2);  // no node vouches for itself
  verdict.have_lapsed = verdict.unclear.size() < majority;
  // Every majority has one of any `needed` nodes, so those with the earliest horizons are enough.
  const std::size_t needed = voters.size() + 2 - majority + (copies != 0 ? 1 : 0);
  std::ranges::sort(horizons);
  if (verdict.have_lapsed && needed != 0) {
    DRIFTLOCK_ASSERT(needed <= horizons.size());
    verdict.horizon_ns = saturating_add(horizons[needed - 1], doubt.grace_ns);
  }
  return verdict;
}

}  // namespace driftlock::cluster
