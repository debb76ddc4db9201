#include "src/lock/tables/descriptions.hpp"

#include <xxhash.h>

#include <utility>

namespace driftlock {

std::size_t Descriptions::bucket_of(std::string_view key) const {
  return XXH3_64bits(key.data(), key.size()) % (names_.size() - kNamesPerBucket);
}

bool Descriptions::name(const LockKey& lock, std::string_view full, const LockTable& locks) {
  const std::string_view key = as_text(lock.key);
  if (full.size() <= wire::kKeyBytesMax || full.size() > kNameBytesMax) return false;
  if (key_of_name(full) != key) return false;
  const auto worth = [&](const FullName& each) {
    if (each.key.view() == key) return std::pair(0, each.number);
    const LockKey named{each.namespace_id, each.key.bytes()};
    const bool is_in_use = each.number != 0 && locks.find(locks.hash(named), named) != kNil;
    return std::pair(is_in_use ? 2 : 1, each.number);
  };
  const std::span bucket = std::span(names_).subspan(bucket_of(key), kNamesPerBucket);
  FullName& entry = *std::ranges::min_element(bucket, {}, worth);
  entry.number = ++named_;
  entry.namespace_id = lock.namespace_id;
  entry.key.assign(key);
  entry.text.assign(full);
  return true;
}

std::string_view Descriptions::name_of(std::string_view key) const {
  if (named_ == 0 || key.empty()) return key;
  for (const FullName& each : std::span(names_).subspan(bucket_of(key), kNamesPerBucket)) {
    if (each.key.view() == key) return each.text.view();
  }
  return key;
}

}  // namespace driftlock
