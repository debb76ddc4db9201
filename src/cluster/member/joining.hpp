// Joining: what a starting node finds under its id at the coordinator, when it may write its own
// record there, and the map that it joins with. Owned by the StoreView.
//
// Invariant: a node joins only when no other machine can serve under its id any more.
#pragma once

#include <map>
#include <optional>

#include "src/cluster/member/absence.hpp"
#include "src/cluster/member/known_past.hpp"
#include "src/cluster/member/member_options.hpp"
#include "src/cluster/records/announcement.hpp"
#include "src/cluster/records/slot_map.hpp"

namespace driftlock::cluster {

class Joining {
 public:
  Joining(const MemberOptions& options, const Incarnation& self);

  // The coordinator's answers. found_record() is false if another machine renews that record.
  [[nodiscard]] bool found_record(const NodeRecord& record, const Dating& dating = {});
  void found_identity(const Identity& identity) { found_.identity = identity; }
  void found_no_identity() {
    found_.identity = {};
    was_unknown_ = true;
  }
  void found_announcement(const Announcement& announcement, std::int64_t revision);
  void found_all(const ClockReading& now);
  // `knows_nothing`: neither the coordinator nor the disk has told of a map or an epoch.
  void unanswered(bool knows_nothing);
  void forget() { found_ = {}; }
  // Moves the deadlines of earlier incarnations, if this clock has proved ahead.
  void date_anew(const SteadyTime& time);
  // The horizon on this node's disk.
  [[nodiscard]] Nanoseconds disk_horizon() const { return disk_horizon_ns_; }
  // Whether only the time of day tells how long ago the predecessor has served.
  [[nodiscard]] bool follows_another_home() const {
    return has_predecessor() && found_.identity.known() &&
           found_.identity.home != self_.identity.home;
  }

  [[nodiscard]] const std::optional<NodeRecord>& predecessor() const { return found_.record; }
  // Whether the coordinator has ever lacked this node's identity, which even a removal leaves.
  [[nodiscard]] bool was_unknown() const { return was_unknown_; }
  // `latest` when all records were first read; kNever before.
  [[nodiscard]] Nanoseconds read_at() const { return found_.read_at_ns; }
  // The node may join once `earliest` is past this. `map`: null if the coordinator has none.
  [[nodiscard]] Nanoseconds joins_after(const SlotMap* map, const KnownPast& past) const;
  // Whether the predecessor may still run elsewhere, and serve without the coordinator.
  [[nodiscard]] bool replaces_another_machine() const;
  // The address that a waiting node has announced, if that is newer than its record.
  [[nodiscard]] std::optional<Endpoint> announced(NodeId node, std::int64_t record_revision) const;
  // Whether other nodes would look for this node at another address, or at none.
  [[nodiscard]] bool must_announce(std::int64_t record_revision) const;
  // An incarnation number above the one on record for this id.
  [[nodiscard]] std::uint32_t incarnation() const;
  // The end of the leases that earlier incarnations may have given.
  [[nodiscard]] Nanoseconds inherited_leases_end(bool has_map, const ClockReading& now) const;
  // The same for the leases that an empty or copied state directory does not show.
  [[nodiscard]] Nanoseconds unknown_leases_end(const ClockReading& now) const;
  // Whether the service may have given tokens that neither the disk nor the coordinator shows.
  [[nodiscard]] bool may_be_outdated(bool has_map) const {
    return self_.may_be_outdated || (!has_map && past_is_unknown());
  }

 private:
  struct Announced {
    Endpoint address;
    std::int64_t revision = 0;
  };
  struct Found {
    std::map<NodeId, Announced> announcements;
    std::optional<NodeRecord> record;
    Dating dating;  // of that record
    Identity identity;
    std::uint32_t renewals = 0;  // of that record
    Nanoseconds read_at_ns = kNever;
  };
  // False if the record is from this incarnation's own join, whose answer was lost.
  [[nodiscard]] bool has_predecessor() const {
    return found_.record && found_.identity != self_.identity;
  }
  [[nodiscard]] bool past_is_unknown() const {
    return self_.unknown_leases_ns != 0 || (was_unanswered_ && self_.epoch_seen == 0);
  }

  const MemberOptions& options_;
  const Incarnation self_;
  Found found_;
  Nanoseconds disk_horizon_ns_ = self_.record.horizon_tai_ns;
  Dating disk_dating_;
  bool was_unanswered_ = false;
  bool was_unknown_ = false;
};

// The map that `self` writes when it joins: its own slots, or all if there is no map, under new
// epochs and closed until `leases_until_ns`. Nothing if the map may stay as it is.
[[nodiscard]] std::optional<SlotMap> map_for_join(const SlotMap& current, bool has_map,
                                                  const NodeRecord& self,
                                                  Nanoseconds leases_until_ns,
                                                  const KnownPast& past);

}  // namespace driftlock::cluster
