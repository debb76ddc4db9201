#include "src/cluster/member/tenure.hpp"

#include <algorithm>

#include "src/cluster/deadlines.hpp"

namespace driftlock::cluster {

// A node that leaves may have no record any more, and a take-over may still give it slots. Its
// peers would not wait for its lease. So it serves them only after it has read its record beside
// that map.
Nanoseconds Tenure::serve_until() const {
  if (context_.phase == MemberPhase::kLeaving &&
      (view_.map().count_of(self_.id) == 0 || view_.revisions().nodes < view_.revisions().map))
    return kLongAgo;
  // After a restore, all nodes serve until their leases end. But a peer that renews at another
  // coordinator grants the same locks.
  const bool outlasts_restore = context_.phase == MemberPhase::kPutBack &&
                                !view_.told_renewals().has_unrecorded_renewal(view_.peers());
  return (context_.is_member() || outlasts_restore) && may_serve() ? lease_.end() : kLongAgo;
}

// Called before and after everything that may change the lease.
void Tenure::check_lease(const ClockReading& now) {
  const bool has_stalled = now.tai.middle() > saturating_add(due_.step_ns, options_.renew_ns);
  if (has_stalled || now.tai.latest < running_since_ns_) running_since_ns_ = now.tai.latest;
  if (const Nanoseconds error_ns = context_.time.take_error(); error_ns != 0) {
    lease_.follow_step(context_.time.jumped(), error_ns);
    requests_.pending().follow_step(error_ns);
    due_ = {.renewal = true};
  }
  if (lease_.vouched_at() > confirmed_at())
    vouching_.count_own_lease(lease_.vouched_at(), lease_.horizon());
  if (lease_.check_lapse(now)) {
    ++context_.counters.absences;
    quorum_.begin_round();
    resumption_.begin_absence({.since_ns = confirmed_at(),
                               .epoch = context_.past.highest_epoch,
                               .is_last_of_two = lease_.majority() == kLastOfTwo});
  }
  vouching_.turn(lease_.misses_coordinator(now), now);
  const OwnershipLease::Change change = lease_.check(now);
  if (change == OwnershipLease::Change::kEnded) ++context_.counters.lapses;
  if (context_.counters.lapses == 0 || change == OwnershipLease::Change::kNone) return;
  if (change == OwnershipLease::Change::kRestored) {
    context_.notes.add("the ownership lease is renewed again");
  } else if (view_.map().count_of(self_.id) != 0) {
    context_.notes.add(
        "the ownership lease has ended and is not renewed: nothing is served until it is", true);
  }
}

void Tenure::consider_renewal(const ClockReading& now) {
  if (may_serve()) lease_.raise_horizon();
  const bool is_urgent = due_.renewal || !may_serve() || lease_.has_news(self_) ||
                         majority_to_record(now) != self_.majority;
  const Nanoseconds due_ns =
      is_urgent ? due_.request_ns : std::max(due_.request_ns, lease_.renewal_due(now));
  if (now.tai.middle() < due_ns) {
    context_.wake(due_ns);
  } else if (!requests_.pending().waits_for_a_renewal(view_.revisions().map)) {
    write_record(Purpose::kRenew, now);
  }
}

void Tenure::renew_soon() {
  if (!std::exchange(due_.renewal, true)) context_.wake(due_.request_ns);
}

void Tenure::renew_now() {
  due_.request_ns = kLongAgo;
  renew_soon();
}

// A peer that was stopped in order has no record. It may come back to a node that has died.
std::uint16_t Tenure::majority_to_record(const ClockReading& now) const {
  const auto has_died = [&](const auto& each) {
    const PeerState& peer = each.second;
    return quorum_.voters().contains(each.first) && peer.record.id != 0 &&
           now.tai.earliest > std::max(peer.record.stands_until(), peer.promised_end_ns);
  };
  const bool is_last = context_.is_member() && quorum_.voters().size() == 1 &&
                       !quorum_.has_too_old_voter() && view_.peers().size() == 1 &&
                       has_died(*view_.peers().begin()) &&
                       view_.map().count_of(self_.id) == kSlotCount;
  return is_last ? kLastOfTwo : std::max<std::uint16_t>(majority_of(quorum_.voters()), 2);
}

CoordinatorRequest& Tenure::write_record(Purpose purpose, const ClockReading& now) {
  self_.majority = majority_to_record(now);
  if (self_.majority != kLastOfTwo) resumption_.expect_rival();
  lease_.extend(self_, requests_.round_trip(), now);
  self_.tokens_end = std::max<std::uint64_t>(context_.tokens.end_at({self_.lease_end_tai_ns}), 1);
  CoordinatorRequest& request = requests_.ask(purpose, now);
  request.expected.push_back({context_.keys.node(self_.id), view_.revisions().self});
  request.puts = {{context_.keys.node(self_.id), encode(as_written(self_, context_.time)), 0}};
  PendingRequest& open = requests_.pending().begin(request.id);
  open.lease_end_ns = self_.lease_end_tai_ns;
  open.stands_until_ns = self_.stands_until();
  open.horizon_ns = self_.horizon_tai_ns;
  due_.renewal = false;
  due_.request_ns = now.tai.middle() + options_.renew_ns;
  return request;
}

void Tenure::record_was_written(const PendingRequest& asked, std::int64_t revision,
                                const ClockReading& now) {
  ++context_.counters.renewals;
  if (lease_.lapsed()) resumption_.renewed(confirmed_at(), options_, view_.peers(), now);
  lease_.confirm({asked.begun_earliest_ns, asked.lease_end_ns, asked.stands_until_ns,
                  asked.horizon_ns, revision},
                 now);
  self_.confirmed_revision = lease_.written().revision;
  if (may_serve()) lease_.raise_horizon();
}

}  // namespace driftlock::cluster
