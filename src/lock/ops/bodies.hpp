// Reads and writes the bodies of several More records as one text.
#pragma once

#include <algorithm>
#include <cstring>
#include <span>

#include "src/base/fixed_text.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

inline constexpr std::size_t kBodyBytes = sizeof(wire::More::body);
using BodyText = FixedText<wire::kOpsMax * kBodyBytes>;

// False if the records are shorter than `length`.
[[nodiscard]] inline bool read_text(std::span<const wire::More> more, std::uint64_t length,
                                    BodyText& text) {
  if (length > more.size() * kBodyBytes) return false;
  for (std::size_t at = 0; at < length; at += kBodyBytes)
    text.append(as_text(more[at / kBodyBytes].body).substr(0, length - at));
  return true;
}

class Bodies {
 public:
  explicit Bodies(std::span<wire::More> more) : more_(more) {}
  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return at_ + bytes <= more_.size() * kBodyBytes;
  }
  void append(const void* bytes, std::size_t size) {
    const auto* from = static_cast<const std::uint8_t*>(bytes);
    for (const std::size_t end = at_ + size; at_ < end;) {
      const std::size_t part = std::min(end - at_, kBodyBytes - at_ % kBodyBytes);
      std::memcpy(&more_[at_ / kBodyBytes].body[at_ % kBodyBytes], from, part);
      from += part;
      at_ += part;
    }
  }

 private:
  std::span<wire::More> more_;
  std::size_t at_ = 0;
};

}  // namespace driftlock
