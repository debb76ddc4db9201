// A client as its environment says: DRIFTLOCK_SERVER, DRIFTLOCK_KEY_FILE, DRIFTLOCK_CLIENT_ID and
// DRIFTLOCK_NAMESPACE, else the host's settings file, else the defaults.
//
// The file's namespace applies only if DRIFTLOCK_CONFIG names the file. Otherwise a program would
// change its namespace when its library is upgraded, and old and new processes would share no lock.
#pragma once

#include <memory>

#include "hw/client/process_description.hpp"
#include "src/client/blocking/client.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

struct ClientEnvironment {
  std::string server = "127.0.0.1:4780";
  std::string key_file = "/etc/driftlock/client.key";
  std::uint64_t client_id = 0;  // 0: the only one of the file
  std::uint16_t namespace_id = 0;
  Telling telling;
  std::string warning;  // why the settings file is not followed, in whole or in part
};
// A key file or a namespace that the program has chosen replaces those of the environment. A
// settings file that cannot be understood is an Error, unless nothing would be taken from it that
// decides where the program locks.
[[nodiscard]] Result<ClientEnvironment> client_environment(const char* key_file = nullptr,
                                                           std::uint16_t namespace_id = 0);
// The same without the settings file, for a program that has chosen its server.
[[nodiscard]] Result<ClientEnvironment> client_variables(ClientEnvironment defaults = {});

// A warning if DRIFTLOCK_NAMESPACE names a namespace, but the program locks in 0; else empty.
[[nodiscard]] std::string ignored_namespace_warning(std::uint16_t namespace_id);

// All that a key file says of a client. The file is read again before each new session.
void use_key(const ClientKey& key, const std::string& key_file, client::SessionOptions& session);

[[nodiscard]] Result<std::unique_ptr<Client>> connect();

}  // namespace driftlock
