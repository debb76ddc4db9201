// Channel: signs or encrypts the datagrams of one session, and verifies the node's.
#pragma once

#include <algorithm>
#include <span>

#include "src/client/session/nonce_source.hpp"
#include "src/wire/seal.hpp"

namespace driftlock::client {

class Channel {
 public:
  Channel() = default;
  Channel(std::uint64_t session_id, const SecretKey& key, bool is_encrypted)
      : session_id_(session_id),
        key_(key),
        is_encrypted_(is_encrypted),
        sealer_(is_encrypted && is_for_aes_gcm(key) ? 1 : 0) {}

  [[nodiscard]] std::uint64_t session_id() const { return session_id_; }
  [[nodiscard]] const SecretKey& key() const { return key_; }
  [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }

  void protect(std::span<std::uint8_t> datagram, NonceSource& nonces) {
    if (!is_encrypted_) return sign_datagram(key_, datagram);
    if (sealed_ == 0) sealed_ = nonces.next();  // another process may have used this session
    sealer_.seal(key_, ++sealed_, datagram);
  }
  // Whether the datagram is genuine. If it is encrypted, `datagram` then points into `plain`.
  [[nodiscard]] bool verify(std::span<const std::uint8_t>& datagram,
                            std::span<std::uint8_t> plain) {
    if (!is_encrypted_) return verify_datagram(key_, datagram);
    std::ranges::copy(datagram, plain.begin());
    datagram = plain = plain.first(datagram.size());
    return sealer_.unseal(key_, plain);
  }

 private:
  std::uint64_t session_id_ = 0;
  SecretKey key_;
  bool is_encrypted_ = false;
  Sealer sealer_{0};
  std::uint64_t sealed_ = 0;  // number of the last encrypted datagram
};

}  // namespace driftlock::client
