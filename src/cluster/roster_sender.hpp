// RosterSender: keeps the other nodes' copies of this node's roster (src/lock/failover/roster.hpp)
// up to date, and tells the lcores what they may rely on. Owned by the cluster thread, or by the
// simulator.
//
// An update says that the copy is good for as long as this node's record at the coordinator has no
// later lease end than the one named. From then on nothing is confirmed that this standby has not
// acknowledged. A standby that does not answer is told of no later end, and so is waited for no
// more once the next renewal is written, which is brought forward for that. Whoever takes over
// reads that record: no clock is needed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "src/cluster/member.hpp"
#include "src/cluster/records/roster_message.hpp"
#include "src/lock/failover/roster.hpp"

namespace driftlock::cluster {

class RosterSender {
 public:
  // One roster for each lcore.
  RosterSender(Member& member, const std::vector<Roster*>& rosters);

  void received(const RosterReceipt& receipt);
  // Takes the lcores' news, confirms what may be, and returns what is to be sent now.
  [[nodiscard]] std::vector<RosterUpdate> step(const ClockReading& now);
  // TAI (`middle`) at which step() is wanted at the latest.
  [[nodiscard]] Nanoseconds wake_at() const { return wake_at_ns_; }

  // For people: the nodes whose copies are good.
  [[nodiscard]] std::size_t standbys() const;
  // Those whose silence after a failure of this node would keep all its locks waiting.
  [[nodiscard]] std::size_t busy_sessions() const { return busy_sessions_; }

 private:
  struct Source {
    Roster* roster = nullptr;
    ListedSlots slots;
    std::uint64_t taken = 0;  // number of its last news
    // Those that are not confirmed yet: version, number.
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
    Nanoseconds told_end_ns = kLongAgo;
    std::uint64_t sent = 0;      // through this version
    bool is_in_backlog = false;  // which was not the newest
    Nanoseconds sent_ns = kLongAgo;
    Nanoseconds unanswered_since_ns = kNever;
    std::uint32_t repeats = 0;
  };

  void take_news();
  void confirm();
  void leave_behind(const Receiver& receiver, Nanoseconds now_ns);
  [[nodiscard]] bool is_gone(const Receiver& receiver) const;
  [[nodiscard]] bool is_late(const Receiver& receiver, Nanoseconds now_ns) const;
  [[nodiscard]] bool is_waited_for(const Receiver& receiver) const;
  void serve(Receiver& receiver, Nanoseconds now_ns, std::vector<RosterUpdate>& updates);
  [[nodiscard]] RosterUpdate update_after(std::uint64_t version, const Receiver& receiver) const;

  Member& member_;
  std::vector<Source> sources_;
  std::uint64_t version_ = 0;
  std::map<RosterPlace, Versioned> entries_;
  std::map<std::uint64_t, RosterPlace> changes_;  // by version: the last of each place
  std::map<std::uint64_t, Receiver> receivers_;   // by their incarnations' `start`
  std::size_t busy_sessions_ = 0;
  std::uint64_t map_changes_ = 0;
  bool owns_slots_ = false;
  Nanoseconds wake_at_ns_ = kNever;
};

}  // namespace driftlock::cluster
