// PendingRequests: what a member has asked of the coordinator and may still be applied there. Owned
// by StoreRequests.
//
// A request whose answer was lost stays pending until a key that it is conditional on has a
// different revision. Revisions only rise, so it can then no longer be applied. The refusal of
// another request proves nothing, because that one may have had more conditions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/base/time.hpp"
#include "src/cluster/coordinator.hpp"
#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

enum class Purpose : std::uint8_t {
  kRead,
  kJoin,
  kRenew,
  kTakeOver,
  kMove,
  kKeep,  // a newer map that moves no slot, to invalidate earlier requests
  kYield,
  kLeave,
  kRemove,  // delete another node's record
};

struct PendingRequest {
  Purpose purpose = Purpose::kRead;
  Nanoseconds begun_earliest_ns = kLongAgo;
  Nanoseconds begun_latest_ns = kLongAgo;
  Nanoseconds lease_end_ns = kLongAgo;
  Nanoseconds stands_until_ns = kLongAgo;
  Nanoseconds horizon_ns = kLongAgo;
  SlotMap map;              // what the map is to become
  NodeId gone = 0;          // take over: from whom
  std::uint32_t taken = 0;  // slots that come to this node
  // The revisions that the coordinator had told when this was asked. A lower one later means a
  // restore.
  std::int64_t revision = 0;
  std::vector<CoordinatorRequest::Expected> known;
  std::uint64_t map_version = 0;  // the newest version that any node was known to have then
  bool outdated = false;  // `map_version` was newer than the map that the request is bound to
  std::vector<CoordinatorRequest::Expected> expected;
};

// Whether the answer has older revisions than were known when `asked` was sent: the coordinator was
// emptied or restored.
[[nodiscard]] bool has_gone_back(const PendingRequest& asked, const CoordinatorAnswer& answer);

class PendingRequests {
 public:
  PendingRequest& begin(std::uint64_t id) { return waiting_[id]; }
  // Records a request as sent, with the revisions that it is conditional on.
  void sent(const CoordinatorRequest& request);
  // Returns the answered request, once. Nothing if the member no longer waits for it.
  [[nodiscard]] std::optional<PendingRequest> answered(const CoordinatorAnswer& answer);
  // Drops what can no longer be applied. `known`: the newest revision known of a key, 0: it is
  // gone.
  void settle(const std::function<std::int64_t(const std::string&)>& known);
  // See OwnershipLease::follow_step().
  void follow_step(Nanoseconds error_ns);
  void clear();

  [[nodiscard]] bool waits_for(Purpose purpose) const;
  // A renewal that is bound to an older map has failed, or tells nothing new.
  [[nodiscard]] bool waits_for_a_renewal(std::int64_t map_revision) const;
  [[nodiscard]] bool waits_for_a_map() const;
  // The age of the oldest request without an answer; 0 if there is none.
  [[nodiscard]] Nanoseconds longest_wait(const ClockReading& now) const;
  // Whether a pending request, answered or not, may still change the map.
  [[nodiscard]] bool may_change_map() const;
  // Whether a pending request may take slots over from `node`.
  [[nodiscard]] bool may_take_from(NodeId node) const;
  [[nodiscard]] std::size_t lost() const { return lost_.size(); }

 private:
  struct Lost {
    Purpose purpose;
    NodeId gone;
    std::vector<CoordinatorRequest::Expected> expected;
    friend bool operator==(const Lost&, const Lost&) = default;
  };
  std::map<std::uint64_t, PendingRequest> waiting_;
  std::vector<Lost> lost_;
};

}  // namespace driftlock::cluster
