// FarTokens: a request slot has room for one token and the low half of another. That tells the
// other token, unless the lcore's lanes have jumped between the two (tokens.hpp). This table has
// the latest such tokens. If one is missing, a hold is left for its client's audit. Owned by one
// lcore.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace driftlock {

class FarTokens {
 public:
  // `known` is stored whole, and `other` by its low half.
  void note(std::uint64_t known, std::uint64_t other) {
    if (std::max(known, other) - std::min(known, other) >= kHalf)
      tokens_[next_++ % tokens_.size()] = other;
  }

  [[nodiscard]] std::uint64_t after(std::uint64_t known, std::uint32_t low) const {
    return noted_or(known + static_cast<std::uint32_t>(low - known));
  }
  [[nodiscard]] std::uint64_t before(std::uint64_t known, std::uint32_t low) const {
    return noted_or(known - static_cast<std::uint32_t>(known - low));
  }

 private:
  static constexpr std::uint64_t kHalf = std::uint64_t{1} << 32;

  [[nodiscard]] std::uint64_t noted_or(std::uint64_t nearest) const {
    const auto* const noted = std::ranges::find_if(tokens_, [nearest](std::uint64_t each) {
      return each != 0 && (each - nearest) % kHalf == 0;
    });
    return noted == tokens_.end() ? nearest : *noted;
  }

  std::array<std::uint64_t, 256> tokens_{};
  std::size_t next_ = 0;
};

}  // namespace driftlock
