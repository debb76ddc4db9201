// Handshake: the secrets of one attempt to open a session. A late answer to another attempt is of
// no use, because the key of its session cannot be derived any more.
#pragma once

#include <optional>

#include "src/client/session/channel.hpp"
#include "src/client/session/session_options.hpp"
#include "src/wire/resume_time.hpp"

namespace driftlock::client {

class Handshake {
 public:
  Handshake() = default;
  Handshake(const SessionOptions& options, NonceSource& nonces)
      : client_nonce_(nonces.next_bytes()) {
    if (options.life != 0) wire::store(client_nonce_.data(), options.life);
    if (options.encrypt) share_.emplace(nonces.next_key());
  }

  void take_cookie(const wire::Bytes16& cookie) { cookie_ = cookie; }
  [[nodiscard]] wire::OpenRequest request(const SessionOptions& options) const {
    wire::OpenRequest request;
    request.flags = wire::kHearsLosses;
    if (options.fixed_term) request.flags |= wire::kFixedTerm;
    if (options.take_advances) request.flags |= wire::kTakesAdvances;
    request.namespace_id = options.namespace_id;
    request.slots = options.slots_at_open();
    request.client_nonce = client_nonce_;
    request.cookie = cookie_;
    request.term_ns = options.term_ns;
    request.lock_delay_ms = options.lock_delay_ms;
    request.resume_root = wire::resume_root_of(options.resume_within_ns);
    if (share_) set_public_key(request, share_->public_key());
    // A session with a fixed term is resumed by another program, which may lack AES-GCM.
    if (share_ && options.offers_aes_gcm && !options.fixed_term && has_aes_gcm())
      request.flags |= wire::kOffersAesGcm;
    return request;
  }
  // Nothing if the session was to be encrypted and the node cannot do that.
  [[nodiscard]] std::optional<Channel> finish(const SecretKey& client_key,
                                              const wire::OpenReply& reply) const {
    const SecretKey key =
        derive_session_key(client_key, client_nonce_, reply.node_nonce, reply.session_id);
    if (!share_) return Channel(reply.session_id, key, false);
    const std::optional<SecretKey> agreed = share_->agree(key, public_key_of(reply));
    if ((reply.features & wire::kEncrypts) == 0 || !agreed) return std::nullopt;
    const bool uses_aes = (reply.features & wire::kUsesAesGcm) != 0;
    return Channel(reply.session_id, uses_aes ? for_aes_gcm(*agreed) : *agreed, true);
  }

 private:
  wire::Bytes16 client_nonce_{};
  wire::Bytes16 cookie_{};
  std::optional<KeyShare> share_;  // if the session is to be encrypted
};

}  // namespace driftlock::client
