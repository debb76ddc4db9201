#include "hw/client/settings_file.hpp"

#include <cstdlib>
#include <filesystem>
#include <limits>

#include "hw/client/process_description.hpp"
#include "hw/client/toml_file.hpp"

namespace driftlock {
namespace {

template <typename T>
Status take_number(const toml::table& file, const char* name, T& value) {
  const auto node = file[name];
  if (!node) return done();
  const std::optional<std::int64_t> number = node.value_exact<std::int64_t>();
  if (!number || *number < 0 ||
      static_cast<std::uint64_t>(*number) > std::numeric_limits<T>::max()) {
    return Error{std::string(name) + " must be a whole number in range"};
  }
  value = static_cast<T>(*number);
  return done();
}

Status take_string(const toml::table& file, const char* name, std::string& value) {
  const auto node = file[name];
  if (!node) return done();
  const std::optional<std::string> text = node.value<std::string>();
  if (!text) return Error{std::string(name) + " must be a string"};
  value = *text;
  return done();
}

Status read_table(const toml::table& file, SettingsFile& settings) {
  for (const auto& [name, value] : file) {
    constexpr std::array<std::string_view, 7> kKnown{
        "server", "key_file", "client_id", "namespace", "admin", "tell", "description"};
    if (std::ranges::count(kKnown, name.str()) == 0) {
      return Error{"unknown setting " + std::string(name.str())};
    }
  }
  for (const Status& status :
       {take_string(file, "server", settings.server), take_string(file, "admin", settings.admin),
        take_string(file, "key_file", settings.key_file), take_string(file, "tell", settings.tell),
        take_string(file, "description", settings.description),
        take_number(file, "namespace", settings.namespace_id),
        take_number(file, "client_id", settings.client_id)}) {
    if (!status.ok()) return status;
  }
  if (const Status tell = check_telling(settings.tell); !tell.ok()) {
    return Error{"tell: " + tell.error().message};
  }
  return done();
}

}  // namespace

SettingsPath settings_path() {
  const char* named = std::getenv("DRIFTLOCK_CONFIG");
  if (named != nullptr && *named != 0) return {named, true};
  return {"/etc/driftlock/client.toml", false};
}

Result<SettingsFile> read_settings_file(const SettingsPath& file) {
  SettingsFile settings;
  std::error_code ignored;
  if (!file.is_named && !std::filesystem::exists(file.path, ignored)) return settings;
  const Result<toml::table> table = read_toml_file(file.path);
  if (!table.ok()) return table.error();
  const Status read = read_table(table.value(), settings);
  if (!read.ok()) return Error{file.path + ": " + read.error().message};
  if (!settings.key_file.empty() && !std::filesystem::exists(settings.key_file, ignored)) {
    const auto beside = std::filesystem::path(file.path).parent_path() / settings.key_file;
    if (std::filesystem::exists(beside, ignored)) settings.key_file = beside;
  }
  return settings;
}

}  // namespace driftlock
