// RequestFor: what all requests have in common. Each begins with a RequestHead and ends with the
// key of a lock. The bytes between them are the operation's own.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include "src/wire/generated/records.hpp"

namespace driftlock::wire {

struct [[gnu::packed, gnu::may_alias]] RequestKey {
  std::array<std::uint8_t, kKeyBytesMax> key{};  // bytes past key_length are 0
};
inline constexpr std::size_t kKeyOffset = kRecordBytes - sizeof(RequestKey);
inline constexpr std::size_t kFieldBytes = kKeyOffset - sizeof(RequestHead);

template <Op kOperation, typename Fields>
struct [[gnu::packed, gnu::may_alias]] RequestFor : RequestHead, Fields, RequestKey {
  static_assert(sizeof(Fields) == kFieldBytes && std::is_trivially_copyable_v<Fields>);

  RequestFor() {
    op = kOperation;
  }

  [[nodiscard]] std::span<const std::uint8_t> key_bytes() const {
    return {key.data(), key_length <= kKeyBytesMax ? key_length : kKeyBytesMax};
  }
  template <typename Other>
  void name_lock_of(const Other& other) {
    namespace_id = other.namespace_id;
    key_length = other.key_length;
    key = other.key;
  }
};

}  // namespace driftlock::wire
