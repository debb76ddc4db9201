#include "hw/client/key_file.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "hw/client/toml_file.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

bool read_namespace(std::string_view digits, std::uint16_t& id) {
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), id);
  return error == std::errc{} && end == digits.data() + digits.size();
}

// "7", "100-199" or "*".
bool read_range(std::string_view text, AccessRules::Range& range) {
  const auto dash = text.find('-');
  if (text == "*") {
    range.last = 0xFFFF;
    return true;
  }
  if (dash == std::string_view::npos) {
    return read_namespace(text, range.first) && read_namespace(text, range.last);
  }
  return read_namespace(text.substr(0, dash), range.first) &&
         read_namespace(text.substr(dash + 1), range.last) && range.first <= range.last;
}

constexpr const char* kNoRanges = " is no list of namespaces such as \"7, 100-199\" or \"*\"";
constexpr std::array<std::pair<const char*, Access>, 3> kAccessNames{
    {{"watch", Access::kWatch}, {"read", Access::kRead}, {"write", Access::kWrite}}};
constexpr std::array<std::string_view, 3> kOperatorRights{"none", "look", "act"};

Status set_ranges(const std::string& text, Access access, AccessRules& rules) {
  std::vector<AccessRules::Range> ranges = rules.ranges();
  std::erase_if(ranges, [access](const auto& range) { return range.access == access; });
  std::string_view rest = text;
  while (!rest.empty()) {
    const auto end = std::min(rest.find(','), rest.size());
    std::string_view part = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    while (!part.empty() && part.front() == ' ') part.remove_prefix(1);
    while (!part.empty() && part.back() == ' ') part.remove_suffix(1);
    AccessRules::Range range{.access = access};
    if (!read_range(part, range)) return Error{"\"" + text + "\"" + kNoRanges};
    if (ranges.size() == AccessRules::kRangesMax) {
      return Error{"more than " + std::to_string(AccessRules::kRangesMax) + " ranges"};
    }
    ranges.push_back(range);
  }
  rules = AccessRules(std::move(ranges));
  return done();
}

std::string ranges_text(const AccessRules& rules, Access access) {
  std::string text;
  for (const AccessRules::Range& range : rules.ranges()) {
    if (range.access != access) continue;
    if (range.first == 0 && range.last == 0xFFFF) return "*";
    text.append(text.empty() ? "" : ",").append(std::to_string(range.first));
    if (range.last != range.first) text.append("-").append(std::to_string(range.last));
  }
  return text;
}

// Where `name` is none of the quotas: null.
std::uint32_t* quota_of(ClientQuotas& quotas, std::string_view name) {
  if (name == "sessions_max") return &quotas.sessions_max;
  if (name == "locks_max") return &quotas.locks_max;
  return name == "acquires_per_second_max" ? &quotas.acquires_per_second_max : nullptr;
}

Status set_quota(std::string_view digits, std::uint32_t& quota) {
  constexpr std::uint32_t kMost = 1'000'000'000;
  std::uint32_t value = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (error != std::errc{} || end != digits.data() + digits.size() || value > kMost)
    return Error{"not a whole number from 0 (no limit) to " + std::to_string(kMost)};
  quota = value;
  return done();
}

Status set_rank_right(RankRights& ranks, const std::string& name, const std::string& value) {
  if (name == "ask_to_yield") {
    if (value != "true" && value != "false") return Error{"not true or false"};
    ranks.may_ask_to_yield = value == "true";
    return done();
  }
  std::uint32_t priority = 0;
  if (!set_quota(value, priority).ok() || priority > wire::kPriorityMax)
    return Error{"not a whole number from 0 to " + std::to_string(wire::kPriorityMax)};
  ranks.priority_max = static_cast<std::uint8_t>(priority);
  return done();
}

Status set_named_right(ClientKey& client, const std::string& name, const std::string& value) {
  if (name == "priority_max" || name == "ask_to_yield")
    return set_rank_right(client.ranks, name, value);
  if (std::uint32_t* const quota = quota_of(client.quotas, name)) return set_quota(value, *quota);
  for (const auto& [word, access] : kAccessNames) {
    if (name == word) return set_ranges(value, access, client.access);
  }
  if (name != "operate") return Error{"no such setting"};
  const auto* const right = std::ranges::find(kOperatorRights, value);
  if (right == kOperatorRights.end()) return Error{R"(not one of "none", "look" and "act")"};
  client.operate = static_cast<OperatorRight>(right - kOperatorRights.begin());
  return done();
}

// Rights and quotas. A name that is misspelt would leave open what was to be closed.
Status read_limits(const toml::table& entry, ClientKey& client) {
  constexpr std::array<std::string_view, 6> kOfTheKey{"id",         "name",    "key",
                                                      "former_key", "service", "encrypt"};
  for (const auto& [key, value] : entry) {
    const std::string name(key.str());
    if (std::ranges::count(kOfTheKey, name) != 0) continue;
    const bool is_number = quota_of(client.quotas, name) != nullptr || name == "priority_max";
    const bool is_list = name == "watch" || name == "read" || name == "write";
    if (is_list && !value.is_string()) return Error{name + ": what it says" + kNoRanges};
    std::string text = value.value_or("");
    if (is_number) text = std::to_string(value.value_exact<std::int64_t>().value_or(-1));
    if (!is_number && value.is_boolean()) text = value.value_or(false) ? "true" : "false";
    if (const Status set = set_right(client, name, text); !set.ok()) return set.error();
  }
  return done();
}

Status read_key_use(const toml::table& entry, ClientKey& client) {
  if (entry.contains("encrypt") && !entry["encrypt"].is_boolean())
    return Error{"encrypt is true or false, without quotes"};
  if (entry.contains("service") && !entry["service"].is_string())
    return Error{"service is a name in quotes"};
  client.encrypt = entry["encrypt"].value_or(false);
  client.service = entry["service"].value_or("");
  client.key = bind_key(client.key, client.service);
  if (!entry.contains("former_key")) return done();
  const Result<SecretKey> former = parse_key(entry["former_key"].value_or(""));
  if (!former.ok()) return Error{"former_key: " + former.error().message};
  client.former_keys = {bind_key(former.value(), client.service)};
  return done();
}

// Scripts append `encrypt = true` to the output of `keygen`, which has that line already. TOML
// forbids the repetition, so it becomes a comment. A file with multi-line strings is left alone.
void drop_repeated_encrypt(std::string& text) {
  if (text.find(R"(""")") != std::string::npos || text.find("'''") != std::string::npos) return;
  bool seen = false;
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    std::string line = text.substr(at, end - at);
    std::erase_if(line, [](char each) { return each == ' ' || each == '\t' || each == '\r'; });
    if (line.starts_with('[') || line.find('{') != std::string::npos) seen = false;  // a new table
    if (line.substr(0, line.find('#')) == "encrypt=true" && std::exchange(seen, true))
      text[at] = '#';
  }
}

// Above the first [[client]], these settings would seem to restrict all clients and restrict none.
Status check_top_level(const std::string& path, const toml::table& file) {
  for (const char* name : {"encrypt", "read", "write", "watch", "sessions_max", "locks_max",
                           "acquires_per_second_max", "operate", "priority_max", "ask_to_yield"}) {
    if (file[name].is_value()) return Error{path + ": " + name + " belongs below a [[client]]"};
  }
  return done();
}

Result<ClientKey> read_client(const std::string& path, const toml::node& node) {
  const toml::table* entry = node.as_table();
  if (entry == nullptr) return Error{path + ": each [[client]] must be a table"};
  const std::optional<std::int64_t> id = (*entry)["id"].value_exact<std::int64_t>();
  if (!id || *id <= 0) return Error{path + ": a [[client]] needs id, a whole number above 0"};
  const std::optional<std::string> digits = (*entry)["key"].value<std::string>();
  const std::string who = path + ": client " + std::to_string(*id);
  if (!digits) return Error{who + " needs key, 64 hexadecimal digits"};
  Result<SecretKey> key = parse_key(*digits);
  if (!key.ok()) return Error{who + ": " + key.error().message};
  ClientKey client{static_cast<std::uint64_t>(*id), (*entry)["name"].value_or(std::to_string(*id)),
                   *key};
  for (const Status& read : {read_key_use(*entry, client), read_limits(*entry, client)}) {
    if (!read.ok()) return Error{who + ": " + read.error().message};
  }
  return client;
}

}  // namespace

KeyRights rights_of(const ClientKey& client) {
  KeyRights rights;
  for (const auto& [name, access] : kAccessNames) {
    if (std::string text = ranges_text(client.access, access); !text.empty())
      rights[name] = std::move(text);
  }
  if (!client.access.restricted()) rights["write"] = "*";
  if (client.operate != OperatorRight::kNone)
    rights["operate"] = kOperatorRights.at(static_cast<std::size_t>(client.operate));
  if (client.ranks.priority_max != wire::kPriorityMax)
    rights["priority_max"] = std::to_string(client.ranks.priority_max);
  if (!client.ranks.may_ask_to_yield) rights["ask_to_yield"] = "false";
  ClientQuotas quotas = client.quotas;
  for (const char* name : {"locks_max", "sessions_max", "acquires_per_second_max"}) {
    if (const std::uint32_t quota = *quota_of(quotas, name)) rights[name] = std::to_string(quota);
  }
  return rights;
}

Status set_right(ClientKey& client, const std::string& name, const std::string& value) {
  const Status set = set_named_right(client, name, value);
  return set.ok() ? done() : Error{name + ": " + set.error().message};
}

SecretKey bind_key(const SecretKey& key, const std::string& service) {
  return service.empty() ? key : derive_key(key, "driftlock v1 service " + service);
}

Result<SecretKey> parse_key(const std::string& digits) {
  if (digits.size() != 2 * sizeof(SecretKey::words)) {
    return Error{"a key has 64 hexadecimal digits, this one " + std::to_string(digits.size())};
  }
  const std::optional<std::string> bytes = from_hex(digits);
  if (!bytes) return Error{"a key has hexadecimal digits only"};
  SecretKey key;
  std::memcpy(key.words.data(), bytes->data(), bytes->size());
  return key;
}

std::string format_key(const SecretKey& key) {
  return to_hex(std::bit_cast<std::array<std::uint8_t, sizeof(key.words)>>(key.words));
}

namespace {

// Platforms mount secrets into containers with modes of their own, which who reads them cannot
// change: root's, or of a user that the container does not know.
bool is_given(const std::string& path, const struct stat& status) {
  constexpr uid_t kUnknownUser = 65534;
  if (status.st_uid != 0 && status.st_uid != kUnknownUser) return false;
  struct statvfs disk {};
  const bool read_only = statvfs(path.c_str(), &disk) == 0 && (disk.f_flag & ST_RDONLY) != 0;
  return geteuid() != 0 || read_only;
}

std::string remedy_for_key_file(const std::string& path) {
  if (access(path.c_str(), R_OK) == 0)
    return check_secret_file(path).ok()
               ? ". A key file has the text that `driftlock key add` or `driftlock keygen` prints"
               : "";
  if (errno == EACCES) return ". Name a key file that this user may read in DRIFTLOCK_KEY_FILE";
  return ". A client needs a key: name its file in DRIFTLOCK_KEY_FILE. The operator makes one with "
         "`driftlock key add`. To try driftlock without a service, run `driftlock dev`";
}

}  // namespace

bool shares_group(const std::string& key_file, const std::string& socket) {
  struct stat key {};
  struct stat door {};
  return stat(key_file.c_str(), &key) == 0 && stat(socket.c_str(), &door) == 0 &&
         (key.st_mode & S_IRGRP) != 0 && key.st_gid == door.st_gid && key.st_gid != 0;
}

Status check_secret_file(const std::string& path) {
  struct stat status {};
  if (stat(path.c_str(), &status) != 0) return Error{path + ": " + std::strerror(errno)};
  if (S_ISDIR(status.st_mode)) return Error{path + " is a directory, not a file of keys"};
  // Root may let a group read: that is how several people of one machine have one client's key.
  mode_t allowed = status.st_uid == 0 ? S_IRGRP : 0;
  if (is_given(path, status)) allowed = S_IRGRP | S_IROTH;
  if ((status.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0) {
    return Error{path + " holds secret keys and others than its owner may use it: chmod 600 " +
                 path};
  }
  if (access(path.c_str(), R_OK) != 0) return Error{path + ": " + std::strerror(errno)};
  return done();
}

Result<std::vector<ClientKey>> load_key_file(const std::string& path) {
  const Status secret = check_secret_file(path);
  if (!secret.ok()) return secret.error();
  std::vector<ClientKey> keys;
  const Result<toml::table> file = read_toml_file(path, drop_repeated_encrypt);
  if (!file.ok()) return file.error();
  const toml::array* clients = file.value()["client"].as_array();
  if (clients == nullptr) return Error{path + ": no [[client]] in it"};
  if (const Status top = check_top_level(path, file.value()); !top.ok()) return top.error();
  std::unordered_set<std::uint64_t> ids;
  for (const toml::node& node : *clients) {
    Result<ClientKey> client = read_client(path, node);
    if (!client.ok()) return client.error();
    if (!ids.insert(client->id).second)
      return Error{path + ": two clients have the id " + std::to_string(client->id)};
    keys.push_back(std::move(client).value());
  }
  return keys;
}

Result<ClientKey> load_client_key(const std::string& path, std::optional<std::uint64_t> client_id) {
  Result<std::vector<ClientKey>> keys = load_key_file(path);
  if (!keys.ok()) return Error{keys.error().message + remedy_for_key_file(path)};
  if (!client_id) {
    if (keys->size() == 1) return keys->front();
    return Error{path + " has the keys of " + std::to_string(keys->size()) +
                 " clients: say which with --client-id"};
  }
  for (const ClientKey& each : *keys) {
    if (each.id == *client_id) return each;
  }
  return Error{path + ": no key of client " + std::to_string(*client_id)};
}

Result<std::vector<SecretKey>> load_shared_keys(const std::string& path) {
  const Status secret = check_secret_file(path);
  if (!secret.ok()) return secret.error();
  std::vector<SecretKey> keys;
  bool digits = true;
  const Result<std::string> text = read_small_file(path, 1);
  if (!text.ok()) return text.error();
  std::istringstream file(text.value());
  for (std::string line; digits && std::getline(file, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    Result<SecretKey> key = parse_key(line);
    digits = key.ok();
    if (digits) keys.push_back(*key);
  }
  if (!digits) {
    keys.clear();
    Result<std::vector<ClientKey>> clients = load_key_file(path);
    if (clients.ok()) {
      for (const ClientKey& each : *clients) keys.push_back(each.key);
    }
  }
  if (!keys.empty() && keys.size() <= kSharedKeysMax) return keys;
  return Error{path +
               " must have one key, or three at most while it is changed: lines of 64 "
               "hexadecimal digits, or what `driftlock keygen` writes"};
}

}  // namespace driftlock
