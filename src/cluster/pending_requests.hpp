// PendingRequests: what a member has asked of the coordinator and may still be applied there. Owned
// by the member.
//
// A request whose answer was lost stays open until a revision is known that is not the one it was
// bound to: revisions of a key only rise, so from then on it cannot be applied. That another
// request was refused says nothing of it, since that one may have been bound to more.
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
  kKeep,  // a newer map, no slot moved: what was asked for before can then not be applied
  kYield,
  kLeave,
  kRemove,  // another node's record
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
  std::uint64_t map_version = 0;  // that somebody knew by then
  bool outdated = false;          // that was newer than the map it is bound to
  std::vector<CoordinatorRequest::Expected> expected;
};

// The coordinator knows less than it had told when that was asked: it was emptied, or put back to
// an earlier state.
[[nodiscard]] bool has_gone_back(const PendingRequest& asked, const CoordinatorAnswer& answer);

class PendingRequests {
 public:
  PendingRequest& begin(std::uint64_t id) { return waiting_[id]; }
  // It is on its way now, bound to what it names.
  void sent(const CoordinatorRequest& request);
  // Returns the answered request, once. Nothing if the member no longer waits for it.
  [[nodiscard]] std::optional<PendingRequest> answered(const CoordinatorAnswer& answer);
  // Drops what can no longer be applied. `known`: the newest revision known of a key, 0: it is
  // gone.
  void settle(const std::function<std::int64_t(const std::string&)>& known);
  void clear();

  [[nodiscard]] bool waits_for(Purpose purpose) const;
  // A renewal that is bound to an older map has failed, or tells nothing new.
  [[nodiscard]] bool waits_for_a_renewal(std::int64_t map_revision) const;
  [[nodiscard]] bool waits_for_a_map() const;
  // The age of the oldest request without an answer; 0 if there is none.
  [[nodiscard]] Nanoseconds longest_wait(const ClockReading& now) const;
  // Answered or not, the map may become another by one of them.
  [[nodiscard]] bool may_change_map() const;
  // ... by which somebody takes over from that node.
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
