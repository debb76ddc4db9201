// The host's settings for clients, which the `driftlock` command and the libraries share.
#pragma once

#include <cstdint>
#include <string>

#include "src/base/result.hpp"

namespace driftlock {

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

}  // namespace driftlock
