#include "hw/client/connect.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string_view>

#include "hw/client/key_file.hpp"
#include "hw/client/udp_transport.hpp"

namespace driftlock {
namespace {

std::string_view variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

// An empty variable counts as unset.
template <typename T>
Status read_number(const char* name, std::optional<T>& number) {
  constexpr std::string_view kBlanks = " \t\r\n";
  std::string_view text = variable(name);
  if (number || text.empty()) return done();
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  text = text.substr(0, text.find_last_not_of(kBlanks) + 1);
  const auto read = std::from_chars(text.begin(), text.end(), number.emplace());
  if (read.ec == std::errc() && read.ptr == text.end()) return done();
  return Error{std::string(name) + ": \"" + std::string(text) +
               "\" is not a whole number in range"};
}

std::string first_of(std::initializer_list<std::string_view> texts) {
  const auto* first = std::ranges::find(texts, false, &std::string_view::empty);
  return std::string(first != texts.end() ? *first : "");
}

}  // namespace

Result<ClientEnvironment> client_environment(ChosenSettings chosen) {
  std::optional<std::uint64_t> client_id;
  if (chosen.client_id != 0) client_id = chosen.client_id;
  for (const Status& status : {read_number("DRIFTLOCK_CLIENT_ID", client_id),
                               read_number("DRIFTLOCK_NAMESPACE", chosen.namespace_id)}) {
    if (!status.ok()) return status.error();
  }
  const std::string server = first_of({chosen.server, variable("DRIFTLOCK_SERVER")});
  const std::string key_file = first_of({chosen.key_file, variable("DRIFTLOCK_KEY_FILE")});
  const SettingsPath path = settings_path();
  const Result<SettingsFile> read = read_settings_file(path);
  const bool has_place = !chosen.server.empty() || (!server.empty() && chosen.namespace_id);
  if (!read.ok() && (path.is_named || !has_place || key_file.empty())) return read.error();
  const SettingsFile file = read.ok() ? read.value() : SettingsFile{};
  if (!chosen.namespace_id && !chosen.server.empty()) {
    const Status apart = check_own_server(chosen.server, file, path.path);
    if (!apart.ok()) return apart.error();
    chosen.namespace_id = 0;
  }
  ClientEnvironment found;
  found.server = first_of({server, file.server, found.server});
  found.key_file = first_of({key_file, file.key_file, found.key_file});
  found.client_id = client_id.value_or(key_file.empty() ? file.client_id : 0);
  found.namespace_id = chosen.namespace_id.value_or(file.namespace_id);
  found.telling = {.what = file.tell, .usual_text = file.description};
  if (!read.ok()) found.warning = read.error().message + "; the file is ignored";
  return found;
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
