// RosterSender: keeps the other nodes' copies of this node's roster (src/lock/failover/roster.hpp)
// up to date, and tells the lcores what they may rely on. Owned by the cluster thread, or by the
// simulator.
//
// An update names a lease end. The copy is valid while this node's record at the coordinator has no
// later one, and during that time a change is confirmed only after the standby acknowledges it. A
// silent standby is sent no later end, so the wait for it stops with the next renewal, which is
// written early for that purpose. The successor reads that record, so no clock is needed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/recorded_roster.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/lock/failover/roster.hpp"

namespace driftlock::cluster {

class RosterSender {
 public:
  // One roster for each lcore.
  RosterSender(Member& member, const std::vector<Roster*>& rosters);

  void received(const RosterReceipt& receipt);
  // Call before the member may begin a renewal.
  void prepare_record(const ClockReading& now);
  // Collects the lcores' changes, confirms the acknowledged ones, and returns the updates to send.
  [[nodiscard]] std::vector<RosterUpdate> step(const ClockReading& now);
  // TAI (`middle`) at which step() is wanted at the latest.
  [[nodiscard]] Nanoseconds wake_at() const { return wake_at_ns_; }
  // The roster as this node sends it to its standbys.
  [[nodiscard]] WholeRoster whole() const;

  // Rises whenever an lcore may rely on more.
  [[nodiscard]] std::uint64_t confirmations() const { return confirmations_; }
  // For display: the number of nodes with a valid copy.
  [[nodiscard]] std::size_t standbys() const;
  // The number of sessions whose silence would block a whole namespace after a failover.
  [[nodiscard]] std::size_t busy_sessions() const { return busy_sessions_; }

 private:
  struct Source {
    Roster* roster = nullptr;
    ListedSlots slots;
    std::uint64_t taken = 0;  // number of the last change collected
    // Unconfirmed changes: version, number.
    std::deque<std::pair<std::uint64_t, std::uint64_t>> unconfirmed;
  };
  struct Versioned {
    RosterEntry entry;
    std::uint64_t version = 0;
  };
  struct Receiver {
    NodeId node = 0;
    std::uint64_t start = 0;
    RosterReceipt has;
    bool has_answered = false;
    bool was_prompt = false;  // its last receipt was not late
    Nanoseconds told_end_ns = kLongAgo;
    std::uint64_t awaited_from = 1;  // see RosterUpdate
    std::uint64_t sent = 0;          // through this version
    bool is_in_backlog = false;      // `sent` was not the newest version
    Nanoseconds sent_ns = kLongAgo;
    Nanoseconds unanswered_since_ns = kNever;
    std::uint32_t repeats = 0;
  };

  void take_news();
  [[nodiscard]] ListedSlots listed_slots() const;
  [[nodiscard]] std::string encode_whole() const;
  void confirm();
  void leave_behind(const Receiver& receiver, Nanoseconds now_ns);
  [[nodiscard]] bool is_gone(const Receiver& receiver) const;
  [[nodiscard]] bool is_late(const Receiver& receiver, Nanoseconds now_ns) const;
  [[nodiscard]] bool has_fallen_silent(const Receiver& receiver, Nanoseconds now_ns) const;
  [[nodiscard]] bool is_waited_for(const Receiver& receiver) const;
  void serve(Receiver& receiver, Nanoseconds now_ns, std::vector<RosterUpdate>& updates);
  [[nodiscard]] RosterUpdate update_after(std::uint64_t version, const Receiver& receiver) const;

  Member& member_;
  RecordedRoster recorded_{member_};
  std::vector<Source> sources_;
  std::uint64_t version_ = 0;
  std::map<RosterPlace, Versioned> entries_;
  std::map<std::uint64_t, RosterPlace> changes_;  // by version: the last of each place
  std::map<std::uint64_t, Receiver> receivers_;   // by their incarnations' `start`
  std::size_t busy_sessions_ = 0;
  std::uint64_t confirmations_ = 0;
  std::uint64_t map_changes_ = 0;
  bool owns_slots_ = false;
  std::uint64_t map_version_ = 0;  // the newest under which it has owned slots
  Nanoseconds wake_at_ns_ = kNever;
};

}  // namespace driftlock::cluster
