// A client as its environment says: DRIFTLOCK_SERVER (127.0.0.1:4780), DRIFTLOCK_KEY_FILE
// (/etc/driftlock/client.key), DRIFTLOCK_CLIENT_ID if that file has several keys, and
// DRIFTLOCK_NAMESPACE (0), as the `driftlock` command has them.
#pragma once

#include <memory>

#include "src/client/blocking/client.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

struct ClientEnvironment {
  std::string server = "127.0.0.1:4780";
  std::string key_file = "/etc/driftlock/client.key";
  std::uint64_t client_id = 0;  // 0: the only one of the file
  std::uint16_t namespace_id = 0;
};
[[nodiscard]] Result<ClientEnvironment> client_environment();

// All that a key file says of a client. The file is read again before each new session.
void use_key(const ClientKey& key, const std::string& key_file, client::SessionOptions& session);

[[nodiscard]] Result<std::unique_ptr<Client>> connect();

}  // namespace driftlock
