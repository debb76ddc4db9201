// AccessRules: in which namespaces a client may lock, and how. Part of the keyring, which the lcore
// reads and nobody changes meanwhile.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "src/base/assert.hpp"

namespace driftlock {

// Each includes those before it.
enum class Access : std::uint8_t {
  kNone,
  kWatch,  // to ask who holds a lock
  kRead,   // shared locks
  kWrite,  // any lock
};

// A key's right at admin.address. Each right includes the lower ones.
enum class OperatorRight : std::uint8_t { kNone, kLook, kAct };

class AccessRules {
 public:
  struct Range {
    std::uint16_t first = 0;
    std::uint16_t last = 0;  // inclusive
    Access access = Access::kNone;
  };
  static constexpr std::size_t kRangesMax = 64;  // they are searched one by one

  AccessRules() = default;  // any lock, everywhere
  // Allows only these ranges. Where they overlap, the greatest access applies.
  explicit AccessRules(std::vector<Range> ranges) : restricted_(true), ranges_(std::move(ranges)) {
    DRIFTLOCK_ASSERT(ranges_.size() <= kRangesMax);
  }

  [[nodiscard]] bool restricted() const { return restricted_; }
  [[nodiscard]] const std::vector<Range>& ranges() const { return ranges_; }
  [[nodiscard]] bool allow(std::uint16_t namespace_id, Access wanted) const {
    return !restricted_ || std::any_of(ranges_.begin(), ranges_.end(), [&](const Range& range) {
      return range.first <= namespace_id && namespace_id <= range.last && range.access >= wanted;
    });
  }
  [[nodiscard]] bool allow_somewhere(Access wanted) const {
    return !restricted_ ||
           std::ranges::any_of(ranges_, [&](const Range& range) { return range.access >= wanted; });
  }

 private:
  bool restricted_ = false;
  std::vector<Range> ranges_;
};

}  // namespace driftlock
