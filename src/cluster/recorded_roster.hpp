// RecordedRoster: a renewal makes the copy of a silent standby invalid, and the failure that has
// silenced the standby may be about to reach its owner too. So for `grace` the owner writes its
// roster into its record, where its successors find it. Owned by the RosterSender.
//
// Invariant: while the coordinator may have a record with a roster, no later change is confirmed
// unless all standbys have acknowledged it. A standby goes by the newer of that roster and its
// copy.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "src/cluster/member/member.hpp"

namespace driftlock::cluster {

class RecordedRoster {
 public:
  explicit RecordedRoster(Member& member) : member_(member) {}

  // Whether the next renewal should have the roster. `misses_receipt`: a standby has just stopped
  // acknowledging updates, which can show before its promises are late.
  [[nodiscard]] bool is_wanted(bool misses_receipt, const ClockReading& now);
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

  struct Promise {
    Nanoseconds end_ns = kLongAgo;
    Nanoseconds came_at_ns = kLongAgo;
  };

  Member& member_;
  std::optional<std::uint64_t> version_;
  std::deque<Replaced> replaced_;
  std::map<NodeId, Promise> promises_;  // the last of each peer
};

}  // namespace driftlock::cluster
