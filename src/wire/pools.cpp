#include "src/wire/pools.hpp"

#include <algorithm>
#include <format>
#include <ranges>
#include <utility>

#include "src/wire/slots.hpp"

namespace driftlock {
namespace {

constexpr std::string_view kHexDigits = "0123456789abcdef";

bool is_decimal(char c) {
  return c >= '0' && c <= '9';
}

struct NumberedRun {
  NumberedRun() = default;
  // The number is in the last nine digits at most.
  explicit NumberedRun(std::string_view name, std::size_t count = 0)
      : first(name), stem(name), followers(count) {
    for (std::size_t unit = 1; unit < 1'000'000'000 && !stem.empty() && is_decimal(stem.back());
         unit *= 10) {
      number += unit * static_cast<std::size_t>(stem.back() - '0');
      stem.remove_suffix(1);
    }
  }

  // A follower's number has at least as many digits as the first.
  [[nodiscard]] std::size_t length_at(std::size_t index) const {
    std::size_t length = stem.size();
    for (std::size_t rest = number + index; rest != 0; rest /= 10) ++length;
    return std::max(length, first.size());
  }
  // Empty if it would be too long.
  [[nodiscard]] KeyText at(std::size_t index) const {
    std::array<char, wire::kKeyBytesMax> bytes;
    KeyText name;
    if (length_at(index) > bytes.size()) return name;
    const std::span digits = std::span(bytes).first(length_at(index) - stem.size());
    std::size_t rest = number + index;
    for (char& digit : digits | std::views::reverse)
      digit = static_cast<char>('0' + std::exchange(rest, rest / 10) % 10);
    name.append(stem);
    name.append({digits.data(), digits.size()});
    return name;
  }
  [[nodiscard]] std::optional<std::size_t> index_of(std::string_view item) const {
    if (!item.starts_with(stem)) return std::nullopt;
    std::size_t its_number = 0;
    for (const char digit : item.substr(stem.size())) {
      if (!is_decimal(digit) || its_number > number + followers) return std::nullopt;
      its_number = 10 * its_number + static_cast<std::size_t>(digit - '0');
    }
    const std::size_t index = its_number - number;
    return index <= followers && length_at(index) == item.size() ? std::optional(index)
                                                                 : std::nullopt;
  }

  std::string_view first;
  std::string_view stem;
  std::size_t number = 0;
  std::size_t followers = 0;
};

// False at the end of the list.
bool take_item_run(std::string_view& bytes, NumberedRun& run) {
  if (bytes.size() < sizeof(wire::ItemRun)) return false;
  const auto head = wire::load<wire::ItemRun>(reinterpret_cast<const std::uint8_t*>(bytes.data()));
  if (head.name_length == 0 || head.name_length > bytes.size() - sizeof(head)) return false;
  run = NumberedRun(bytes.substr(sizeof(head), head.name_length), head.followers);
  bytes.remove_prefix(sizeof(head) + head.name_length);
  return true;
}

// Empty if the name is good.
std::string flaw_of_item(std::string_view pool, const std::string& item) {
  if (item.empty() || item.contains(',') || item.contains('\0'))
    return "an item's name is not empty, and has no comma or zero byte";
  if (pool.size() + item.size() <= kItemNameBytesMax) return "";
  return std::format("the names of a pool and its item have {} bytes together at most, not {}",
                     kItemNameBytesMax, pool.size() + item.size());
}

}  // namespace

std::optional<ItemKey> ItemKey::parse(std::string_view key) {
  const std::size_t end = key.size() - kItemSuffixBytes;
  if (key.size() <= kItemSuffixBytes || key[end] != '~') return std::nullopt;
  const std::size_t comma = key.rfind(',');
  if (comma == 0 || comma >= end - 1) return std::nullopt;
  unsigned suffix = 0;
  bool is_hex = true;
  for (std::size_t at = end + 1; at < end + kItemSuffixBytes; ++at) {
    // A branch between digits and letters could not be predicted.
    const auto byte = static_cast<unsigned char>(key[at]);
    const unsigned value = (byte + 9U * (byte >> 6U)) % 16;
    is_hex &= kHexDigits[value] == key[at];
    suffix = 16 * suffix + value;
  }
  if (!is_hex) return std::nullopt;
  return std::optional<ItemKey>(std::in_place, key.substr(0, comma),
                                std::string_view(&key[comma + 1], end - comma - 1),
                                static_cast<std::uint16_t>(suffix));
}

KeyText ItemKey::text() const {
  KeyText key;
  for (const std::string_view part : {pool, std::string_view(","), item, std::string_view("~")})
    key.append(part);
  for (const unsigned shift : {12U, 8U, 4U, 0U})
    key.append(kHexDigits.substr(unsigned{suffix} >> shift & 15U, 1));
  return key;
}

bool is_meant_by(std::string_view key, std::string_view name) {
  if (!key.starts_with(name)) return false;
  const std::optional<ItemKey> item = ItemKey::parse(key);
  return key == name || (item && item->pool == name);
}

// All 65,535 numbers miss the slot with a probability of 10^-28.
std::uint16_t suffix_of_item(const LockKey& pool, std::string_view item) {
  const std::uint16_t slot = slot_of(pool);
  ItemKey key{as_text(pool.key), item, 1};
  while (key.suffix < UINT16_MAX && slot_of({pool.namespace_id, key.text().bytes()}) != slot)
    ++key.suffix;
  return key.suffix;
}

std::expected<std::string, std::string> ItemList::encode(std::string_view pool,
                                                         std::vector<std::string> items) {
  std::ranges::sort(items, {}, [](std::string_view item) { return std::pair(item.size(), item); });
  items.erase(std::ranges::unique(items).begin(), items.end());
  if (items.empty() || items.size() > wire::kItemsMax) {
    return std::unexpected(
        std::format("a pool has 1 to {} items, not {}", wire::kItemsMax, items.size()));
  }
  for (const std::string& item : items) {
    if (const std::string flaw = flaw_of_item(pool, item); !flaw.empty())
      return std::unexpected(flaw);
  }
  std::string bytes;
  for (std::size_t first = 0, end = 1; first < items.size(); first = end++) {
    const NumberedRun run{items[first]};
    while (end < items.size() && run.at(end - first).view() == items[end]) ++end;
    bytes.append_range(std::bit_cast<std::array<char, sizeof(wire::ItemRun)>>(wire::ItemRun{
        static_cast<std::uint8_t>(run.first.size()), static_cast<std::uint16_t>(end - first - 1)}));
    bytes += run.first;
  }
  if (bytes.size() <= kItemListBytesMax) return bytes;
  return std::unexpected(
      std::format("the items of a pool take {} bytes at most, not {}; names that end in "
                  "consecutive numbers count as one",
                  kItemListBytesMax, bytes.size()));
}

std::optional<ItemList> ItemList::check(std::string_view bytes, std::size_t pool_bytes) {
  std::string_view rest = bytes;
  std::size_t count = 0;
  for (NumberedRun run; take_item_run(rest, run); count += 1 + run.followers) {
    if (pool_bytes + run.length_at(run.followers) > kItemNameBytesMax || run.first.contains(','))
      return std::nullopt;
  }
  bytes.remove_suffix(rest.size());
  const bool fits = count <= wire::kItemsMax && bytes.size() <= kItemListBytesMax;
  return count != 0 && fits ? std::optional(ItemList(bytes)) : std::nullopt;
}

bool ItemList::is_all_of(std::string_view bytes) const {
  if (!bytes.starts_with(bytes_)) return false;
  bytes.remove_prefix(bytes_.size());
  NumberedRun further;
  return !take_item_run(bytes, further);
}

std::size_t ItemList::size() const {
  std::size_t count = 0;
  std::string_view rest = bytes_;
  for (NumberedRun run; take_item_run(rest, run);) count += 1 + run.followers;
  return count;
}

KeyText ItemList::at(std::size_t index) const {
  std::string_view rest = bytes_;
  for (NumberedRun run; take_item_run(rest, run); index -= 1 + run.followers) {
    if (index <= run.followers) return run.at(index);
  }
  return {};
}

std::optional<std::uint16_t> ItemList::index_of(std::string_view item) const {
  std::size_t before = 0;
  std::string_view rest = bytes_;
  for (NumberedRun run; take_item_run(rest, run); before += 1 + run.followers) {
    if (const auto index = run.index_of(item)) return static_cast<std::uint16_t>(before + *index);
  }
  return std::nullopt;
}

}  // namespace driftlock
