#include "hw/client/settings_file.hpp"

#include <cstdlib>
#include <filesystem>
#include <limits>

#include "hw/client/process_description.hpp"
#include "hw/client/server_names.hpp"
#include "hw/client/toml_file.hpp"

namespace driftlock {
namespace {

constexpr const char* kSettingsText =
    "; the settings are server, key_file, client_id, namespace, description, tell, admin";

template <typename T>
Status take_number(const toml::node& node, T& value) {
  const std::optional<std::int64_t> number = node.value_exact<std::int64_t>();
  if (!number || *number < 0 ||
      static_cast<std::uint64_t>(*number) > std::numeric_limits<T>::max()) {
    return Error{"must be a whole number in range"};
  }
  value = static_cast<T>(*number);
  return done();
}

Status take_string(const toml::node& node, std::string& value) {
  const std::optional<std::string> text = node.value<std::string>();
  if (!text) return Error{"must be a string"};
  value = *text;
  return done();
}

// Nothing if there is no such setting.
std::optional<Status> take_setting(std::string_view name, const toml::node& node,
                                   SettingsFile& settings) {
  if (name == "namespace") return take_number(node, settings.namespace_id);
  if (name == "client_id") return take_number(node, settings.client_id);
  if (name == "admin") return take_string(node, settings.admin);
  if (name == "key_file") return take_string(node, settings.key_file);
  if (name == "description") {
    if (Status taken = take_string(node, settings.description); !taken.ok()) return taken;
    if (settings.description.size() <= ClientDescription::kTextBytesMax) return done();
    return Error{"has more than " + std::to_string(ClientDescription::kTextBytesMax) + " bytes"};
  }
  if (name == "tell") {
    if (Status taken = take_string(node, settings.tell); !taken.ok()) return taken;
    if (check_telling(settings.tell).ok()) return done();
    return Error{"may list only host, process, program, text, none"};
  }
  if (name != "server") return std::nullopt;
  if (Status taken = take_string(node, settings.server); !taken.ok()) return taken;
  if (settings.server.empty()) return Error{"is empty"};  // the default may be another service
  return done();
}

// An Error begins with the line.
Status read_table(const toml::table& file, SettingsFile& settings) {
  for (const auto& [key, node] : file) {
    const std::string name(key.str());
    const std::optional<Status> taken = take_setting(name, node, settings);
    if (taken && taken->ok()) continue;
    return Error{
        std::to_string(key.source().begin.line) + ": " +
        (taken ? name + " " + taken->error().message : "unknown setting " + name + kSettingsText)};
  }
  return done();
}

// A link to nowhere is not absent, and neither is a file in a folder that may not be searched.
bool is_absent(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::symlink_status(path, ignored).type() ==
         std::filesystem::file_type::not_found;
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
  if (!file.is_named && is_absent(file.path)) return settings;
  const Result<toml::table> table = read_toml_file(file.path, nullptr, 1);
  if (!table.ok() && is_absent(file.path))
    return Error{table.error().message + ". Create the file, or correct DRIFTLOCK_CONFIG"};
  if (!table.ok()) return table.error();
  const Status read = read_table(table.value(), settings);
  if (!read.ok()) return Error{file.path + ":" + read.error().message};
  if (!settings.key_file.empty() && !std::filesystem::exists(settings.key_file, ignored)) {
    const auto beside = std::filesystem::path(file.path).parent_path() / settings.key_file;
    if (std::filesystem::exists(beside, ignored)) settings.key_file = beside;
  }
  return settings;
}

Status check_own_server(const std::string& server, const SettingsFile& file,
                        const std::string& path) {
  if (file.namespace_id == 0 ||
      !share_a_server(server, file.server.empty() ? kUsualServer : file.server))
    return done();
  const std::string number = std::to_string(file.namespace_id);
  return Error{path + " sets namespace " + number + " for " + server +
               ", but this program names that server and no namespace. Name the namespace too, or "
               "set DRIFTLOCK_NAMESPACE to " +
               number + " or 0"};
}

}  // namespace driftlock
