// SessionLease: until when a session's locks are sure to be held, and by which clock. Every lock
// checks its LeaseView; this class extends it. Owned by one thread.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "src/client/lease_view.hpp"
#include "src/client/local_time.hpp"
#include "src/client/session/node_clock.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

struct Moment {  // the time at which a request was sent
  Nanoseconds local_ns = 0;
  Nanoseconds tai_ns = 0;
};

inline constexpr Nanoseconds kUsualGraceNs = kSecond;

// The least time between two renewals.
[[nodiscard]] constexpr Nanoseconds least_renewal_gap(Nanoseconds term_ns) {
  return std::clamp(term_ns / 5, kMillisecond, 20 * kMillisecond);
}

class SessionLease {
 public:
  explicit SessionLease(double drift_bound, Nanoseconds resume_within_ns = 0,
                        bool has_grace = false)
      : drift_bound_(drift_bound),
        has_grace_(has_grace),
        node_clock_(drift_bound),
        view_(std::make_shared<LeaseView>(static_cast<Nanoseconds>(
            static_cast<double>(resume_within_ns) / (1.0 + drift_bound)))) {}

  [[nodiscard]] const std::shared_ptr<LeaseView>& view() const { return view_; }
  [[nodiscard]] const NodeClock& node_clock() const { return node_clock_; }
  [[nodiscard]] Nanoseconds end_ns() const { return end_ns_; }  // TAI
  [[nodiscard]] Nanoseconds term_ns() const { return term_ns_; }

  // The next session's lease has an end of its own. The view stays for as long as locks are held by
  // the earlier lease: see renew_view().
  void begin(Nanoseconds end_ns = 0) {
    end_ns_ = end_ns;
    stepped_ns_ = kLongAgo;
  }
  void set_term(Nanoseconds term_ns) {
    term_ns_ = term_ns;
    fit_grace();
  }
  // See SessionOptions::added_term_ns.
  void set_added_term(Nanoseconds wanted_ns, Nanoseconds added_ns) {
    plain_term_ns_ = added_ns == 0 ? kNever : wanted_ns - added_ns;
    added_term_ns_ = added_ns;
    fit_grace();
  }
  [[nodiscard]] Nanoseconds plain_term_ns() const { return std::min(term_ns_, plain_term_ns_); }
  // How long before the lease's end a program is told that its locks are lost. Renewals come
  // earlier by as much, so a short term leaves a shorter grace.
  [[nodiscard]] Nanoseconds grace_ns() const { return grace_ns_; }
  // The local time from which a holder needs a renewal to keep its grace; kNever without a grace.
  [[nodiscard]] Nanoseconds early_renewal_ns() const { return early_renewal_ns_; }
  void renew_view() { view_ = std::make_shared<LeaseView>(view_->resume_ns()); }
  void forget_held_back() { held_back_ns_ = kLongAgo; }

  // For a node that has restarted, and so has forgotten its steps.
  void forget_clock() { node_clock_ = NodeClock(drift_bound_); }
  // False if the node's clock has stepped since the last exchange.
  [[nodiscard]] bool learn_clock(const wire::Header& header, const Moment& sent,
                                 const LocalTime& now) {
    is_step_counted_ = std::exchange(steps_, steps_of(header)) != steps_of(header);
    const bool agrees =
        node_clock_.add({sent.local_ns, now.local_ns, sent.tai_ns, now.tai_ns, header.time_ns,
                         header.error_ns, header.residence_ns, is_step_counted_});
    if (!agrees) stepped_ns_ = now.local_ns;
    return agrees;
  }
  // Whether a datagram may state times by the node's clock before its last step. `asked_ns`: the
  // local time of its request; kLongAgo if that is not known, as for a push. Ask before
  // learn_clock().
  [[nodiscard]] bool may_predate_step(Nanoseconds asked_ns) const {
    return stepped_ns_ != kLongAgo && asked_ns <= stepped_ns_;
  }
  // Whether a push shows that the node's clock stepped since the last exchange. If so, its
  // lease end cannot be judged before the next exchange.
  [[nodiscard]] bool is_ahead(const wire::Header& header, const LocalTime& now) const {
    return header.error_ns != wire::kUnknownError && node_clock_.measured() &&
           (steps_of(header) != steps_ ||
            header.time_ns - Nanoseconds{header.error_ns} > node_clock_.at(now.local_ns).latest);
  }
  // Takes an answer's lease end. If the answer is under an unknown map, some locks may have moved,
  // so the end counts only once the map is known.
  void learn(const wire::Reply& reply);
  void learn(Nanoseconds end_ns, Nanoseconds term_ns) {
    end_ns_ = std::max(end_ns_, end_ns);
    if (term_ns > 0 && term_ns != term_ns_) set_term(term_ns);
  }
  // The time from `since_ns` to the next renewal: 1/`part` of the term, or of the granted lease if
  // that is shorter. A node grants no lease past the horizon on its disk.
  [[nodiscard]] Nanoseconds renewal_gap(Nanoseconds since_ns, int part) const;
  void note_map(std::uint32_t version) { map_seen_ = std::max(map_seen_, version); }
  [[nodiscard]] bool is_current(std::uint32_t version) const { return version >= map_known_; }
  [[nodiscard]] bool knows(std::uint32_t version) const { return version <= map_known_; }
  void know_map(std::uint32_t version);
  [[nodiscard]] std::uint32_t map_version_seen() const { return map_seen_; }

  // Publishes the lease end. An earlier bound stays valid unless the node's clock was stepped
  // (`afresh`). A step never makes the lease longer.
  void extend_view(const LocalTime& now, bool afresh);
  // The local time until which the node keeps a lock whose reclaim is sent `now`.
  [[nodiscard]] Nanoseconds one_term_after(const LocalTime& now) const {
    return saturating_add(now.local_ns, static_cast<Nanoseconds>(static_cast<double>(term_ns_) /
                                                                 (1.0 + drift_bound_)));
  }
  // A restarted node forgets the earlier lease once the locks are reclaimed. That lease may be the
  // longer one, because of the former incarnation's term or clock error.
  void limit_for_reclaims(const LocalTime& now) {
    const Nanoseconds until_ns = std::min(view_->safe_until_ns(), one_term_after(now));
    view_->extend(until_ns, std::min(view_->jeopardy_from_ns(), until_ns));
  }
  // Puts the lease in jeopardy without changing its end.
  void doubt() { view_->extend(view_->safe_until_ns(), kLongAgo); }

 private:
  [[nodiscard]] static int steps_of(const wire::Header& header) {
    return header.stamp_source / wire::kStepUnit;
  }

  void fit_grace();

  double drift_bound_;
  bool has_grace_;
  NodeClock node_clock_;
  std::shared_ptr<LeaseView> view_;
  Nanoseconds end_ns_ = 0;
  Nanoseconds term_ns_ = 0;
  Nanoseconds grace_ns_ = 0;
  Nanoseconds renews_before_ns_ = 0;  // from an early renewal to the lease's end
  Nanoseconds early_renewal_ns_ = kNever;
  Nanoseconds plain_term_ns_ = kNever;
  Nanoseconds added_term_ns_ = 0;
  Nanoseconds stepped_ns_ = kLongAgo;  // local: when this session last saw a step
  int steps_ = 0;                      // of the node's clock, at the last exchange
  bool is_step_counted_ = false;       // that exchange had a new count
  std::uint32_t map_seen_ = 0;
  std::uint32_t map_known_ = 0;
  Nanoseconds held_back_ns_ = kLongAgo;  // a lease end, until its map is known
};

}  // namespace driftlock::client
