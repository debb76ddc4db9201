// StoreRequests: a member's requests to the coordinator, and how quickly they are answered. Owned
// by the Member.
//
// Invariant: every write is bound to the map as it is known, and to this node's identity
// (identity.hpp). So the late request of a node that was replaced fails. A request that was not
// answered may be applied at any time (pending_requests.hpp).
#pragma once

#include <deque>
#include <optional>

#include "src/cluster/member/pending_requests.hpp"
#include "src/cluster/member/store_view.hpp"

namespace driftlock::cluster {

class StoreRequests {
 public:
  StoreRequests(MemberContext& context, const StoreView& view) : context_(context), view_(view) {}

  // The caller completes the request before next() is called.
  CoordinatorRequest& ask(Purpose purpose, const ClockReading& now);
  CoordinatorRequest& begin_read(const ClockReading& now);
  CoordinatorRequest& begin_map_change(Purpose purpose, const SlotMap& map,
                                       const ClockReading& now);
  // Sets the first token of the map, and may raise its version.
  void put_map(SlotMap map, CoordinatorRequest& request, const ClockReading& now);
  void read_records();
  // A peer knows a map of that version.
  void heard_of_map(std::uint64_t version);
  [[nodiscard]] bool next(CoordinatorRequest& request);
  void note_answer(const PendingRequest& asked, const ClockReading& now);
  void clear();
  // Hand-overs are numbered with the requests.
  [[nodiscard]] std::uint64_t new_id() { return ++last_id_; }

  [[nodiscard]] PendingRequests& pending() { return open_; }
  // Of the last request that the coordinator answered.
  [[nodiscard]] Nanoseconds round_trip() const { return round_trip_ns_; }
  [[nodiscard]] Nanoseconds slowness(const ClockReading& now) const {
    return std::max(round_trip_ns_, open_.longest_wait(now));
  }
  [[nodiscard]] Nanoseconds answered_at() const { return answered_at_ns_; }
  [[nodiscard]] Nanoseconds unanswered_since() const { return unanswered_since_ns_; }
  // Whether a change of the map would probably get no answer, and stop its slots meanwhile.
  [[nodiscard]] bool is_late(const ClockReading& now) const {
    return !context_.notes.is_answered() ||
           now.tai.latest > saturating_add(unanswered_since_ns_,
                                           context_.options.ownership_ns + 2 * round_trip_ns_);
  }
  // Whether the coordinator has been silent for as long as a restore takes.
  [[nodiscard]] bool was_away(const ClockReading& now) const {
    return now.tai.earliest > saturating_add(answered_at_ns_, context_.options.absence_ns());
  }

 private:
  MemberContext& context_;
  const StoreView& view_;
  const StoreKeys& keys_ = context_.keys;
  const NodeRecord& self_ = context_.self;
  const StoreView::Revisions& revisions_ = view_.revisions();
  std::uint64_t last_id_ = 0;
  std::deque<CoordinatorRequest> unsent_;
  PendingRequests open_;
  Nanoseconds round_trip_ns_ = 0;
  Nanoseconds answered_at_ns_ = kLongAgo;     // `earliest`
  Nanoseconds unanswered_since_ns_ = kNever;  // `latest` of the first request after that answer
};

}  // namespace driftlock::cluster
