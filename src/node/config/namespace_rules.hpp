// Namespace rules: the text of the option `namespaces.rules` as the engine wants it.
//   "7: policy=fence, suspect_one_in=100; 9: predict=shadow, locks_max=1000"
#pragma once

#include <map>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/lock/namespaces.hpp"

namespace driftlock {

// An Error names the rule, the key and what is allowed.
[[nodiscard]] Result<std::vector<NamespaceOptions>> parse_namespace_rules(const std::string& text);

using NamespaceRule = std::map<std::string, std::string>;  // values by key
using RuleTable = std::map<std::uint16_t, NamespaceRule>;
// `text` must be valid.
[[nodiscard]] RuleTable split_namespace_rules(const std::string& text);
[[nodiscard]] Result<NamespaceOptions> options_of_rule(std::uint16_t id, const NamespaceRule& rule);
// A warning for each key that one rule has twice. Earlier releases accept that, so it is no error.
[[nodiscard]] std::vector<std::string> repeated_rules(const std::string& text);

}  // namespace driftlock
