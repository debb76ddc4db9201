// TlsLink: an operator's connection to a node. It is TLS 1.3 by GnuTLS, with a pre-shared key that
// is derived from a client's key, and an ephemeral key exchange. So both ends prove that they have
// the key, and a recorded connection can be neither read nor replayed. One thread at a time.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "src/wire/mac.hpp"

namespace driftlock {

// How a client names its key in the handshake: "ID:FINGERPRINT". It is not secret.
[[nodiscard]] std::string tls_identity(std::uint64_t client_id, const SecretKey& key);

class TlsLink {
 public:
  using FindKey = std::function<std::optional<SecretKey>(const std::string& identity)>;

  // The caller keeps the socket, which may block or not. Null if GnuTLS is missing, or refuses the
  // settings.
  [[nodiscard]] static std::unique_ptr<TlsLink> as_node(int socket, FindKey find_key);
  [[nodiscard]] static std::unique_ptr<TlsLink> as_client(int socket, std::uint64_t client_id,
                                                          const SecretKey& key);
  ~TlsLink();
  TlsLink(const TlsLink&) = delete;
  TlsLink& operator=(const TlsLink&) = delete;

  // False with errno EAGAIN: the handshake has not ended yet. With EPROTO: it has failed.
  [[nodiscard]] bool shake_hands();
  // Like recv() and send(), after shake_hands(). After EAGAIN, send the same bytes again. A buffer
  // of kRecordBytesMax leaves nothing behind that poll() would miss.
  static constexpr std::size_t kRecordBytesMax = 16'384;
  [[nodiscard]] ssize_t receive(std::span<char> buffer);
  [[nodiscard]] ssize_t send(std::span<const char> bytes);

  [[nodiscard]] bool is_established() const;
  // Whether the handshake waits until the socket takes more bytes.
  [[nodiscard]] bool waits_to_write() const;
  // At a node: what the client has claimed. It is proven once the link is established.
  [[nodiscard]] const std::string& identity() const;

 private:
  struct State;
  TlsLink();
  [[nodiscard]] bool begin(int socket, unsigned role, void* credentials);

  const std::unique_ptr<State> state_;
};

}  // namespace driftlock
