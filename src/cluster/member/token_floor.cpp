#include "src/cluster/member/token_floor.hpp"

#include <algorithm>

#include "src/base/mark.hpp"

namespace driftlock::cluster {

void TokenFloor::follow(const SlotMap& map, SteadyInstant seen) {
  highest_epoch_ = std::max(highest_epoch_, map.highest_epoch());
  if (map.first_token == 0) {
    fixed_end_ = std::max(fixed_end_, tokens_end_of(map.highest_epoch()));
    return;
  }
  // With a whole round of lanes ahead, every new owner can grant at once.
  const std::uint64_t end = map.first_token + 2 * TokenCounter::kRound;
  // `seen` is a bound's latest time, which falls if the bound narrows. The end must not fall too.
  const std::uint64_t reached = pace_.end_at(seen);
  pace_ = end > reached ? TokenPace{end, seen} : TokenPace{reached, std::max(seen, pace_.at)};
}

void TokenFloor::outlast(const NodeRecord& owner, SteadyInstant now) {
  const TokenPace stated{owner.tokens_end, {owner.lease_end_tai_ns}};
  note_given(stated.at == SteadyInstant::long_ago() ? stated.end : stated.end_at(now));
}

void TokenFloor::note_given(std::uint64_t end) {
  fixed_end_ = std::max(fixed_end_, std::min(end, tokens_end_of(highest_epoch_)));
}

std::uint64_t TokenFloor::end_at(SteadyInstant time) const {
  return std::max(fixed_end_, std::min(pace_.end_at(time), tokens_end_of(highest_epoch_)));
}

std::uint64_t TokenFloor::first_token_for(const SlotMap& next, const SlotMap& before,
                                          const ClockNow& now) const {
  const std::uint32_t former_epoch = before.highest_epoch();
  std::uint32_t lowest_epoch = kEpochEnd;  // of the new ones
  for (const SlotEntry& slot : next.slots) {
    if (slot.epoch > former_epoch) lowest_epoch = std::min(lowest_epoch, slot.epoch);
  }
  if (lowest_epoch == kEpochEnd) return before.first_token;

  const std::uint64_t given = end_at(now.latest());
  const std::uint64_t clock = token_at(now.tai(now.latest()));
  const bool ranges_are_past =
      tokens_end_of(next.highest_epoch()) <= token_at(now.tai(now.earliest()));
  const bool is_ahead = clock == 0 || given > clock + kTokensAheadMax;
  DRIFTLOCK_MARK("tokens-ahead-of-the-clock", is_ahead && before.first_token != 0);
  if ((ranges_are_past || is_ahead) && !needs_lanes_) return 0;
  return follows_clock_ ? std::max(given, std::min(clock, first_token_of(lowest_epoch))) : given;
}

}  // namespace driftlock::cluster
