// RecordedRoster: a node that none of its peers answers may be about to lose the coordinator too.
// So for `grace` it writes its roster into its record, where its successors find it. Owned by the
// RosterSender.
//
// Invariant: while the coordinator may have a record with a roster, no later change is confirmed
// unless all standbys have acknowledged it. A standby goes by the newer of that roster and its
// copy.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "src/cluster/member/member.hpp"

namespace driftlock::cluster {

class RecordedRoster {
 public:
  explicit RecordedRoster(Member& member) : member_(member) {}

  // Whether the next renewal should have the roster.
  [[nodiscard]] bool is_wanted(const ClockReading& now);
  [[nodiscard]] bool has(std::uint64_t version) const { return version_ == version; }
  // For the next renewals. If `roster` is empty, they have none.
  void set(std::uint64_t version, std::string roster);
  void clear();
  // The oldest version that the coordinator may have now or later.
  [[nodiscard]] std::optional<std::uint64_t> oldest();

 private:
  struct Replaced {
    std::uint64_t version = 0;
    Nanoseconds lease_end_ns = kLongAgo;  // of the last record that may have had it
  };

  Member& member_;
  std::optional<std::uint64_t> version_;
  std::deque<Replaced> replaced_;
  Nanoseconds promised_ns_ = kLongAgo;     // the latest end that any peer has promised
  Nanoseconds promised_at_ns_ = kLongAgo;  // when that promise came
};

}  // namespace driftlock::cluster
