#include "src/client/session/session_lease.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::client {

void SessionLease::learn(const wire::Reply& reply) {
  const Nanoseconds end_ns = reply.lease_end_ns;
  if (reply.map_version <= map_known_) return learn(end_ns, reply.term_ns);
  held_back_ns_ = std::max(held_back_ns_, end_ns);
  learn(end_ns_, reply.term_ns);
}

Nanoseconds SessionLease::renewal_gap(Nanoseconds since_ns, int part) const {
  const Nanoseconds promised = saturating_add(view_->safe_until_ns(), -since_ns);
  return std::max(saturating_add(std::min(term_ns_, promised), -added_term_ns_) / part,
                  least_renewal_gap(plain_term_ns()));
}

void SessionLease::fit_grace() {
  if (!has_grace_) return;
  const Nanoseconds plain_ns = plain_term_ns();
  grace_ns_ = std::clamp(std::min(plain_ns / 5, plain_ns / 3 - least_renewal_gap(plain_ns)),
                         Nanoseconds{0}, kUsualGraceNs);
  renews_before_ns_ = term_ns_ - plain_ns / 3 + grace_ns_;
}

void SessionLease::know_map(std::uint32_t version) {
  map_known_ = version;
  if (version < map_seen_ || held_back_ns_ == kLongAgo) return;
  learn(std::exchange(held_back_ns_, kLongAgo), 0);
}

// Either clock's `latest` bounds the true time, so the smaller of the two decides, unless they
// contradict each other: then only the node's counts, because the grantor uses it.
void SessionLease::extend_view(const LocalTime& now, bool afresh) {
  Nanoseconds until = node_clock_.local_when_latest_reaches(end_ns_);
  const bool synchronized = now.state == ClockState::kSync || now.state == ClockState::kHoldover;
  // After a step at the node, the two clocks may differ by less than the exchanges show.
  if (synchronized && steps_ == 0 && node_clock_.measured() &&
      node_clock_.at(now.local_ns).overlaps(now.tai)) {
    const Nanoseconds left = saturating_add(end_ns_, -now.tai.latest);
    const auto local_left =
        static_cast<Nanoseconds>(static_cast<double>(left) / (1.0 + drift_bound_));
    if (left > 0) until = std::max(until, saturating_add(now.local_ns, local_left));
  }
  if (afresh) {
    // A backward step of the node's clock must not prolong the lease. A node that counts a step has
    // moved the lease's end by it.
    until = std::min(is_step_counted_ ? kNever : until, view_->safe_until_ns());
    // By `latest`, the next and narrower exchange would prolong it.
    if (until > now.local_ns) end_ns_ = std::min(end_ns_, node_clock_.at(until).earliest);
    held_back_ns_ = std::min(held_back_ns_, end_ns_);
  } else {
    until = std::max(until, view_->safe_until_ns());
  }
  if (grace_ns_ != 0) {
    view_->set_grace(grace_ns_);
    early_renewal_ns_ = saturating_add(until, -renews_before_ns_);
  }
  const Nanoseconds jeopardy_ns = term_ns_ - plain_term_ns() + plain_term_ns() / 3;
  view_->extend(until, until == kLongAgo ? kLongAgo : until - jeopardy_ns);
}

}  // namespace driftlock::client
