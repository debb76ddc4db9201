#include "src/wire/seal.hpp"

#include <sodium.h>

#include <algorithm>
#include <cstddef>
#include <cstring>

namespace driftlock {
namespace {

constexpr std::size_t kNumberAt = offsetof(wire::Header, status);
constexpr std::size_t kNumberBytes = sizeof(wire::Header) - kNumberAt;
constexpr std::uint64_t kNumberMask = (std::uint64_t{1} << 8 * kNumberBytes) - 1;
constexpr std::size_t kHalfKey = sizeof(PublicKey) / 2;

using Nonce = std::array<std::uint8_t, crypto_aead_chacha20poly1305_ietf_NPUBBYTES>;
static_assert(crypto_aead_chacha20poly1305_ietf_ABYTES == wire::kMacBytes);

const std::uint8_t* bytes_of(const SecretKey& key) {
  return reinterpret_cast<const std::uint8_t*>(key.words.data());
}

// The kind distinguishes the two directions, and the time distinguishes wrapped numbers. The nonce
// is stored in the two words in which the cipher loads it: a load from several smaller stores waits
// until the previous datagram is done.
Nonce nonce_of(std::span<const std::uint8_t> datagram, std::uint64_t number) {
  const auto& header = wire::view<wire::Header>(datagram.data());
  const auto time = static_cast<std::uint64_t>(header.time_ns);
  Nonce nonce;
  wire::store(nonce.data(),
              static_cast<std::uint64_t>(header.kind) | (number & kNumberMask) << 8U | time << 48U);
  wire::store(&nonce[8], static_cast<std::uint32_t>(time >> 16U));
  return nonce;
}

Nonce nonce_of(std::span<const std::uint8_t> datagram) {
  const auto& header = wire::view<wire::Header>(datagram.data());
  return nonce_of(datagram, header.status | std::uint64_t{header.epoch} << 8U);
}

std::span<std::uint8_t> secret_part(std::span<std::uint8_t> datagram) {
  return datagram.subspan(kClearBytes, datagram.size() - kClearBytes - wire::kMacBytes);
}

}  // namespace

void seal_datagram(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram) {
  std::memcpy(&datagram[kNumberAt], &number, kNumberBytes);
  const std::span<std::uint8_t> text = secret_part(datagram);
  crypto_aead_chacha20poly1305_ietf_encrypt_detached(
      text.data(), datagram.last(wire::kMacBytes).data(), nullptr, text.data(), text.size(),
      datagram.data(), kClearBytes, nullptr, nonce_of(datagram).data(), bytes_of(key));
}

bool unseal_datagram(const SecretKey& key, std::span<std::uint8_t> datagram) {
  const std::span<std::uint8_t> text = secret_part(datagram);
  return crypto_aead_chacha20poly1305_ietf_decrypt_detached(
             text.data(), nullptr, text.data(), text.size(), datagram.last(wire::kMacBytes).data(),
             datagram.data(), kClearBytes, nonce_of(datagram).data(), bytes_of(key)) == 0;
}

void Sealer::seal(const SecretKey& key, std::uint64_t number, std::span<std::uint8_t> datagram) {
  if (!is_for_aes_gcm(key) || !aes_.is_usable()) return seal_datagram(key, number, datagram);
  std::memcpy(&datagram[kNumberAt], &number, kNumberBytes);
  wire::store(datagram.last(wire::kMacBytes).data(),
              aes_.apply(AesGcm::Direction::kEncrypt, key, nonce_of(datagram, number),
                         datagram.first(kClearBytes), secret_part(datagram)));
}

bool Sealer::unseal(const SecretKey& key, std::span<std::uint8_t> datagram) {
  if (!is_for_aes_gcm(key) || !aes_.is_usable()) return unseal_datagram(key, datagram);
  const Mac tag = aes_.apply(AesGcm::Direction::kDecrypt, key, nonce_of(datagram),
                             datagram.first(kClearBytes), secret_part(datagram));
  return equal_mac(tag, wire::load<Mac>(datagram.last(wire::kMacBytes).data()));
}

KeyShare::KeyShare(const SecretKey& secret) : secret_(secret) {
  crypto_scalarmult_base(public_.data(), bytes_of(secret_));
}

std::optional<SecretKey> KeyShare::agree(const SecretKey& session_key,
                                         const PublicKey& other) const {
  std::array<std::uint8_t, crypto_scalarmult_BYTES> shared{};
  if (crypto_scalarmult(shared.data(), bytes_of(secret_), other.data()) != 0) return std::nullopt;
  return derive_key(session_key, "driftlock v1 encrypted", shared);
}

void set_public_key(wire::OpenRequest& request, const PublicKey& key) {
  request.flags |= wire::kEncrypted;
  wire::store(request.public_key.data(), key);
}

void set_public_key(wire::OpenReply& reply, const PublicKey& key) {
  reply.features |= wire::kEncrypts;
  std::copy_n(key.begin(), kHalfKey, reply.cookie.begin());
  std::copy_n(key.begin() + kHalfKey, kHalfKey, reply.public_key_end.begin());
}

PublicKey public_key_of(const wire::OpenRequest& request) {
  return wire::load<PublicKey>(request.public_key.data());
}

PublicKey public_key_of(const wire::OpenReply& reply) {
  PublicKey key{};
  std::copy_n(reply.cookie.begin(), kHalfKey, key.begin());
  std::copy_n(reply.public_key_end.begin(), kHalfKey, key.begin() + kHalfKey);
  return key;
}

}  // namespace driftlock
