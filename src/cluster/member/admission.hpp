// Admission: the ways into service: a join, a resumption after a lapse, and a new join after a
// restore of the coordinator. Owned by the Member.
//
// Invariant: the node serves only above every epoch, and after every lease, that a node which it
// cannot hear may have given in its slots.
#pragma once

#include <optional>

#include "src/cluster/member/promises.hpp"

namespace driftlock::cluster {

class Admission {
 public:
  Admission(MemberContext& context, StoreView& view, StoreRequests& requests, Tenure& tenure,
            Moves& moves, Promises& promises)
      : context_(context),
        view_(view),
        requests_(requests),
        tenure_(tenure),
        moves_(moves),
        promises_(promises) {}

  void consider_join(const ClockReading& now);
  void consider_resuming(const ClockReading& now);
  void wait_for_old_leases(const ClockReading& now);
  void stay_out(std::optional<Note> why) { why_kept_out_ = std::move(why); }

 private:
  void date_past(const ClockReading& now);
  [[nodiscard]] bool misses_a_renewal() const;
  [[nodiscard]] bool doubts_clock() const;
  [[nodiscard]] bool listens(const ClockReading& now) const;
  [[nodiscard]] bool awaits_take_over(const ClockReading& now) const;
  [[nodiscard]] bool has_peer_elsewhere();
  [[nodiscard]] bool finds_service_running(const ClockReading& now) const;
  void pass_lost_versions(const ClockReading& now);
  void pass_lost_state(const ClockReading& now);
  void begin_join(const ClockReading& now);
  void look_for_peers(const ClockReading& now);
  [[nodiscard]] std::optional<Unheard> find_unheard(const ClockReading& now) const;
  [[nodiscard]] bool agree_on_gap(const std::optional<Unheard>& unheard, const ClockReading& now);
  [[nodiscard]] std::optional<Nanoseconds> outlast_vouching(const ClockReading& now);
  void begin_anew();

  MemberContext& context_;
  StoreView& view_;
  StoreRequests& requests_;
  Tenure& tenure_;
  Moves& moves_;
  Promises& promises_;
  const MemberOptions& options_ = context_.options;
  NodeRecord& self_ = context_.self;
  KnownPast& past_ = context_.past;
  const SlotMap& map_ = view_.map();
  Peers& peers_ = view_.peers();
  OwnershipLease& lease_ = tenure_.lease();
  EpochQuorum& quorum_ = tenure_.quorum();
  Resumption& resumption_ = tenure_.resumption();
  Joining& joining_ = view_.joining();
  std::optional<Note> why_kept_out_;
};

}  // namespace driftlock::cluster
