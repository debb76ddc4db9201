// The host's settings for clients, which the `driftlock` command and the libraries share.
#pragma once

#include <cstdint>
#include <string>

#include "src/base/result.hpp"

namespace driftlock {

inline constexpr const char* kUsualServer = "127.0.0.1:4780";

struct SettingsPath {
  std::string path;
  bool is_named = false;  // by the user; then the file must exist
};
// DRIFTLOCK_CONFIG, else /etc/driftlock/client.toml.
[[nodiscard]] SettingsPath settings_path();

// A setting that the file does not state is empty, or 0.
struct SettingsFile {
  std::string server;
  std::string key_file;
  std::string admin;
  std::string tell;
  std::string description;
  std::uint64_t client_id = 0;
  std::uint16_t namespace_id = 0;
};
[[nodiscard]] Result<SettingsFile> read_settings_file(const SettingsPath& file);

// For a program that names its own server, and no namespace: it locks in namespace 0. An Error if
// the file at `path` puts other programs of that server into another namespace.
[[nodiscard]] Status check_own_server(const std::string& server, const SettingsFile& file,
                                      const std::string& path);

}  // namespace driftlock
