// The locks of a run: their names, and what each of them is.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/wire/pools.hpp"

namespace driftlock::sim {

inline constexpr std::uint16_t kWaitNamespace = 1;
inline constexpr std::uint16_t kFenceNamespace = 2;  // whose locks may be taken over

struct KeyPlan {
  std::uint16_t permits = 0;  // of a semaphore; 0: a reader-writer lock
  std::uint16_t namespace_id = kWaitNamespace;
  std::string item_key{};  // empty unless it is an item of the pool
};

inline std::string key_name(std::uint32_t key) {
  std::string name = "k" + std::to_string(key);
  if (key % 3 == 2) name.resize(50, 'x');  // keys longer than 24 bytes are kept elsewhere
  return name;
}

// For a trace.
inline std::string short_name(const std::string& name) {
  return name.substr(0, name.find_first_of("x~"));
}
// A pool has the number of its first item, which is in the same slot.
inline std::uint32_t key_number(const std::string& name) {
  const auto item = ItemKey::parse(name);
  return static_cast<std::uint32_t>(std::stoul(item ? std::string(item->item) : name.substr(1)));
}

// The last keys of a run may be the items of a pool. An item's name is its number.
inline constexpr std::uint32_t kItems = 3;

inline bool is_pool_name(const std::string& name) {
  return name.starts_with('p') && !name.contains(',');
}

inline void add_pool(std::vector<KeyPlan>& keys) {
  KeyText pool;
  pool.assign("p" + std::to_string(keys.size()));
  for (std::uint32_t i = 0; i < kItems; ++i) {
    const std::string item = std::to_string(keys.size());
    const ItemKey key{pool.view(), item, suffix_of_item({kWaitNamespace, pool.bytes()}, item)};
    keys.push_back({.item_key = std::string(key.text().view())});
  }
}

}  // namespace driftlock::sim
