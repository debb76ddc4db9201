#include "src/lock/failover/tokens.hpp"

namespace driftlock {

void TokenCounter::set_lanes(const std::bitset<kSlotCount>& lanes, std::uint64_t first_token) {
  lanes_ = lanes;
  if (lanes_.any()) move_past(std::max(next_, first_token) - 1);
}

std::uint64_t TokenCounter::next_in_lanes() {
  const std::uint64_t token = next_;
  move_past(token);
  return token;
}

void TokenCounter::move_past(std::uint64_t token) {
  next_ = (token | spacing_mask(token)) + 1;
  if (static_cast<std::uint32_t>(next_) == UINT32_MAX) ++next_;
  for (std::uint64_t block = next_ >> kBlockBits; !lanes_[block % kSlotCount];) {
    next_ = ++block << kBlockBits;
    DRIFTLOCK_ASSERT(next_ - token <= 2 * kRound);
  }
}

}  // namespace driftlock
