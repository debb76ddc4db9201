#include "src/node/config/namespace_rules.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>
#include <string_view>

#include "src/base/text_lists.hpp"

namespace driftlock {
namespace {

constexpr const char* kAllowed =
    "name=WORD, policy=wait|fence, revoke=never|silent, predict=off|shadow|act, "
    "suspect_one_in=1..1000000000, locks_max=0.., sessions_max=0.., acquires_per_second_max=0.., "
    "total_locks_max=0.., total_kept_max=0.., hold_max_ms=0.., priorities=fair|strict";

std::vector<std::string> parts_of(std::string_view text, char separator) {
  std::vector<std::string> parts = split(text, separator);
  std::erase(parts, "");
  return parts;
}

bool whole(std::string_view text, std::uint32_t most, std::uint32_t& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc{} && end == text.data() + text.size() && out <= most;
}

// A name begins with a letter, so that it differs from a number.
bool is_namespace_name(std::string_view name) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  return !name.empty() && name.size() <= 63 && is_letter(name.front()) &&
         std::ranges::all_of(name, [&](char c) {
           return is_letter(c) || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.';
         });
}

bool set_rule(NamespaceOptions& options, std::string_view key, std::string_view value) {
  constexpr std::uint32_t kMost = 0xFFFFFFFF;
  std::uint32_t number = 0;
  if (key == "name") return is_namespace_name(value);
  if (key == "policy") {
    options.fence = value == "fence";
    return value == "fence" || value == "wait";
  }
  if (key == "revoke") {
    options.spares_silent = value == "never";
    return value == "never" || value == "silent";
  }
  if (key == "priorities") {
    options.has_strict_priorities = value == "strict";
    return value == "strict" || value == "fair";
  }
  if (key == "predict") return parse_mode(value, options.prediction);
  if (key == "locks_max") return whole(value, kMost, options.locks_max);
  if (key == "total_locks_max") return whole(value, kMost, options.total_locks_max);
  if (key == "total_kept_max") return whole(value, kMost, options.total_kept_max);
  if (key == "hold_max_ms") return whole(value, kMost, options.hold_max_ms);
  if (key == "sessions_max") return whole(value, kMost, options.sessions_max);
  if (key == "acquires_per_second_max") return whole(value, kMost, options.acquires_per_second_max);
  if (key != "suspect_one_in" || !whole(value, 1'000'000'000, number) || number == 0) return false;
  options.suspect_strangeness = std::log(static_cast<float>(number));
  return true;
}

Error refused(std::string_view rule, std::string_view part) {
  return Error{"\"" + std::string(part) + "\" in \"" + std::string(rule) +
               "\": a rule is ID: key=value, ...; allowed is " + kAllowed};
}

// Calls visit(id, rule) in the order of the text. The first Error ends that.
template <typename Visit>
Status visit_rules(const std::string& text, const Visit& visit) {
  for (const std::string_view line : parts_of(text, ';')) {
    const auto colon = std::min(line.find(':'), line.size());
    std::uint32_t id = 0;
    if (colon == line.size() || !whole(stripped(line.substr(0, colon)), 0xFFFF, id)) {
      return refused(line, stripped(line.substr(0, colon)));
    }
    NamespaceRule rule;
    for (const std::string_view part : parts_of(line.substr(colon + 1), ',')) {
      const auto equals = std::min(part.find('='), part.size());
      const std::string_view key = stripped(part.substr(0, equals));
      const std::string_view value = stripped(part.substr(std::min(equals + 1, part.size())));
      if (NamespaceOptions tried; !set_rule(tried, key, value)) return refused(line, part);
      rule[std::string(key)] = value;
    }
    if (const Status visited = visit(static_cast<std::uint16_t>(id), rule); !visited.ok())
      return Error{"\"" + std::string(line) + "\": " + visited.error().message};
  }
  return done();
}

}  // namespace

Result<NamespaceOptions> options_of_rule(std::uint16_t id, const NamespaceRule& rule) {
  NamespaceOptions options{.id = id, .spares_silent = true};
  for (const auto& [key, value] : rule) {
    if (set_rule(options, key, value)) continue;
    const char* const name_is =
        "a name has up to 63 letters, digits, '.', '-' and '_', and begins with a letter";
    return Error{std::string(key).append("=").append(value).append(": ") +
                 (key == "name" ? name_is : "allowed is " + std::string(kAllowed))};
  }
  if (!options.spares_silent && !options.fence) return Error{"revoke=silent needs policy=fence"};
  return options;
}

Result<std::vector<NamespaceOptions>> parse_namespace_rules(const std::string& text) {
  std::vector<NamespaceOptions> spaces;
  std::set<std::string> names;
  const Status read = visit_rules(text, [&](std::uint16_t id, const NamespaceRule& rule) -> Status {
    const Result<NamespaceOptions> options = options_of_rule(id, rule);
    if (!options.ok()) return options.error();
    if (std::ranges::count(spaces, id, &NamespaceOptions::id) != 0)
      return Error{"namespace " + std::to_string(id) + " has two rules"};
    if (rule.contains("name") && !names.insert(rule.at("name")).second)
      return Error{"another namespace has that name"};
    spaces.push_back(options.value());
    return done();
  });
  if (!read.ok()) return read.error();
  return spaces;
}

std::vector<std::string> repeated_rules(const std::string& text) {
  std::vector<std::string> warnings;
  for (const std::string_view line : parts_of(text, ';')) {
    const std::size_t colon = line.find(':');
    std::set<std::string_view> keys;
    for (const std::string_view part : parts_of(line.substr(colon + 1), ',')) {
      const std::string_view key = stripped(part.substr(0, part.find('=')));
      if (keys.insert(key).second) continue;
      warnings.push_back("namespaces.rules: " + std::string(key) +
                         " is given twice for namespace " +
                         std::string(stripped(line.substr(0, colon))) + "; the last value counts");
    }
  }
  return warnings;
}

RuleTable split_namespace_rules(const std::string& text) {
  RuleTable rules;
  const Status read = visit_rules(text, [&rules](std::uint16_t id, const NamespaceRule& rule) {
    rules[id] = rule;
    return done();
  });
  DRIFTLOCK_ASSERT(read.ok());
  return rules;
}

}  // namespace driftlock
