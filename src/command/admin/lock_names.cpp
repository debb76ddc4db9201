#include "src/command/admin/lock_names.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

namespace driftlock::cli {

std::optional<SearchSettings> read_as_printed(const SearchSettings& settings) {
  const std::string& key = settings.key;
  const std::size_t colon = key.find(':');
  if (settings.has_namespace || colon == std::string::npos || colon + 1 == key.size())
    return std::nullopt;
  SearchSettings read = settings;
  const auto [end, trouble] = std::from_chars(key.data(), &key[colon], read.namespace_id);
  if (trouble != std::errc() || end != &key[colon]) return std::nullopt;
  read.has_namespace = true;
  read.key = key.substr(colon + 1);
  return read;
}

AdminAnswer ask_about_lock(const SearchSettings& settings, nlohmann::json question,
                           const char* list) {
  AdminAnswer answer = ask_admin(settings, question);
  const std::optional<SearchSettings> printed = read_as_printed(settings);
  if (!printed || !answer.ok() || !member(answer.value(), list).empty()) return answer;
  question.update({{"namespace", printed->namespace_id}, {"key", printed->key}});
  return ask_admin(settings, question);
}

}  // namespace driftlock::cli
