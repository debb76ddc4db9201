#include "hw/tls/tls_link.hpp"

#include <gnutls/gnutls.h>

#include <cerrno>
#include <cstring>

#include "hw/os/lazy_library.hpp"

namespace driftlock {
namespace {

constexpr const char* kGnuTlsSoname = "libgnutls.so.30";

struct GnuTls : LazyLibrary {
  GnuTls() : LazyLibrary(kGnuTlsSoname) {}
  DRIFTLOCK_LAZY_SYMBOL(gnutls_credentials_set);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_deinit);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_handshake);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_handshake_set_timeout);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_init);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_malloc);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_priority_set_direct);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_allocate_client_credentials);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_allocate_server_credentials);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_free_client_credentials);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_free_server_credentials);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_set_client_credentials);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_psk_set_server_credentials_function);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_record_get_direction);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_record_recv);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_record_send);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_session_get_ptr);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_session_set_ptr);
  DRIFTLOCK_LAZY_SYMBOL(gnutls_transport_set_int2);
};

const GnuTls& gnutls() {
  static const GnuTls library;
  return library;
}

constexpr const char* kPriorities = "NORMAL:-VERS-ALL:+VERS-TLS1.3:-KX-ALL:+ECDHE-PSK";

SecretKey shared_key_of(const SecretKey& key) {
  return derive_key(key, "driftlock v1 operator");
}

ssize_t as_system_call(ssize_t result) {
  if (result >= 0) return result;
  errno = result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED ? EAGAIN : EPROTO;
  return -1;
}

}  // namespace

struct TlsLink::State {
  gnutls_session_t session = nullptr;
  gnutls_psk_server_credentials_t of_node = nullptr;
  gnutls_psk_client_credentials_t of_client = nullptr;
  FindKey find_key;
  std::string identity;
  bool is_established = false;

  // A client may offer several identities. Only the first is tried, so `identity` is the proven
  // one.
  static int give_key(gnutls_session_t session, const char* identity, gnutls_datum_t* out) {
    State& state = *static_cast<State*>(gnutls().gnutls_session_get_ptr(session));
    if (state.identity.empty()) state.identity = identity;
    const std::optional<SecretKey> key =
        state.identity == identity ? state.find_key(state.identity) : std::nullopt;
    if (!key) return -1;
    const SecretKey shared = shared_key_of(*key);
    out->size = sizeof(shared.words);
    out->data = static_cast<unsigned char*>((*gnutls().gnutls_malloc)(out->size));
    if (out->data == nullptr) return -1;
    std::memcpy(out->data, shared.words.data(), out->size);
    return 0;
  }
};

std::string tls_identity(std::uint64_t client_id, const SecretKey& key) {
  return std::to_string(client_id) + ":" + std::to_string(fingerprint(shared_key_of(key)));
}

TlsLink::TlsLink() : state_(std::make_unique<State>()) {}

TlsLink::~TlsLink() {
  if (state_->session != nullptr) gnutls().gnutls_deinit(state_->session);
  if (state_->of_node != nullptr) gnutls().gnutls_psk_free_server_credentials(state_->of_node);
  if (state_->of_client != nullptr) gnutls().gnutls_psk_free_client_credentials(state_->of_client);
}

std::unique_ptr<TlsLink> TlsLink::as_node(int socket, FindKey find_key) {
  std::unique_ptr<TlsLink> link(new TlsLink());
  State& state = *link->state_;
  state.find_key = std::move(find_key);
  if (gnutls().gnutls_psk_allocate_server_credentials(&state.of_node) != 0) return nullptr;
  gnutls().gnutls_psk_set_server_credentials_function(state.of_node, State::give_key);
  if (!link->begin(socket, GNUTLS_SERVER, state.of_node)) return nullptr;
  return link;
}

std::unique_ptr<TlsLink> TlsLink::as_client(int socket, std::uint64_t client_id,
                                            const SecretKey& key) {
  if (!LazyLibrary(kGnuTlsSoname).is_loaded()) return nullptr;
  std::unique_ptr<TlsLink> link(new TlsLink());
  State& state = *link->state_;
  SecretKey shared = shared_key_of(key);
  const gnutls_datum_t bytes{reinterpret_cast<unsigned char*>(shared.words.data()),
                             sizeof(shared.words)};
  if (gnutls().gnutls_psk_allocate_client_credentials(&state.of_client) != 0 ||
      gnutls().gnutls_psk_set_client_credentials(
          state.of_client, tls_identity(client_id, key).c_str(), &bytes, GNUTLS_PSK_KEY_RAW) != 0 ||
      !link->begin(socket, GNUTLS_CLIENT, state.of_client))
    return nullptr;
  return link;
}

// Without tickets and early data, nothing of one connection is valid in another.
bool TlsLink::begin(int socket, unsigned role, void* credentials) {
  gnutls_session_t& session = state_->session;
  if (gnutls().gnutls_init(&session, role | GNUTLS_NO_TICKETS | GNUTLS_NO_SIGNAL) != 0)
    return false;
  gnutls().gnutls_session_set_ptr(session, state_.get());
  gnutls().gnutls_transport_set_int2(session, socket, socket);
  gnutls().gnutls_handshake_set_timeout(session, 0);  // the caller limits the time
  return gnutls().gnutls_priority_set_direct(session, kPriorities, nullptr) == 0 &&
         gnutls().gnutls_credentials_set(session, GNUTLS_CRD_PSK, credentials) == 0;
}

bool TlsLink::shake_hands() {
  if (state_->is_established) return true;
  const int result = gnutls().gnutls_handshake(state_->session);
  state_->is_established = as_system_call(result) == 0;
  return state_->is_established;
}

ssize_t TlsLink::receive(std::span<char> buffer) {
  if (!shake_hands()) return -1;
  return as_system_call(gnutls().gnutls_record_recv(state_->session, buffer.data(), buffer.size()));
}

ssize_t TlsLink::send(std::span<const char> bytes) {
  if (!shake_hands()) return -1;
  return as_system_call(gnutls().gnutls_record_send(state_->session, bytes.data(), bytes.size()));
}

bool TlsLink::is_established() const {
  return state_->is_established;
}

bool TlsLink::waits_to_write() const {
  return !state_->is_established && gnutls().gnutls_record_get_direction(state_->session) == 1;
}

const std::string& TlsLink::identity() const {
  return state_->identity;
}

}  // namespace driftlock
