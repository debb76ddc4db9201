// TokenFloor: how far the service's tokens may have come, and where the tokens of a slot's next
// owner begin. Owned by the MemberContext. src/lock/failover/tokens.hpp explains ranges and lanes.
//
// Invariants:
//  - end_at() is above every token that the maps seen so far allow until that time.
//  - A new epoch's range is above all earlier tokens. So a cluster may always count in that range;
//    the service then merely runs ahead of the clock for a while.
#pragma once

#include <cstdint>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/records/node_record.hpp"
#include "src/lock/failover/tokens.hpp"

namespace driftlock::cluster {

class TokenFloor {
 public:
  explicit TokenFloor(const Incarnation& self)
      : needs_lanes_(self.needs_lanes),
        follows_clock_(!self.needs_lanes || self.may_be_outdated),
        fixed_end_(self.tokens_end) {}

  void follow(const SlotMap& map, SteadyInstant seen);
  // An owner has stopped serving, and this is its last record.
  void outlast(const NodeRecord& owner, SteadyInstant now);
  // The end of the tokens that this node's engines have given. They keep to the pace by the bound's
  // latest time, which may have fallen since.
  void note_given(std::uint64_t end);

  [[nodiscard]] const TokenPace& pace() const { return pace_; }
  [[nodiscard]] std::uint64_t end_at(SteadyInstant time) const;
  // SlotMap::first_token for a map that follows `before`.
  [[nodiscard]] std::uint64_t first_token_for(const SlotMap& next, const SlotMap& before,
                                              const ClockNow& now) const;

 private:
  const bool needs_lanes_;
  const bool follows_clock_;  // false: only the stored end is on the disk for certain
  std::uint64_t fixed_end_;
  TokenPace pace_;
  std::uint32_t highest_epoch_ = 0;  // of any map
};

}  // namespace driftlock::cluster
