// AES-128-GCM from intel-ipsec-mb, with a cache of expanded keys. Owned by one thread.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "src/wire/mac.hpp"

namespace driftlock {

// False if the build lacks the library, or the processor lacks the instructions.
[[nodiscard]] bool has_aes_gcm();

class AesGcm {
 public:
  enum class Direction : std::uint8_t { kEncrypt, kDecrypt };
  using Nonce = std::array<std::uint8_t, 12>;

  // `keys` is a power of two, or 0 for an object that is not used. Only this allocates.
  explicit AesGcm(std::size_t keys);
  [[nodiscard]] bool is_usable() const { return !cache_.empty(); }
  // Works on `text` in place, under the first half of `key`, and returns the tag.
  [[nodiscard]] Mac apply(Direction direction, const SecretKey& key, const Nonce& nonce,
                          std::span<const std::uint8_t> clear, std::span<std::uint8_t> text);

 private:
  struct alignas(64) ExpandedKey {
    std::array<std::uint8_t, 1984> tables;  // the library's type, whose size differs by version
    SecretKey key{{0, 0, 0, 1}};            // no key of this cipher
  };
  std::vector<ExpandedKey> cache_;
};

}  // namespace driftlock
