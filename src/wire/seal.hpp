// Encrypted datagrams: ChaCha20-Poly1305 (RFC 8439) in place of the MAC, under a key derived from
// an X25519 exchange (RFC 7748). Both come from libsodium. docs/protocol.md, "Encryption".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "src/wire/mac.hpp"

namespace driftlock {

// The header and the head of the first record stay readable, for the backlog and the probe.
inline constexpr std::size_t kClearBytes = sizeof(wire::Header) + 8;

// `number` must differ for each datagram of this sender under this key. Its low 40 bits take the
// place of the header's status and epoch.
void seal_datagram(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram);
// Decrypts in place. If authentication fails, the bytes after kClearBytes are undefined.
[[nodiscard]] bool unseal_datagram(const SecretKey& key, std::span<std::uint8_t> datagram);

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
