// Fencing tokens, and how one lcore counts them. docs/ownership.md, "Tokens".
//
// Tokens share a scale with the clock: nanoseconds since 2026. While the clock's bound is true, no
// token is ahead of the clock, so a service that has lost its state goes on from the time of day.
//
// Each epoch has a range of 2^40 tokens, which is 18 minutes on that scale. An owner counts in the
// range of its slot's epoch if that range lies in the past. Otherwise the map states a first token,
// and the owners share the tokens from there on: each slot has a *lane*, which is every 1,024th
// block of tokens, and an owner uses the lanes of its slots for any of its locks.
//
// Invariants: no two lcores give the same token, because clients identify holds by token. A double
// holds every token exactly. The low half of a token is never kNil: see Holds::held_under().
#pragma once

#include <algorithm>
#include <bit>
#include <bitset>
#include <cstdint>

#include "src/base/assert.hpp"
#include "src/base/instants.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

inline constexpr int kTokenCounterBits = 40;

[[nodiscard]] constexpr std::uint64_t first_token_of(std::uint32_t epoch) {
  return std::uint64_t{epoch} << kTokenCounterBits;
}
[[nodiscard]] constexpr std::uint64_t tokens_end_of(std::uint32_t epoch) {
  return first_token_of(epoch + 1);
}
[[nodiscard]] constexpr std::uint32_t epoch_around(std::uint64_t token) {
  return static_cast<std::uint32_t>(token >> kTokenCounterBits);
}

// 0 before 2026.
[[nodiscard]] constexpr std::uint64_t token_at(TaiInstant time) {
  constexpr Nanoseconds kOriginTaiNs = (1'767'225'600 + 37) * kSecond;
  return static_cast<std::uint64_t>(std::max(time.ns, kOriginTaiNs) - kOriginTaiNs);
}

// Clocks that disagree by less than this do not count as a service that is ahead of the clock.
inline constexpr std::uint64_t kTokensAheadMax = 60 * kSecond;

// The end of the tokens that lanes may use. It moves at half the speed of the clock, so a lead over
// the clock shrinks by itself.
struct TokenPace {
  std::uint64_t end = 0;  // 0: no lanes are in use
  SteadyInstant at;

  [[nodiscard]] constexpr std::uint64_t end_at(SteadyInstant now) const {
    if (end == 0 || now <= at) return end;
    return end + static_cast<std::uint64_t>((now - at).count()) / 2;
  }
};

class TokenCounter {
 public:
  static constexpr int kBlockBits = 10;
  static constexpr std::uint64_t kRound = std::uint64_t{kSlotCount} << kBlockBits;  // of all lanes

  [[nodiscard]] std::uint64_t next_in(std::uint32_t epoch) {
    const std::uint64_t first = first_token_of(epoch);
    count_ = (count_ | spacing_mask(first)) + 1;
    if (static_cast<std::uint32_t>(count_) == UINT32_MAX) ++count_;
    // The node restarts with a new epoch long before its range ends (Node::has_tokens()).
    DRIFTLOCK_ASSERT(count_ >> kTokenCounterBits == 0);
    return first + count_;
  }

  // Later tokens in lanes are at least `first_token`.
  void set_lanes(const std::bitset<kSlotCount>& lanes, std::uint64_t first_token);
  [[nodiscard]] bool has_token_in_lanes_below(std::uint64_t end) const { return next_ < end; }
  [[nodiscard]] std::uint64_t next_in_lanes();
  // Above every token that next_in_lanes() has returned.
  [[nodiscard]] std::uint64_t end_in_lanes() const { return next_; }

  // The most tokens of one epoch's range that are used up. `highest_epoch`: of the map.
  [[nodiscard]] std::uint64_t used(std::uint32_t highest_epoch) const {
    return std::max(count_, next_ - std::min(next_, first_token_of(highest_epoch)));
  }

 private:
  // The low bits that a double loses. jq, awk and JavaScript read a token as a double.
  [[nodiscard]] static constexpr std::uint64_t spacing_mask(std::uint64_t token) {
    constexpr int kDoubleBits = 53;
    const std::uint64_t beyond = token >> kDoubleBits;
    return beyond == 0 ? 0 : std::bit_ceil(beyond + 1) - 1;
  }
  void move_past(std::uint64_t token);

  std::uint64_t count_ = 0;
  std::bitset<kSlotCount> lanes_;
  std::uint64_t next_ = 0;  // in one of those lanes, if there is any
};

}  // namespace driftlock
