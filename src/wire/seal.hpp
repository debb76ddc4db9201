// Encrypted datagrams: ChaCha20-Poly1305 (RFC 8439) or AES-128-GCM in place of the MAC, under a key
// derived from an X25519 exchange (RFC 7748). docs/protocol.md, "Encryption".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "src/wire/aes_gcm.hpp"
#include "src/wire/mac.hpp"

namespace driftlock {

// The header and the head of the first record stay readable, for the backlog and the probe.
inline constexpr std::size_t kClearBytes = sizeof(wire::Header) + 8;

// With ChaCha20-Poly1305. `number` must differ for each datagram of this sender under this key. Its
// low 40 bits take the place of the header's status and epoch.
void seal_datagram(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram);
// Decrypts in place. If authentication fails, the bytes after kClearBytes are undefined.
[[nodiscard]] bool unseal_datagram(const SecretKey& key, std::span<std::uint8_t> datagram);

// A key names its cipher, so that sessions need no field for it: AES-128 uses only the first two
// words, and its keys end in a zero word.
[[nodiscard]] constexpr SecretKey for_aes_gcm(SecretKey key) {
  key.words[3] = 0;
  return key;
}
[[nodiscard]] constexpr bool is_for_aes_gcm(const SecretKey& key) {
  return key.words[3] == 0;
}

// The two functions above, with the cipher that the key names. Owned by one thread.
class Sealer {
 public:
  explicit Sealer(std::size_t aes_keys_cached = 0) : aes_(aes_keys_cached) {}
  void seal(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram);
  [[nodiscard]] bool unseal(const SecretKey& key, std::span<std::uint8_t> datagram);

 private:
  AesGcm aes_;
};

using PublicKey = std::array<std::uint8_t, 32>;

// One side's part of an exchange. Its secret is never stored.
class KeyShare {
 public:
  explicit KeyShare(const SecretKey& secret);
  [[nodiscard]] const PublicKey& public_key() const { return public_; }
  // Derives an encrypted session's key from its plain `session_key`. Nothing if the peer's public
  // key yields no shared secret.
  [[nodiscard]] std::optional<SecretKey> agree(const SecretKey& session_key,
                                               const PublicKey& other) const;

 private:
  SecretKey secret_;
  PublicKey public_{};
};

void set_public_key(wire::OpenRequest& request, const PublicKey& key);
void set_public_key(wire::OpenReply& reply, const PublicKey& key);
[[nodiscard]] PublicKey public_key_of(const wire::OpenRequest& request);
[[nodiscard]] PublicKey public_key_of(const wire::OpenReply& reply);

}  // namespace driftlock
