#include "src/wire/long_name.hpp"

#include <sodium.h>

#include <array>

#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

constexpr std::size_t kDigestBytes = 16;
constexpr std::size_t kBeginningMax = wire::kKeyBytesMax - 1 - 2 * kDigestBytes;

bool continues_character(char byte) {
  return (static_cast<unsigned char>(byte) & 0xC0) == 0x80;
}

}  // namespace

std::string key_of_name(std::string_view name) {
  if (name.size() <= wire::kKeyBytesMax) return std::string(name);
  std::size_t beginning = kBeginningMax;
  // No character of UTF-8 is cut in two; one has three further bytes at most.
  while (beginning > kBeginningMax - 3 && continues_character(name[beginning])) --beginning;
  std::array<unsigned char, kDigestBytes> digest;
  crypto_generichash(digest.data(), digest.size(),
                     reinterpret_cast<const unsigned char*>(name.data()), name.size(), nullptr, 0);
  return std::string(name.substr(0, beginning)) + '~' + to_hex(digest);
}

bool may_begin_with(std::string_view name_or_key, std::string_view prefix) {
  if (name_or_key.starts_with(prefix)) return true;
  const std::size_t beginning = name_or_key.size() - 1 - 2 * kDigestBytes;
  return beginning >= kBeginningMax - 3 && beginning <= kBeginningMax &&
         name_or_key[beginning] == '~' && prefix.starts_with(name_or_key.substr(0, beginning));
}

}  // namespace driftlock
