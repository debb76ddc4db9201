// Where a client connects: as its code says, else its environment (DRIFTLOCK_SERVER,
// DRIFTLOCK_KEY_FILE, DRIFTLOCK_CLIENT_ID and DRIFTLOCK_NAMESPACE), else the host's settings file,
// else the defaults. docs/clients.md, "Settings".
#pragma once

#include <memory>
#include <optional>

#include "hw/client/process_description.hpp"
#include "hw/client/settings_file.hpp"
#include "src/client/blocking/client.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

struct ClientEnvironment {
  std::string server = kUsualServer;
  std::string key_file = "/etc/driftlock/client.key";
  std::uint64_t client_id = 0;  // 0: the only one of the file
  std::uint16_t namespace_id = 0;
  Telling telling;
  std::string warning;  // why the settings file is ignored
};
// The settings that the program passes in its code.
struct ChosenSettings {
  std::string server{};
  std::string key_file{};
  std::uint64_t client_id = 0;
  std::optional<std::uint16_t> namespace_id{};
};
// A settings file that cannot be understood is an Error, unless it could not decide where the
// program locks, or with which key.
[[nodiscard]] Result<ClientEnvironment> client_environment(ChosenSettings chosen = {});

// All that a key file says of a client. The file is read again before each new session.
void use_key(const ClientKey& key, const std::string& key_file, client::SessionOptions& session);

[[nodiscard]] Result<std::unique_ptr<Client>> connect();

}  // namespace driftlock
