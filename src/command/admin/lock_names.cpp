#include "src/command/admin/lock_names.hpp"

#include <charconv>
#include <nlohmann/json.hpp>

namespace driftlock::cli {

Result<std::uint16_t> namespace_named(const Settings& settings, const std::string& name) {
  const AdminAnswer answer = ask_admin(settings, {{"command", "namespaces"}});
  if (!answer.ok()) {
    return Error{"give the number of the namespace " + name +
                 ", since only operators can ask for names: " + answer.error().message};
  }
  std::vector<std::uint16_t> found;
  for (const nlohmann::json& each : member(answer.value(), "namespaces")) {
    if (member(each, "namespace_name") == name)
      found.push_back(static_cast<std::uint16_t>(number(each, "namespace")));
  }
  if (found.size() == 1) return found.front();
  return Error{(found.empty() ? "no namespace is named " : "several namespaces are named ") + name +
               ": see `driftlock namespace list`"};
}

bool begins_with_letter(const std::string& word) {
  return !word.empty() && std::isalpha(static_cast<unsigned char>(word.front())) != 0;
}

std::optional<SearchSettings> read_as_printed(const SearchSettings& settings) {
  const std::string& key = settings.key;
  const std::size_t colon = key.find(':');
  if (settings.has_namespace || colon == std::string::npos || colon + 1 == key.size())
    return std::nullopt;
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
  read.has_namespace = true;
  read.key = key.substr(colon + 1);
  return read;
}

AdminAnswer ask_about_lock(const SearchSettings& settings, nlohmann::json question,
                           const char* list) {
  AdminAnswer answer = ask_admin(settings, question);
  if (!answer.ok() || !member(answer.value(), list).empty()) return answer;
  const std::optional<SearchSettings> printed = read_as_printed(settings);
  if (!printed) return answer;
  question.update({{"namespace", printed->namespace_id}, {"key", printed->key}});
  return ask_admin(settings, question);
}

}  // namespace driftlock::cli
