// Tenure: whether and until when this node may serve. It renews the ownership lease at the
// coordinator, and notices when that lease ends or lapses. Owned by the Member.
//
// Invariant: a node whose lease has lapsed, or that yields, serves nothing.
#pragma once

#include <string>
#include <utility>

#include "src/cluster/member/epoch_quorum.hpp"
#include "src/cluster/member/ownership_lease.hpp"
#include "src/cluster/member/store_requests.hpp"
#include "src/cluster/member/vouching.hpp"

namespace driftlock::cluster {

class Tenure {
 public:
  Tenure(MemberContext& context, StoreView& view, StoreRequests& requests, const Incarnation& self)
      : context_(context),
        view_(view),
        requests_(requests),
        lease_(options_, view.peers()),
        resumption_({.epoch = self.epoch_seen}),
        quorum_(self.record.id, self.voters),
        vouching_(options_, self) {}

  [[nodiscard]] bool may_serve() const {
    return !lease_.lapsed() && context_.yielding == Yielding::kNo;
  }
  [[nodiscard]] Nanoseconds serve_until() const;
  [[nodiscard]] Nanoseconds confirmed_at() const { return lease_.written().asked_at_ns; }
  // `latest` when the thread last woke from a stall.
  [[nodiscard]] Nanoseconds running_since() const { return running_since_ns_; }
  void check_lease(const ClockReading& now);

  // The latest lease end that any client has asked for.
  void want_lease_end(Nanoseconds tai_ns) { lease_end_wanted_ns_ = tai_ns; }
  void want_horizon(const ClockReading& now) { lease_.want_horizon(lease_end_wanted_ns_, now); }
  void consider_renewal(const ClockReading& now);
  // The next renewal is written to the coordinator, though the peers' promises would carry on.
  void renew_soon();
  // The same, without the pause between two renewals.
  void renew_now();
  // For the records that are written from now on.
  void record_roster(std::string roster) { self_.roster = std::move(roster); }
  CoordinatorRequest& write_record(Purpose purpose, const ClockReading& now);
  void record_was_written(const PendingRequest& asked, std::int64_t revision,
                          const ClockReading& now);

  [[nodiscard]] OwnershipLease& lease() { return lease_; }
  [[nodiscard]] const OwnershipLease& lease() const { return lease_; }
  [[nodiscard]] EpochQuorum& quorum() { return quorum_; }
  [[nodiscard]] const EpochQuorum& quorum() const { return quorum_; }
  [[nodiscard]] Resumption& resumption() { return resumption_; }
  [[nodiscard]] Vouching& vouching() { return vouching_; }

 private:
  [[nodiscard]] std::uint16_t majority_to_record(const ClockReading& now) const;

  MemberContext& context_;
  StoreView& view_;
  StoreRequests& requests_;
  const MemberOptions& options_ = context_.options;
  NodeRecord& self_ = context_.self;
  MemberContext::Due& due_ = context_.due;
  OwnershipLease lease_;
  Resumption resumption_;
  EpochQuorum quorum_;
  Vouching vouching_;
  Nanoseconds running_since_ns_ = kLongAgo;
  Nanoseconds lease_end_wanted_ns_ = kLongAgo;
};

}  // namespace driftlock::cluster
