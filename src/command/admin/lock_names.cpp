#include "src/command/admin/lock_names.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

#include "src/answers/tenants.hpp"
#include "src/base/printable.hpp"

namespace driftlock::cli {
namespace {

// The reverse of printable().
std::string unescaped(const std::string& text) {
  std::string name;
  for (std::size_t at = 0; at < text.size();) {
    const std::string_view rest = std::string_view(text).substr(at);
    const std::size_t length = rest.starts_with("\\n") ? 2 : rest.starts_with("\\x") ? 4 : 6;
    std::string escape(rest.substr(0, length));
    if (std::uint8_t byte = 0;
        length == 4 && escape.size() == 4 &&
        std::from_chars(&escape[2], &escape[4], byte, 16).ptr == &escape[4] && byte >= 0x80) {
      name += static_cast<char>(byte);
      at += length;
      continue;
    }
    if (length == 4) escape.replace(0, 2, "\\u00");
    const nlohmann::json read = rest.front() == '\\'
                                    ? nlohmann::json::parse('"' + escape + '"', nullptr, false)
                                    : nlohmann::json();
    const bool is_escape = read.is_string() &&
                           printable(read.get<std::string>()) == rest.substr(0, length) &&
                           read.get<std::string>().size() < length;
    name += is_escape ? read.get<std::string>() : text.substr(at, 1);
    at += is_escape ? length : 1;
  }
  return name;
}

// If the user has named a namespace, the prefix must be that one.
std::optional<SearchSettings> read_as_printed(const SearchSettings& settings) {
  const std::string& key = settings.key;
  const std::size_t colon = key.find(':');
  if (colon == std::string::npos || colon + 1 == key.size()) return std::nullopt;
  SearchSettings read = settings;
  if (begins_with_letter(key)) {
    const Result<std::uint16_t> named = namespace_named(settings, key.substr(0, colon));
    if (!named.ok()) return std::nullopt;
    read.namespace_id = named.value();
  } else if (const auto [end, trouble] =
                 std::from_chars(key.data(), &key[colon], read.namespace_id);
             trouble != std::errc() || end != &key[colon]) {
    return std::nullopt;
  }
  if (settings.has_namespace && read.namespace_id != settings.namespace_id) return std::nullopt;
  read.has_namespace = true;
  read.key = key.substr(colon + 1);
  return read;
}

// Nobody can guess the suffix of an item's key.
std::optional<SearchSettings> read_as_item(SearchSettings settings) {
  const std::string name = settings.key;
  const std::size_t comma = name.rfind(',');
  if (comma == 0 || comma >= name.size() - 1 || name.size() > kItemNameBytesMax + 1 ||
      ItemKey::parse(name))
    return std::nullopt;
  const std::string_view pool = std::string_view(name).substr(0, comma);
  const std::string_view item = std::string_view(name).substr(comma + 1);
  const LockKey pool_key{settings.namespace_id,
                         {reinterpret_cast<const std::uint8_t*>(pool.data()), pool.size()}};
  settings.key = ItemKey{pool, item, suffix_of_item(pool_key, item)}.text().view();
  return settings;
}

void keep_limits(const admin::Listing& earlier, admin::Listing& later) {
  later.truncated = later.truncated || earlier.truncated;
  if (later.incomplete.empty()) later.incomplete = earlier.incomplete;
}

}  // namespace

Result<std::uint16_t> namespace_named(const Settings& settings, const std::string& name) {
  const auto answer = ask_admin(settings, admin::NamespacesQuestion());
  if (!answer.ok()) {
    return Error{"give the number of the namespace " + name +
                 ", since the nodes do not tell its name: " + answer.error().message};
  }
  std::vector<std::uint16_t> found;
  for (const admin::Namespace& each : answer->namespaces) {
    if (each.namespace_name == name) found.push_back(each.namespace_id);
  }
  if (found.size() == 1) return found.front();
  return Error{(found.empty() ? "no namespace is named " : "several namespaces are named ") + name +
               ": see `driftlock namespace list`"};
}

bool begins_with_letter(const std::string& word) {
  return !word.empty() && std::isalpha(static_cast<unsigned char>(word.front())) != 0;
}

std::vector<SearchSettings> readings_of(const SearchSettings& settings) {
  std::vector<SearchSettings> readings{settings};
  if (const std::optional<SearchSettings> printed = read_as_printed(settings))
    readings.push_back(*printed);
  for (SearchSettings reading : std::vector(readings)) {
    const std::string name = unescaped(reading.key);
    if (std::exchange(reading.key, name) != name) readings.push_back(reading);
  }
  for (const SearchSettings& reading : std::vector(readings)) {
    if (const std::optional<SearchSettings> item = read_as_item(reading)) readings.push_back(*item);
  }
  return readings;
}

void append_reading(admin::Holders part, admin::Holders& whole) {
  part.locks.insert_range(part.locks.begin(), whole.locks);
  keep_limits(whole, part);
  whole = std::move(part);
}

void append_reading(admin::PastClaims part, admin::PastClaims& whole) {
  part.holds.insert_range(part.holds.begin(), whole.holds);
  part.failed_waits.insert_range(part.failed_waits.begin(), whole.failed_waits);
  part.waits_truncated = part.waits_truncated || whole.waits_truncated;
  keep_limits(whole, part);
  whole = std::move(part);
}

}  // namespace driftlock::cli
