#include "src/lock/tables/descriptions.hpp"

#include <xxhash.h>

namespace driftlock {

std::size_t Descriptions::place_of(std::string_view key) const {
  return XXH3_64bits(key.data(), key.size()) % names_.size();
}

bool Descriptions::name(std::string_view key, std::string_view full) {
  if (full.size() <= wire::kKeyBytesMax || full.size() > kNameBytesMax) return false;
  if (key_of_name(full) != key) return false;
  FullName& entry = names_[place_of(key)];
  entry.length = static_cast<std::uint16_t>(full.size());
  entry.key_length = static_cast<std::uint8_t>(key.size());
  std::copy(key.begin(), key.end(), entry.key.begin());
  std::copy(full.begin(), full.end(), entry.text.begin());
  return true;
}

std::string_view Descriptions::name_of(std::string_view key) const {
  const FullName& entry = names_[place_of(key)];
  const bool known = std::string_view(entry.key.data(), entry.key_length) == key;
  return known && entry.length != 0 ? std::string_view(entry.text.data(), entry.length) : key;
}

}  // namespace driftlock
