// The datagram's authenticator: HighwayHash-128 under a 256-bit key (J. Alakuijala, B. Cox, J.
// Wassenberg, "Fast keyed hash/pseudo-random function using SIMD multiply and permute", 2016), and
// the derivation of a session's key by keyed BLAKE2b-256 (RFC 7693). Both come from libraries;
// docs/decisions.md says why.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "src/wire/wire.hpp"

namespace driftlock {

// 256-bit secret, as the four little-endian words that HighwayHash takes.
struct alignas(32) SecretKey {
  std::array<std::uint64_t, 4> words{};
  friend bool operator==(const SecretKey&, const SecretKey&) = default;
};

using Mac = wire::Bytes16;

[[nodiscard]] Mac compute_mac(const SecretKey& key, std::span<const std::uint8_t> message);

// Compares in constant time.
[[nodiscard]] bool equal_mac(const Mac& a, const Mac& b);

// The MAC covers the whole datagram except its last 16 bytes, which store it.
void sign_datagram(const SecretKey& key, std::span<std::uint8_t> datagram);
[[nodiscard]] bool verify_datagram(const SecretKey& key, std::span<const std::uint8_t> datagram);

// BLAKE2b-256(key = client's, "driftlock v1 session" | client_nonce | node_nonce | session_id LE).
[[nodiscard]] SecretKey derive_session_key(const SecretKey& client_key,
                                           const wire::Bytes16& client_nonce,
                                           const wire::Bytes16& node_nonce,
                                           std::uint64_t session_id);

// A key for another purpose: BLAKE2b-256(key, label | detail).
[[nodiscard]] SecretKey derive_key(const SecretKey& key, std::string_view label,
                                   std::span<const std::uint8_t> detail = {});
// Identifies a key without revealing it.
[[nodiscard]] std::uint64_t fingerprint(const SecretKey& key);

}  // namespace driftlock
