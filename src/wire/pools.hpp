// The items of a pool, as requests list them and as locks are named after them. An item is an
// exclusive lock with the key POOL,ITEM~SUFFIX. Its suffix is the lowest number from 1 that puts
// the key into the slot of POOL, so one lcore decides about a whole pool. docs/protocol.md,
// "Pools".
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/fixed_text.hpp"
#include "src/wire/lock_key.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

using KeyText = FixedText<wire::kKeyBytesMax>;

inline constexpr std::size_t kItemSuffixBytes = 5;
// The most bytes of the names of a pool and its item together.
inline constexpr std::size_t kItemNameBytesMax = wire::kKeyBytesMax - 1 - kItemSuffixBytes;
inline constexpr std::size_t kItemListBytesMax =
    (wire::kOpsSentMax - 1) * sizeof(wire::More::body) - 1;

struct ItemKey {
  std::string_view pool;
  std::string_view item;
  std::uint16_t suffix = 0;

  // Nothing if the key does not have that form.
  [[nodiscard]] static std::optional<ItemKey> parse(std::string_view key);
  [[nodiscard]] KeyText text() const;
};

// Whether a person means this key by `name`: the key itself, or its pool.
[[nodiscard]] bool is_meant_by(std::string_view key, std::string_view name);

// It takes about a thousand hashes.
[[nodiscard]] std::uint16_t suffix_of_item(const LockKey& pool, std::string_view item);

// Reads the ItemRuns of a request. It does not own their bytes.
class ItemList {
 public:
  // The bytes for these items, in which they are sorted. The error is for people.
  [[nodiscard]] static std::expected<std::string, std::string> encode(
      std::string_view pool, std::vector<std::string> items);
  // Nothing if the bytes are no list for a pool whose name has that length.
  [[nodiscard]] static std::optional<ItemList> check(std::string_view bytes,
                                                     std::size_t pool_bytes);

  explicit ItemList(std::string_view checked) : bytes_(checked) {}
  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  // Whether a request's bytes have this list, and then no further run.
  [[nodiscard]] bool is_all_of(std::string_view bytes) const;
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] KeyText at(std::size_t index) const;  // empty past the end
  [[nodiscard]] std::optional<std::uint16_t> index_of(std::string_view item) const;

 private:
  std::string_view bytes_;
};

}  // namespace driftlock
