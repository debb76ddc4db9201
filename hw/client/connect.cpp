#include "hw/client/connect.hpp"

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string_view>

#include "hw/client/key_file.hpp"
#include "hw/client/settings_file.hpp"
#include "hw/client/udp_transport.hpp"

namespace driftlock {
namespace {

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// An empty variable counts as unset.
template <typename T>
Status read_number(const char* name, T& number) {
  constexpr std::string_view kBlanks = " \t\r\n";
  std::string_view text = variable(name);
  if (text.empty()) return done();
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  text = text.substr(0, text.find_last_not_of(kBlanks) + 1);
  const auto read = std::from_chars(text.begin(), text.end(), number);
  if (read.ec == std::errc() && read.ptr == text.end()) return done();
  return Error{std::string(name) + ": \"" + std::string(text) +
               "\" is not a whole number in range"};
}

}  // namespace

Result<ClientEnvironment> client_environment(const char* key_file, std::uint16_t namespace_id) {
  const SettingsPath path = settings_path();
  const Result<SettingsFile> file = read_settings_file(path);
  const bool has_key = key_file != nullptr || !variable("DRIFTLOCK_KEY_FILE").empty();
  const bool needs_file = path.is_named || !has_key || variable("DRIFTLOCK_SERVER").empty();
  if (!file.ok() && needs_file) return file.error();
  ClientEnvironment found;
  if (!file.ok()) {
    found.warning = file.error().message + "; the file is ignored";
    return client_variables(found);
  }
  if (!file->server.empty()) found.server = file->server;
  found.telling = {.what = file->tell, .usual_text = file->description};
  if (!has_key) {
    if (!file->key_file.empty()) found.key_file = file->key_file;
    found.client_id = file->client_id;
  }
  if (path.is_named) {
    found.namespace_id = file->namespace_id;
  } else if (file->namespace_id != 0 && namespace_id == 0 &&
             variable("DRIFTLOCK_NAMESPACE").empty()) {
    found.warning = path.path + " sets namespace " + std::to_string(file->namespace_id) +
                    ", but this program locks in namespace 0. To follow the file, set "
                    "DRIFTLOCK_CONFIG=" +
                    path.path + "; to stay, set DRIFTLOCK_NAMESPACE=0";
  }
  return client_variables(found);
}

Result<ClientEnvironment> client_variables(ClientEnvironment defaults) {
  ClientEnvironment found = std::move(defaults);
  if (const auto server = variable("DRIFTLOCK_SERVER"); !server.empty()) found.server = server;
  if (const auto file = variable("DRIFTLOCK_KEY_FILE"); !file.empty()) found.key_file = file;
  for (const Status& status : {read_number("DRIFTLOCK_CLIENT_ID", found.client_id),
                               read_number("DRIFTLOCK_NAMESPACE", found.namespace_id)}) {
    if (!status.ok()) return status.error();
  }
  return found;
}

std::string ignored_namespace_warning(std::uint16_t namespace_id) {
  const std::string named(variable("DRIFTLOCK_NAMESPACE"));
  if (namespace_id != 0 || named.find_first_not_of('0') == std::string::npos) return "";
  return "DRIFTLOCK_NAMESPACE=" + named +
         " is ignored, because this program names its server or its namespace: it locks in "
         "namespace 0";
}

void use_key(const ClientKey& key, const std::string& key_file, client::SessionOptions& session) {
  session.client_id = key.id;
  session.client_key = key.key;
  session.encrypt = key.encrypt;
  std::error_code ignored;
  session.refresh_key =
      [path = std::filesystem::absolute(key_file, ignored)](client::SessionOptions& options) {
        std::error_code unreadable;
        if (!std::filesystem::is_regular_file(path, unreadable)) return;  // a pipe would block
        const Result<ClientKey> now = load_client_key(path, options.client_id);
        if (!now.ok()) return;
        options.client_key = now->key;
        options.encrypt = options.encrypt || now->encrypt;
      };
}

Result<std::unique_ptr<Client>> connect() {
  const Result<ClientEnvironment> told = client_environment();
  if (!told.ok()) return told.error();
  std::optional<std::uint64_t> id;
  if (told->client_id != 0) id = told->client_id;
  const Result<ClientKey> key = load_client_key(told->key_file, id);
  if (!key.ok()) return key.error();
  ClientOptions options;
  use_key(key.value(), told->key_file, options.session);
  options.namespace_id = told->namespace_id;
  options.session.description = describe_process(told->telling).lines();
  options.is_described = true;
  return connect_udp(told->server, std::move(options));
}

}  // namespace driftlock
