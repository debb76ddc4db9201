// Encrypted datagrams: ChaCha20-Poly1305 (RFC 8439) in place of the MAC, under a key that an X25519
// exchange (RFC 7748) has gone into. All of it is libsodium's. docs/protocol.md, "Encryption".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "src/wire/mac.hpp"

namespace driftlock {

// The header and the head of the first record stay readable, for the backlog and the probe.
inline constexpr std::size_t kClearBytes = sizeof(wire::Header) + 8;

// `number` is another for each datagram of this sender under this key. Its low 40 bits take the
// place of the header's status and epoch.
void seal_datagram(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram);
// In place. Where it is not genuine, all behind kClearBytes is undefined.
[[nodiscard]] bool unseal_datagram(const SecretKey& key, std::span<std::uint8_t> datagram);

using PublicKey = std::array<std::uint8_t, 32>;

// One side's part of an exchange. Its secret is never stored.
class KeyShare {
 public:
  explicit KeyShare(const SecretKey& secret);
  [[nodiscard]] const PublicKey& public_key() const { return public_; }
  // The key of an encrypted session, from the one that it would have had otherwise. Nothing if
  // the other side's key is one that yields no secret.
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
